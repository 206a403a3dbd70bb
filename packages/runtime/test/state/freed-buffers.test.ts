import { at, type Entry } from "@quorate/core";
import { expect, test } from "vitest";
import { Cluster, type ClusterOptions } from "../cluster.ts";
import { textOf } from "../journal.ts";

/** These commands are so long that they are sent without a copy. */
const texts = Array.from({ length: 8 }, (_, number) => `${number}`.repeat(17_000 + number));

/** Proposes each of `texts` as soon as the one before it is applied. */
async function writeAll(cluster: Cluster): Promise<void> {
  const write = async (): Promise<void> => {
    for (const text of texts) await cluster.leader.replica.propose(text);
  };
  await cluster.done(write());
}

test.each([0, 100_000])("with a tail of %i bytes, all get whole commands", async (logTailBytes) => {
  const cluster = await Cluster.ready(3, { logTailBytes });
  const behind = at(cluster.followers, 0);
  await writeAll(cluster);
  cluster.hub.isolate(behind.id);
  await writeAll(cluster);
  // The network lets go of the last frames before their buffers are due.
  await cluster.run(1000);
  await cluster.write(cluster.leader, "last");
  cluster.hub.rejoin(behind.id);
  for (const member of cluster.nodes) {
    expect(await cluster.read(member)).toEqual([...texts, ...texts, "last"]);
    expect(member.buffers.freedCount).toBeGreaterThan(0);
  }
  await cluster.close();
});

test("the network has all appends before it is asked what it still holds", async () => {
  const cluster = await Cluster.ready(2, { logTailBytes: 0 });
  const { replica, buffers } = cluster.leader;
  // This widens the window, so that each of the next appends travels whole.
  await writeAll(cluster);
  let sentIndex = replica.status().last.index;
  cluster.hub.meddle(({ frame }) => {
    if (frame.payload.length > 17_000) sentIndex += 1;
    return 1;
  });
  const waitingCounts = new Set<number>();
  const unsent = buffers.unsent.bind(buffers);
  buffers.unsent = () => {
    waitingCounts.add(replica.status().last.index - sentIndex);
    return unsent();
  };
  await writeAll(cluster);
  expect([...waitingCounts]).toEqual([0]);
  await cluster.close();
});

test("proposals that are cut from the log and freed give their room back", async () => {
  const cluster = await Cluster.ready(3, { logTailBytes: 0, proposalBytesMax: 1000 });
  const { leader: old, followers } = cluster;
  old.buffers.free = (buffer) => {
    if (buffer instanceof ArrayBuffer) structuredClone(buffer, { transfer: [buffer] });
  };
  cluster.hub.isolate(old.id);
  const cut = Array.from({ length: 10 }, () => cluster.propose(old, "0123456789", 50_000));
  await cluster.until(() => followers.some(({ replica }) => replica.status().role === "leader"));
  cluster.hub.rejoin(old.id);
  await cluster.untilLed();
  await cluster.read(old);
  // The first of these needs a new buffer, so the old one is due before the log is as long as it was.
  const half = "x".repeat(500);
  while (!cut.every(({ isSettled }) => isSettled)) await cluster.write(old, half);
  const calls = [cluster.propose(old, half), cluster.propose(old, half)];
  await cluster.until(() => calls.every(({ isSettled }) => isSettled));
  expect(calls.map(({ code }) => code)).toEqual(["resolved", "resolved"]);
  await cluster.close();
});

test.each<[string, false | undefined, ClusterOptions]>([
  ["the state machine has promised nothing", undefined, {}],
  ["the disk and the network are the user's own", false, { buffers: undefined }],
])("no command changes if %s", async (_, keepsCommands, options) => {
  // The disk and the network are given views of the same buffers as the state machine.
  const kept: Entry[] = [];
  const apply = (entries: readonly Entry[]): Uint8Array[] => {
    kept.push(...entries);
    return entries.map(() => new Uint8Array(0));
  };
  const stateMachine = { keepsCommands, apply, query: () => [] };
  const cluster = await Cluster.ready(2, { logTailBytes: 0, stateMachine, ...options });
  await writeAll(cluster);
  await cluster.until(() => kept.length === 2 * texts.length);
  expect(kept.every(({ data }) => texts.includes(textOf(data)))).toBe(true);
  await cluster.close();
});
