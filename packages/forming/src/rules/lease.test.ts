import { expect, test } from "vitest";
import { knows, type LeaderFacts, type LeaseRecord, nextRecord } from "./lease.ts";
import { type PermitFacts, mayAcknowledge, permitOf } from "./permit.ts";
import { policyOf } from "./policy.ts";
import type { SeenMember } from "./voters.ts";

const policy = policyOf({
  leaveWaitMs: 25_000,
  ...{ hasPool: false, hasTarget: true, onLoss: "auto", dataDirLasts: false },
  ...{ lossWaitMs: 60_000, backupIntervalMs: 1000, expect: 3, mayFound: true },
});
const term = { id: "b", term: 2, from: 8 };
const all = [1, 2, 3];
const record: LeaseRecord = { round: 10, named: all, needed: all, isMixed: false, terms: [term] };

/** Three voters, of which the first leads. */
function voters(third: Partial<SeenMember> = {}, each: Partial<SeenMember> = {}): SeenMember[] {
  return all.map((id) => ({
    ...{ id, isVoter: true, isLeader: id === 1, zone: "", host: "", ageMs: 0, policy: "target" },
    ...{
      isConnected: true,
      hasEnded: false,
      isResponsive: true,
      isStalled: false,
      hasReported: true,
    },
    ...{ silentMs: 0, healthyMs: 0, isLeaving: false, awaitsReplacement: false, lasts: false },
    ...each,
    ...(id === 3 && third),
  }));
}

const facts: LeaderFacts = {
  ...{ policy, term, round: 20, members: voters(), target: "working", hasLease: true },
  ...{
    isShared: true,
    differing: [],
    unableToRead: [],
    settings: [],
    writtenRound: 10,
    waived: new Map(),
    isDraining: false,
    isOrdered: false,
  },
};
const lost = { members: voters({ silentMs: 3000, isResponsive: false }) };
const draining = { members: voters({}, { isLeaving: true }), isDraining: true };
const [unnamed, nobody] = [{ named: [1, 2] }, { named: [], needed: [] }];
const closing = { ...nobody, closing: { id: 10, voters: all } };
const reopening = { closing: { id: 10, voters: [] } };

test.each<[string, Partial<LeaseRecord>, Partial<LeaderFacts>, Partial<LeaseRecord> | undefined]>([
  ["a healthy group changes nothing", {}, {}, undefined],
  ["a lost voter is unnamed, and still needed", {}, lost, unnamed],
  ["it is needed while the last claim names it", unnamed, { ...lost, writtenRound: 9 }, undefined],
  ["a later claim ends that", unnamed, lost, { needed: [1, 2] }],
  [
    "so does a waiver of this round",
    { named: [] },
    {
      target: "failing",
      writtenRound: 9,
      waived: new Map([
        [1, 10],
        [2, 9],
      ]),
    },
    { needed: [2, 3] },
  ],
  [
    "nobody is added before the leader has written a claim",
    nobody,
    { target: "untried" },
    undefined,
  ],
  ["a target without conditions is no arbiter", {}, { target: "unconditional" }, { named: [] }],
  [
    "an earlier version joins",
    {},
    { members: voters({ policy: undefined }) },
    { named: [], isMixed: true },
  ],
  [
    "the record is repeated for the last that was upgraded",
    { isMixed: true },
    {},
    { isMixed: false },
  ],
  ["the last voters may release the claim", nobody, draining, { closing: { id: 20, voters: all } }],
  [
    "each of them may beside an earlier version",
    { ...nobody, isMixed: true },
    { ...draining, members: voters({ policy: undefined }, { isLeaving: true }) },
    { closing: { id: 20, voters: all, isMixed: true } },
  ],
  [
    "but not once that is gone",
    { ...nobody, isMixed: true },
    {
      ...draining,
      members: voters({ policy: undefined, isResponsive: false }, { isLeaving: true }),
    },
    { closing: { id: 20, voters: [1, 2] } },
  ],
  [
    "a claim that any of them may have released must be written anew",
    { ...nobody, closing: { id: 10, voters: all, isMixed: true } },
    { isDraining: true, target: "failing" },
    { closing: { id: 20, voters: [] } },
  ],
  [
    "no voter may release the claim without a lease",
    nobody,
    { ...draining, target: "untried", hasLease: false },
    undefined,
  ],
  [
    "one of them takes that back for a newcomer",
    closing,
    { isDraining: true, target: "failing" },
    { closing: undefined },
  ],
  [
    "a restarted leader first lets nobody end",
    closing,
    { target: "untried" },
    { closing: { id: 20, voters: [] } },
  ],
  ["it then needs a claim", reopening, { writtenRound: 9 }, undefined],
  ["with that claim, the group is open again", reopening, {}, { closing: undefined }],
])("the next record: %s", (_, given, known, change) => {
  const before = { ...record, ...given };
  expect(nextRecord(before, { ...facts, ...known })).toEqual(
    change && { ...before, ...change, round: 20 },
  );
});

test("a log knows its last claim after any number of elections without the target", () => {
  let later = record;
  for (let number = 3; number < 100; number++) {
    const next = { id: String(number), term: number, from: 10 * number };
    later = nextRecord(later, { ...facts, term: next, writtenRound: 0 }) ?? later;
  }
  const marks = [
    { id: "b", index: 29 },
    { id: "b", index: 30 },
    { id: "other", index: 1 },
  ];
  expect(marks.map((mark) => knows(later, mark))).toEqual([true, false, false]);
  expect(later.terms).toHaveLength(32);
});

const confirmed = (...ids: number[]) => ({ confirmedAt: new Map(ids.map((id) => [id, -id])) });

test.each<[string, Partial<PermitFacts>, number]>([
  ["the lease", { leaseUntil: 9000 }, 9000],
  ["the oldest confirmation", confirmed(1, 2, 3), 5997],
  ["only a majority", confirmed(1, 2), 0],
  ["nobody is needed", { record: { ...record, ...nobody } }, 30_000],
  ["a leader that has not applied its log", { leaseUntil: 9000, isCurrent: false }, 0],
  ["a claim that may be released", { leaseUntil: 9000, record: { ...record, ...closing } }, 0],
])("how long a permit lasts, in its term only: %s", (_, given, endMs) => {
  const usual = {
    policy,
    now: 0,
    term: 2,
    record,
    isCurrent: true,
    leaseUntil: 0,
    mayDrain: false,
  };
  const permit = permitOf({ ...usual, ...confirmed(), denial: undefined, ...given });
  expect(mayAcknowledge(permit, 2, Math.max(0, endMs - 1))).toBe(endMs > 0);
  expect([mayAcknowledge(permit, 2, endMs), mayAcknowledge(permit, 3, 0)]).toEqual([false, false]);
});
