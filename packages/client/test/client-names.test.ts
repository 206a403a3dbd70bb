import { promises as dns } from "node:dns";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import { setImmediate as nextIteration } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import { needs } from "../../../scripts/suite/needs.ts";
import { withStoppedClock } from "../../node/test/stopped-clock.ts";
import { ClientRequests } from "../src/calls/requests.ts";
import { atEnd, cleanUp, client, deadEnd, failure, node } from "./client-fixture.ts";

afterEach(cleanUp);

const refusal = JSON.stringify({
  code: "unavailable",
  message: "no group",
  outcome: "not-applied",
});

test("Client waits for a name that is slow to look up, and says why no address answers", async () => {
  needs("more loopback addresses");
  const { url } = await node();
  await withStoppedClock(async (advance) => {
    const spy = vi.spyOn(dns, "lookup").mockImplementation(async () => {
      await nextIteration();
      advance(1500);
      return ["127.0.0.1", "127.0.0.2"].map((address) => ({ address, family: 4 })) as never;
    });
    atEnd(() => spy.mockRestore());
    const named = url.replace("127.0.0.1", "localhost");
    const c = client([named, await deadEnd()]);
    expect(await c.put(Buffer.from("a"), Buffer.from("1"))).toMatchObject({ previousIndex: 0 });
    // What counts is how long the node takes.
    expect(await client([named]).status(named, { answerMs: 1000 })).toMatchObject({ id: 1 });
    const port = new URL(await deadEnd()).port;
    const closed = `http://n3.example:${port}`;
    expect((await failure(client([closed]).status(closed))).message).toBe(
      `connect ECONNREFUSED 127.0.0.1:${port}; connect ECONNREFUSED 127.0.0.2:${port}`,
    );
  });
});

test.each([
  ["refuses", (response: ServerResponse) => response.writeHead(503).end(refusal)],
  ["is frozen", () => {}],
])("Client turns to another address of a name whose first node %s", async (_, answer) => {
  needs("more loopback addresses");
  const { port } = new URL((await node()).url);
  let count = 0;
  const first = createServer((_request, response) => {
    count++;
    answer(response);
  });
  await once(first.listen(Number(port), "127.0.0.2"), "listening");
  atEnd(() => first.close().closeAllConnections());
  const addresses = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
  const spy = vi.spyOn(dns, "lookup").mockImplementation(() => nextIteration(addresses as never));
  atEnd(() => spy.mockRestore());
  const options = { endpoints: [`http://localhost:${port}`], timeoutMs: 20_000 };
  const requests = new ClientRequests(options, { attemptMs: 200 });
  atEnd(() => requests.close());
  const reply = await requests.call({ method: "GET", path: "/readyz", need: "ready" }, {});
  expect(reply.status).toBe(200);
  expect(count).toBeGreaterThan(0);
});
