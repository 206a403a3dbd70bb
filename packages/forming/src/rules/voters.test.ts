// @module-tag long
import { at, quorum } from "@quorate/core";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { times } from "./limits.ts";
import { mayBeReady, mayGo, planVoters, type SeenMember } from "./voters.ts";

const numRuns = sized(100, 3000);
const away = { isConnected: false, isResponsive: false, healthyMs: undefined } as const;
const traits: Readonly<Record<string, Partial<SeenMember>>> = {
  voter: { isVoter: true },
  learner: {},
  young: { ageMs: times.lasting - 1 },
  unproven: { ageMs: 0, healthyMs: times.proven - 1 },
  behind: { healthyMs: undefined },
  stalled: { isStalled: true, silentMs: 2000, healthyMs: undefined },
  blocked: { ...away, isConnected: true, silentMs: 2000 },
  down: { ...away, silentMs: 2000 },
  ended: { ...away, hasEnded: true, silentMs: 10 },
  seasoned: { ageMs: times.seasoned },
  evicted: { isLeaving: true, awaitsReplacement: true },
  dead: { ...away, silentMs: times.dead },
  gone: { ...away, silentMs: times.gone },
  unknown: { ...away, hasReported: false },
  leaving: { isLeaving: true },
  lasting: { lasts: true },
  east: { zone: "east" },
  west: { zone: "west" },
};

/** Parses members such as `2 voter, leaving voter`. Node 1 leads, and all are healthy by default. */
function membersOf(text: string): SeenMember[] {
  const kinds = text.split(", ").flatMap((part) => {
    const words = part.split(" ");
    const count = Number(words[0]) || 1;
    return Array.from({ length: count }, () => words.map((word) => traits[word]));
  });
  return kinds.map((kind, place) =>
    kind.reduce<SeenMember>((member, trait) => ({ ...member, ...trait }), {
      id: place + 1,
      isVoter: false,
      isLeader: place === 0,
      zone: "",
      host: "",
      ageMs: times.lasting,
      isConnected: true,
      hasEnded: false,
      isResponsive: true,
      isStalled: false,
      hasReported: true,
      silentMs: 0,
      healthyMs: times.proven,
      isLeaving: false,
      awaitsReplacement: false,
      policy: undefined,
      lasts: false,
    }),
  );
}

test.each([
  ["voter, seasoned learner", "1,2 +"],
  ["voter, learner", "1 + 2"],
  ["voter, 2 learner", "1,2,3 +"],
  ["voter, 2 unproven learner", "1,2,3 +"],
  ["seasoned voter, 2 learner", "1 + 2,3"],
  ["leaving voter, unproven learner", "2 + 1"],
  ["voter, 2 leaving voter, learner", "1 + 2,3,4"],
  ["seasoned voter, 2 leaving voter, 2 learner", "1,4,5 + 2,3"],
  ["2 voter, unproven learner", "1,2,3 +"],
  ["2 voter, ended voter, unproven learner", "1,2,4 + 3"],
  ["2 voter, ended voter, behind learner", "1,2,3 + 4"],
  ["4 voter, ended voter", "1,2,3,4,5 +"],
  ["voter, unproven learner", "1 + 2"],
  ["3 voter, learner", "1,2,3 + 4"],
  ["3 voter, 2 learner", "1,2,3,4,5 +"],
  ["3 voter, learner, young learner", "1,2,3 + 4,5"],
  ["7 voter", "1,2,3,4,5 + 6,7"],
  ["2 voter, dead voter", "1,2,3 +"],
  ["2 voter, dead voter, unproven learner", "1,2,3 + 4"],
  ["2 voter, dead voter, young learner, learner", "1,2,5 + 3,4"],
  ["2 voter, down voter, 2 learner", "1,2,3 + 4,5"],
  ["2 voter, stalled voter, 3 learner", "1,2,3 + 4,5,6"],
  ["4 voter, dead voter", "1,2,3 + 4,5"],
  ["4 voter, dead voter, young learner", "1,2,3,4,6 + 5"],
  ["3 voter, dead learner, gone learner, down leaving learner", "1,2,3 + 4"],
  ["3 voter, down leaving lasting learner", "1,2,3 + 4"],
  ["3 leaving voter, 3 unproven learner", "4,5,6 + 1,2,3"],
  ["2 leaving voter, voter", "3 + 1,2"],
  ["3 leaving voter, behind learner, leaving learner", "1,2,3 + 4,5"],
  ["leaving voter, voter, down voter", "2 + 1,3"],
  ["leaving voter, voter, stalled voter", "2 + 1,3"],
  ["leaving lasting voter, 2 voter", "1,2,3 +"],
  ["2 leaving lasting voter, voter, learner", "2,3,4 + 1"],
  ["3 east voter, west learner", "1,3,4 + 2"],
  ["3 east voter, young west learner", "1,2,3 + 4"],
  ["2 east voter, behind east voter, west learner", "1,2,3 + 4"],
])("%s become %s", (text, expected) => {
  const { voters, learners } = planVoters(membersOf(text));
  expect(`${voters.join()} + ${learners.join()}`.trim()).toBe(expected);
});

