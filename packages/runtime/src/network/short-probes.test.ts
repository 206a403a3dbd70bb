import { type Message, RaftNode } from "@quorate/core";
import { expect, test } from "vitest";
import { probeCountMax, withShortProbes } from "./short-probes.ts";

test("only a probe is cut, and its follower is then sent the rest", () => {
  const leader = new RaftNode(1, [2, 3]);
  const nodes = [leader, new RaftNode(2, [1, 3]), new RaftNode(3, [1, 2])];
  const settle = (): Message[] => {
    const sent: Message[] = [];
    while (nodes.some(({ hasReady }) => hasReady)) {
      for (const node of nodes) {
        const ready = node.ready();
        node.advance(ready);
        for (const message of [
          ...withShortProbes(ready.messages, node),
          ...ready.messagesAfterPersist,
        ]) {
          sent.push(message);
          nodes[message.to - 1]?.step(message);
        }
      }
    }
    return sent;
  };
  leader.campaign();
  settle();
  leader.reportUnreachable(3);
  for (let count = 0; count < 3 * probeCountMax; count++) leader.propose(Uint8Array.of(1));
  const appends = settle().filter((message) => message.kind === "append-entries");
  expect(appends.map(({ to, entries }) => [to, entries.length])).toEqual([
    [2, 3 * probeCountMax],
    [3, probeCountMax],
    [3, 2 * probeCountMax],
  ]);
  for (const node of nodes) expect(node.lastIndex).toBe(leader.lastIndex);
});
