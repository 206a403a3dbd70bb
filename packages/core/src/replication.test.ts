import { expect, test } from "vitest";
import { entryOverheadBytes, newEntry, origin } from "./entry.ts";
import { inflightEntryCountMax } from "./progress.ts";
import { RaftNode } from "./raft-node.ts";

test("a leader sends no more once many entries are in flight, however small they are", () => {
  const perMessage = 4096;
  const entries = Array.from({ length: 2 * inflightEntryCountMax }, (_, offset) =>
    newEntry({ term: 1, index: offset + 1 }, "command"),
  );
  const leader = new RaftNode(1, [2], {
    preVote: false,
    messageBytesMax: perMessage * entryOverheadBytes,
    storage: { hardState: { term: 1, vote: 1, commitIndex: 0 }, base: origin, entries },
  });
  const envelope = { from: 2, to: 1, term: 2 };
  /** How many entries each append has that is due now. */
  const sent = (): number[] => {
    const ready = leader.ready();
    leader.advance(ready);
    return ready.messages.flatMap((one) =>
      one.kind === "append-entries" ? [one.entries.length] : [],
    );
  };
  leader.campaign();
  sent();
  leader.step({ kind: "request-vote-response", ...envelope, granted: true });
  sent();

  leader.step({ kind: "append-entries-response", ...envelope, matchIndex: 1 });
  expect(sent()).toEqual(
    Array.from({ length: inflightEntryCountMax / perMessage }, () => perMessage),
  );
  expect(leader.hasReady).toBe(false);
  expect(leader.status().progress[0]?.paused).toBe(true);

  // If all of them were lost, the follower rejects this empty one.
  leader.step({ kind: "heartbeat-response", ...envelope, readRound: 0 });
  expect(sent()).toEqual([0]);

  leader.step({ kind: "append-entries-response", ...envelope, matchIndex: 1 + perMessage });
  expect(sent()).toEqual([perMessage]);
});