test.each([
  ["leaving voter, 2 voter", true],
  ["3 leaving voter", true],
  ["3 evicted voter", false],
  ["evicted voter, 2 voter", true],
  ["3 evicted voter, unproven learner", true],
  ["evicted lasting voter", true],
  ["2 leaving voter, dead voter", true],
  ["2 leaving voter, unknown voter", true],
  ["2 leaving voter, down voter", false],
  ["leaving lasting voter, behind learner", true],
  ["leaving voter, behind learner", false],
  ["leaving voter, blocked learner", false],
  ["2 leaving voter, blocked voter", false],
])("of %s, the first may go: %s", (text, expected) => {
  const members = membersOf(text);
  expect(mayGo(at(members, 0), planVoters(members), members)).toBe(expected);
});

test.each([
  ["leaving voter, 2 voter", [1], false],
  ["leaving learner, 3 voter", [1], false],
  ["leaving voter, 2 voter", [2, 3], true],
  ["2 leaving voter, voter", [2], true],
  ["3 leaving voter", [2], false],
  ["2 leaving voter, dead leaving voter", [3], true],
])("of %s, the first may go while %j are needed: %s", (text, needed, expected) => {
  const members = membersOf(text);
  expect(mayGo(at(members, 0), planVoters(members, needed), members, needed)).toBe(expected);
});

test.each([
  ["3 voter, unproven learner", true],
  ["voter, learner", true],
  ["voter, 2 unproven learner", false],
  ["voter, unknown learner, learner", false],
  ["voter, unknown dead learner, learner", true],
  ["seasoned voter, 2 learner", true],
  ["3 voter, behind learner", false],
  ["2 voter, learner", false],
  ["2 voter, down voter, learner", false],
  ["voter, dead voter, learner, voter", false],
  ["voter, dead voter, voter", true],
])("of %s, the last may be ready: %s", (text, expected) => {
  const members = membersOf(text);
  expect(mayBeReady(members.length, members)).toBe(expected);
});

const anyMember = fc
  .tuple(
    fc.constantFrom("voter", "learner"),
    fc.constantFrom("well", "well", "seasoned", "young", "unproven"),
    fc.oneof(
      { weight: 2, arbitrary: fc.constant("well") },
      fc.constantFrom("behind", "stalled", "blocked", "down", "ended", "dead", "gone"),
    ),
    fc.constantFrom("well", "well", "well", "leaving", "leaving lasting"),
    fc.constantFrom("well", "east", "west"),
  )
  .map((words) => words.join(" "));

/** Groups that can have a leader. */
const anyGroup = fc
  .tuple(fc.constantFrom("voter", "leaving voter"), fc.array(anyMember, { maxLength: 9 }))
  .map(([leader, others]) => membersOf([leader, ...others].join(", ")))
  .filter((members) => hasMajority(members.filter(({ isVoter }) => isVoter)));

function hasMajority(voters: readonly SeenMember[]): boolean {
  const able = voters.filter(({ isResponsive, isStalled }) => isResponsive && !isStalled);
  return able.length >= quorum(voters.length);
}

function planned(members: readonly SeenMember[]): SeenMember[] {
  const { voters, learners } = planVoters(members);
  return members
    .filter(({ id }) => voters.includes(id) || learners.includes(id))
    .map((member) => ({ ...member, isVoter: voters.includes(member.id) }));
}

test("any plan keeps a majority, removes no voter, and promotes only healthy learners that stay", async () => {
  const property = fc.property(anyGroup, (before) => {
    const after = planned(before);
    const [old, next] = [before.filter((one) => one.isVoter), after.filter((one) => one.isVoter)];
    const promoted = next.filter(({ id }) => !at(before, id - 1).isVoter);
    expect(hasMajority(next)).toBe(true);
    expect(old.filter((one) => !after.some(({ id }) => id === one.id))).toEqual([]);
    expect(promoted.filter((one) => one.isLeaving || one.healthyMs === undefined)).toEqual([]);
    if (promoted.length > 0) expect(next.filter((one) => one.silentMs >= times.dead)).toEqual([]);
    if (!old.some(({ isLeaving }) => isLeaving)) {
      expect(next.length).toBeGreaterThanOrEqual(Math.min(3, old.length));
    }
  });
  await fc.assert(property, { numRuns });
});

test("those that may go for good leave a majority behind, if anybody stays", async () => {
  const property = fc.property(anyGroup, (before) => {
    const plan = planVoters(before);
    const goes = (one: SeenMember): boolean =>
      one.isLeaving && !one.lasts && mayGo(one, plan, before);
    fc.pre(before.some((one) => one.silentMs < times.dead && !one.isLeaving));
    const voters = planned(before).filter(({ isVoter }) => isVoter);
    expect(hasMajority(voters.map((one) => (goes(one) ? { ...one, ...away } : one)))).toBe(true);
  });
  await fc.assert(property, { numRuns });
});

test("planning again and again comes to an end", async () => {
  const property = fc.property(anyGroup, (start) => {
    let members = start;
    for (let count = 0; count < 6; count++) members = planned(members);
    expect(planned(members)).toEqual(members);
  });
  await fc.assert(property, { numRuns });
});
