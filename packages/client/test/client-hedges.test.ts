import type { ServerResponse } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { RaftError } from "@quorate/core";
import { afterEach, expect, test } from "vitest";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { until } from "../../node/test/until.ts";
import { ClientRequests } from "../src/calls/requests.ts";
import type { RequestPolicy } from "../src/calls/retrying.ts";
import { Timeout } from "../src/calls/timeout.ts";
import { atEnd, cleanUp, failure, stranger } from "./client-fixture.ts";

afterEach(cleanUp);

const write = { method: "PUT", path: "/", need: "ready", isRepeatable: true } as const;

function requestsTo(endpoints: readonly string[], policy: RequestPolicy = {}): ClientRequests {
  const requests = new ClientRequests({ endpoints, timeoutMs: 600_000 }, policy);
  atEnd(() => requests.close());
  return requests;
}

function refuse(response: ServerResponse | undefined, status: number, code: string): void {
  response?.writeHead(status).end(JSON.stringify({ code, message: code, outcome: "not-applied" }));
}

test("an answer counts though it is overdue, and ends the other attempts", async () => {
  const held: ServerResponse[] = [];
  const url = await stranger((_, response) => held.push(response));
  await withStoppedClock(async (advance) => {
    const call = requestsTo([url]).call(write, {});
    for (const count of [1, 2, 3]) {
      await until("it has asked again", () => held.length === count);
      advance(3000);
    }
    held[0]?.end("late");
    expect((await call).body.toString()).toBe("late");
    await until("nothing else is awaited", () => held.slice(1).every(({ destroyed }) => destroyed));
  });
});

test("a call that a frozen node holds is served by another, and so is the next", async () => {
  let frozen: number | undefined;
  let heldCount = 0;
  const urls = await Promise.all(
    [0, 1].map((at) =>
      stranger(({ url }, response) => {
        if (url === "/") frozen ??= at;
        if (frozen !== at) response.end();
        else if (url === "/") heldCount += 1;
      }),
    ),
  );
  const requests = requestsTo(urls);
  await withStoppedClock(async (advance) => {
    const call = requests.call(write, {});
    await until("one has the request", () => heldCount === 1);
    advance(3000);
    const { endpoint } = await call;
    expect(endpoint.origin).not.toBe(urls[frozen ?? 0]);
    expect((await requests.call(write, {})).endpoint).toBe(endpoint);
  });
  expect(heldCount).toBe(1);
});

test.for([
  ["unknown", false],
  ["not-applied", true],
] as const)(
  "a refused hedge has the outcome %s if the first was refused: %s",
  async ([outcome, isRefused]) => {
    const held: ServerResponse[] = [];
    const reasons: string[] = [];
    const requests = requestsTo([await stranger((_, response) => held.push(response))]);
    await withStoppedClock(async (advance) => {
      const call = failure(requests.call(write, { onFailure: (reason) => reasons.push(reason) }));
      await until("it has asked", () => held.length === 1);
      advance(3000);
      await until("it has asked again", () => held.length === 2);
      if (isRefused) refuse(held[0], 503, "unavailable");
      await until("it has heard all", () => reasons.length === (isRefused ? 2 : 1));
      refuse(held[1], 403, "permission_denied");
      expect(await call).toMatchObject({ code: "permission_denied", outcome });
    });
  },
);

test("a timeout lets what has arrived go first, after the process was blocked", async () => {
  const steps: string[] = [];
  const { port1, port2 } = new MessageChannel();
  atEnd(() => port1.close());
  await new Promise<void>((resolve) => {
    port1.addEventListener("message", () => void steps.push("message"));
    port1.start();
    // From here, timers are the next thing that the event loop looks at.
    setImmediate(() => {
      void new Timeout(1, () => resolve(void steps.push("timeout")));
      port2.postMessage("");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    });
  });
  expect(steps).toEqual(["message", "timeout"]);
});

test("a client says once in each outage that the group serves nothing", async () => {
  let [isDown, askedCount] = [true, 0];
  const url = await stranger((_, response) => {
    askedCount += 1;
    if (isDown) refuse(response, 503, "no majority");
    else response.end();
  });
  const warnings: RaftError[] = [];
  const requests = requestsTo([url], { attemptMs: 600_000, warn: (error) => warnings.push(error) });
  await withStoppedClock(async (advance) => {
    const pass = async (ms: number): Promise<void> => {
      advance(ms);
      const before = askedCount;
      await until("it has tried again", () => askedCount >= before + 2);
    };
    for (const count of [1, 2]) {
      isDown = true;
      const call = requests.call(write, {});
      await pass(0);
      advance(4999);
      expect(warnings).toHaveLength(count - 1);
      advance(1);
      await until("it has warned", () => warnings.length === count);
      if (count === 1) await pass(20_000);
      isDown = false;
      await call;
      expect(warnings).toHaveLength(count);
    }
  });
  expect(warnings[0]?.message).toMatch(/^unavailable: .*no majority.*check the endpoints/);
});

test("a write is not hedged while its node answers other writes slowly", async () => {
  const held: ServerResponse[] = [];
  const requests = requestsTo([await stranger((_, response) => held.push(response))]);
  await withStoppedClock(async (advance) => {
    let isOverdue = false;
    const first = requests.call(write, {});
    await until("the node has one write", () => held.length === 1);
    const second = requests.call(write, { onFailure: () => (isOverdue = true) });
    await until("the node has both", () => held.length === 2);
    advance(2900);
    held[0]?.end();
    await first;
    advance(100);
    await until("the second is overdue", () => isOverdue);
    // A hedge would follow after a pause of at most 25 ms, which the stopped clock does not affect.
    await delay(200);
    expect(held).toHaveLength(2);
    advance(1000);
    await until("the silent node is asked again", () => held.length === 3);
    held[2]?.end();
    await second;
  });
});

test("a write that is refused as busy late in its time is not sent again", async () => {
  const held: ServerResponse[] = [];
  const requests = requestsTo([await stranger((_, response) => held.push(response))]);
  await withStoppedClock(async (advance) => {
    const call = failure(requests.call(write, { timeoutMs: 2000 }));
    await until("the node has the write", () => held.length === 1);
    advance(1600);
    refuse(held[0], 429, "busy");
    expect(await call).toMatchObject({ code: "unavailable", outcome: "not-applied" });
    expect(held).toHaveLength(1);
  });
});
