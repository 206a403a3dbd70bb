import { at, type ReadIndexResponse } from "@quorate/core";
import { BatchFramer, decodeBatch } from "@quorate/wire";
import { expect, test } from "vitest";
import { Cluster } from "../cluster.ts";

/** A follower that gets no entries, with a read whose first request its core has given up. */
async function overdue() {
  const cluster = new Cluster(3, { callTimeoutMs: 30_000 });
  const networks = cluster.voters.map((id) => cluster.hub.network(id));
  for (const id of cluster.voters) {
    await cluster.start(id, undefined, { network: at(networks, id - 1) });
  }
  await cluster.untilLed();
  await cluster.run(1500);
  const follower = at(cluster.followers, 0);
  const held: ReadIndexResponse[] = [];
  let isHolding = true;
  cluster.hub.meddle(({ to, frame }) => {
    if (!isHolding || to !== follower.id || frame.type !== "raft") return 1;
    const messages = decodeBatch(frame.payload);
    held.push(...messages.filter((message) => message.kind === "read-index-response"));
    return messages.every(({ kind }) => kind === "heartbeat") ? 1 : 0;
  });
  const read = cluster.ask(follower);
  await cluster.until(() => held.length === 2);
  const answerFirst = async (changes: Partial<ReadIndexResponse> = {}): Promise<void> => {
    const answer = { ...at(held, 0), ...changes };
    isHolding = false;
    at(networks, answer.from - 1).send(answer.to, new BatchFramer().frame([answer]));
    isHolding = true;
    await cluster.settle();
  };
  return { cluster, follower, read, answerFirst };
}

test("a late answer serves the reads of its request, and no later one", async () => {
  const { cluster, follower, read, answerFirst } = await overdue();
  await cluster.write(cluster.leader, "a");
  const later = cluster.ask(follower);
  await cluster.run(2500);
  await answerFirst();
  expect([read.code, later.code]).toEqual(["resolved", "pending"]);
  cluster.hub.meddle(() => 1);
  await cluster.until(() => later.isSettled);
  expect(later.value.answer).toEqual(["a"]);
  await cluster.close();
});

test("a late answer is evidence for the time of its request", async () => {
  const { cluster, follower, answerFirst } = await overdue();
  await answerFirst();
  const reads = [500, 5000].map((stalenessMsMax) =>
    cluster.ask(follower, { consistency: "local", stalenessMsMax }),
  );
  await cluster.settle();
  expect(reads.map(({ code }) => code)).toEqual(["pending", "resolved"]);
  await cluster.close();
});

test.for([
  ["answers another request", { readId: 1 }],
  ["is a refusal", { index: 0 }],
  ["comes from another term", { term: 99 }],
  ["names an index that is not applied yet", { index: 99 }],
] as const)("a read goes on waiting if a late answer %s", async ([, changes]) => {
  const { cluster, read, answerFirst } = await overdue();
  await answerFirst(changes);
  expect(read.code).toBe("pending");
  await cluster.close();
});
