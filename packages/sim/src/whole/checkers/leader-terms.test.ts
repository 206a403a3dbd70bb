import { RaftNode } from "@quorate/core";
import { expect, test } from "vitest";
import { LeaderTerms } from "./leader-terms.ts";

test("hasLedSince knows leaders by what they send, and by their statuses", () => {
  const leaderTerms = new LeaderTerms();
  expect(leaderTerms.hasLedSince(0, 1)).toBe(false);
  leaderTerms.sent({ kind: "request-vote", from: 1, to: 2, term: 3, last: { term: 0, index: 0 } });
  expect(leaderTerms.hasLedSince(0, 1)).toBe(false);
  const append = { kind: "append-entries", from: 1, to: 2, entries: [], commitIndex: 0 } as const;
  leaderTerms.sent({ ...append, term: 3, prev: { term: 0, index: 0 } });
  leaderTerms.sent({ ...append, term: 2, prev: { term: 0, index: 0 } });
  expect([3, 4].map((term) => leaderTerms.hasLedSince(term, 1))).toEqual([true, false]);
  leaderTerms.elected({ ...new RaftNode(2, [1, 2]).status(), term: 4 });
  expect(leaderTerms.hasLedSince(4, 2)).toBe(true);
});
