import { assert, type NodeId, RaftError } from "@quorate/core";
import type { Companion, CompanionHost } from "@quorate/runtime";
import { expect, test } from "vitest";
import { Cluster, Watched } from "../cluster.ts";
import { bytesOf, type JournalQuery, textOf } from "../journal.ts";

type JournalDeps = CompanionHost<JournalQuery, readonly string[]>;

/** Does what a question says, or repeats it. */
class Echo implements Companion<JournalQuery, readonly string[]> {
  readonly heard: string[] = [];
  stopCount = 0;
  #host: JournalDeps | undefined;

  start(host: JournalDeps): void {
    this.#host = host;
  }

  async answer(request: Uint8Array): Promise<Uint8Array> {
    const text = textOf(request);
    this.heard.push(text);
    if (text === "refuse") throw new RaftError("too_large", "no");
    if (text === "break") throw new TypeError("a bug");
    return text === "hang" ? new Promise(() => {}) : request;
  }

  stop(): void {
    this.stopCount += 1;
  }

  ask(to: NodeId, text: string): Watched<string> {
    assert(this.#host !== undefined, "it was started");
    return new Watched(this.#host.ask(to, bytesOf(text), 1000).then(textOf));
  }
}

/** Node 3 has no companion. */
async function started(): Promise<{ cluster: Cluster; one: Echo; two: Echo }> {
  const [cluster, one, two] = [new Cluster(3), new Echo(), new Echo()];
  await cluster.start(1, undefined, { companion: one });
  await cluster.start(2, undefined, { companion: two });
  await cluster.start(3);
  await cluster.untilLed();
  return { cluster, one, two };
}

test("a companion gets the answers and refusals of itself and of others", async () => {
  const { cluster, one } = await started();
  const answered = [one.ask(1, "a"), one.ask(2, "b"), one.ask(2, "")];
  const refused = [1, 2, 3, 9].map((id) => one.ask(id, "refuse"));
  await cluster.settle();
  expect(answered.map(({ value }) => value)).toEqual(["a", "b", ""]);
  const codes = ["too_large", "too_large", "unknown_message", "unavailable"];
  expect(refused.map(({ code }) => code)).toEqual(codes);
  await cluster.close();
});

test("a question that arrives twice is heard once", async () => {
  const { cluster, one, two } = await started();
  cluster.hub.meddle(() => 2);
  const call = one.ask(2, "a");
  await cluster.settle();
  expect([call.value, two.heard]).toEqual(["a", ["a"]]);
  await cluster.close();
});

test("questions to a silent member are limited, end at their deadline, and hold up no others", async () => {
  const { cluster, one } = await started();
  const hanging = Array.from({ length: 256 }, () => one.ask(2, "hang"));
  const others = [one.ask(2, "a"), one.ask(1, "a")];
  await cluster.run(990);
  expect(others.map(({ code }) => code)).toEqual(["busy", "resolved"]);
  expect(hanging.some(({ isSettled }) => isSettled)).toBe(false);
  await cluster.run(200);
  expect(new Set(hanging.map(({ code }) => code))).toEqual(new Set(["deadline_exceeded"]));
  const later = one.ask(2, "a");
  await cluster.settle();
  expect(later.value).toBe("a");
  await cluster.close();
});

test("a lost connection ends a question at once, and not as if it had never been sent", async () => {
  const { cluster, one } = await started();
  const sent = one.ask(2, "hang");
  await cluster.settle();
  cluster.hub.cut(1, 2);
  await cluster.settle();
  const unsent = one.ask(2, "a");
  await cluster.settle();
  expect([sent.code, unsent.code]).toEqual(["deadline_exceeded", "unavailable"]);
  await cluster.close();
});

test("a bug in a companion stops its own replica only", async () => {
  const { cluster, one, two } = await started();
  const call = one.ask(2, "break");
  await cluster.until(() => call.isSettled);
  const states = cluster.nodes.map(({ replica }) => replica.status().state);
  expect(states).toEqual(["running", "failed", "running"]);
  await cluster.close();
  expect(two.stopCount).toBe(1);
});

test("closing ends all questions, and stops the companion once", async () => {
  const { cluster, one } = await started();
  const calls = [one.ask(1, "hang"), one.ask(2, "hang")];
  await cluster.close();
  const late = one.ask(1, "a");
  await cluster.close();
  expect(calls.map(({ error }) => error.outcome)).toEqual(["unknown", "unknown"]);
  expect([late.code, one.stopCount]).toEqual(["closed", 1]);
});
