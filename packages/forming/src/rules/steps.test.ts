import { at, RaftError } from "@quorate/core";
import { blockedPeerHint } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { NewestBackup, WatchedClaim } from "./claim.ts";
import { times } from "./limits.ts";
import type { Loss } from "./loss.ts";
import { type MemberStep, stepOfMember } from "./member.ts";
import {
  claimedOriginId,
  continuedOriginId,
  isContinuationOf,
  isOlder,
  newOriginId,
  prevails,
} from "./origin.ts";
import { policyOf, type PolicyOptions } from "./policy.ts";
import { type Returner, stepOfReturner } from "./returner.ts";
import { objectionTo, type Seeker, type SeekerStep, stepOfSeeker } from "./seeker.ts";
import type {
  Announcement,
  MemberAnnouncement,
  ProbeResult,
  InstanceMembership,
  View,
} from "./view.ts";

const random = new SeededRandom(1);
const older = newOriginId(random, 1000);
const ours = newOriginId(random, 2000);
const younger = newOriginId(random, 3000);
const continued = continuedOriginId(random, 3000, ours);
const lossWaitMs = 60_000;

/** An instance whose token and address are `name`. */
function empty(name: string, rest: Partial<Announcement> = {}): Announcement {
  const announcement = { clusterId: "c", token: name, address: name, format: 0, continues: false };
  return { ...announcement, known: [], ...rest };
}

function member(
  name: string,
  membership: Partial<InstanceMembership> = {},
  continues = false,
): MemberAnnouncement {
  const place = { origin: ours, id: 1, last: { term: 2, index: 9 }, leaderlessMs: lossWaitMs };
  const confState = { voters: [1, 2, 3], votersOutgoing: [] };
  return { ...empty(name, { continues }), member: { ...place, confState, ...membership } };
}

function led(name: string, origin: string): MemberAnnouncement {
  return member(name, { origin, leader: name, leaderlessMs: 0 });
}

function silent(address: string, forMs: number): ProbeResult {
  return { kind: "silent", address, forMs };
}

function viewOf(
  seen: readonly (Announcement | ProbeResult)[],
  stillMs: number = times.still,
): View {
  const probes = seen.map((one): ProbeResult => {
    return "kind" in one
      ? one
      : { kind: "answered", announcement: one, address: one.address, forMs: 0 };
  });
  return { probes, undiscovered: undefined, stillMs, unreached: [], isOwnListed: true };
}

/** A view in which discovery has named the address `x`, where nobody answers. */
function missing(seen: readonly Announcement[] = []): View {
  return { ...viewOf(seen), unreached: ["x"] };
}

/** What an instance without a backup target knows. */
function lossOf(chosen: Partial<PolicyOptions> = {}): Loss {
  const usual = {
    hasPool: false,
    hasTarget: false,
    dataDirLasts: false,
    expect: 3,
    mayFound: true,
  };
  const policy = policyOf({
    leaveWaitMs: 25_000,
    ...usual,
    onLoss: "auto",
    lossWaitMs,
    backupIntervalMs: 60_000,
    ...chosen,
  });
  return { policy, target: { kind: "none" }, mayPromise: true, isLeaving: false };
}

function textOf(step: SeekerStep | MemberStep): string {
  if (step.kind === "wait") return `wait: ${step.cause}`;
  if (step.kind === "take-over") {
    return `${step.from === "log" ? "continue" : "restore"}${step.isProven ? " with proof" : ""}`;
  }
  return step.kind === "join" ? `join ${step.address}` : step.kind;
}

function seeker(name: string, rest: Partial<Seeker> = {}): Seeker {
  return { own: empty(name), accepted: undefined, ...lossOf(), ...rest };
}

const [a, b, c] = [empty("a"), empty("b"), empty("c")];
const refused: ProbeResult = { kind: "refused", address: "a", forMs: 0 };
const error = new RaftError("unauthenticated", "it has another secret");
const stranger: ProbeResult = { kind: "stranger", error, address: "x", forMs: 0 };
const nothing = { term: 0, index: 0 };
const otherService: ProbeResult = {
  ...stranger,
  error: new RaftError("wrong_identity", "it belongs to another service"),
};
const founding = { origin: ours, founders: [a, b, c] };

test.each<[string, Seeker, View]>([
  ["propose", seeker("a"), viewOf([b, c])],
  ["propose", seeker("a"), viewOf([b, c, silent("x", times.silentCandidate)])],
  ["wait: proposer", seeker("b"), viewOf([a, c])],
  ["wait: too-few", seeker("b"), viewOf([refused, c])],
  ["wait: unsettled", seeker("a"), viewOf([b, c], times.still - 1)],
  ["wait: silent", seeker("a"), viewOf([b, c, silent("x", times.silentCandidate - 1)])],
  ["wait: silent", seeker("a"), missing([b, c])],
  ["wait: leaderless", seeker("a"), viewOf([b, c, member("x")])],
  ["wait: electing", seeker("a"), viewOf([b, c, member("x"), member("y", { id: 2 })])],
  ["wait: unfinished", seeker("a"), viewOf([b, c, member("x", { last: nothing })])],
  ["wait: unfinished", seeker("a"), viewOf([b, c, member("x", { confState: undefined })])],
  ["wait: stranger unauthenticated", seeker("a"), viewOf([b, c, stranger])],
  ["wait: refusing", seeker("a"), viewOf([member("y"), stranger])],
  ["wait: leaderless", seeker("a"), viewOf([member("y"), otherService])],
  ["wait: undiscovered", seeker("a"), { ...viewOf([b, c]), undiscovered: "no such name" }],
  ["wait: forbidden", seeker("a", lossOf({ mayFound: false })), viewOf([b, c])],
  ["join y", seeker("a"), viewOf([b, c, led("x", younger), led("y", older)])],
])("an instance without a log (%#): %s", (expected, own, view) => {
  expect(textOf(stepOfSeeker(own, view))).toBe(expected);
});

test("the warning of a lost majority names a voter that accepts connections but is silent", () => {
  const reasonAfter = (failure: string): unknown => {
    const probe = { kind: "silent", address: "y", forMs: times.silentCandidate, failure } as const;
    return Reflect.get(stepOfSeeker(seeker("a"), viewOf([member("x"), probe])), "reason");
  };
  expect(reasonAfter(`no answer; ${blockedPeerHint}`)).toMatch(/cut off\. y does not answer.*MTU/);
  expect(reasonAfter("no connection")).toMatch(/cut off\. It does not continue/);
});

test("an instance without a log names the instance that has yet to open one", () => {
  const step = stepOfSeeker(seeker("a"), viewOf([member("x", { confState: undefined })]));
  expect(step).toHaveProperty("reason", expect.stringContaining("waits for x to open its log"));
});

test.each<[string, (Announcement | ProbeResult)[]]>([
  ["wait: proposer", [empty("a", { accepted: ours })]],
  ["wait: proposer", [silent("a", times.unfinished - 1)]],
  ["begin", [member("c")]],
  ["withdraw", [a]],
  ["withdraw", [refused]],
  ["withdraw", [silent("a", times.unfinished)]],
  ["withdraw", [empty("a", { accepted: ours }), member("x", { origin: older })]],
  // The instance has been restarted at the address that its proposer had.
  ["withdraw", [c]],
])("a founder (%#): %s", (expected, seen) => {
  expect(textOf(stepOfSeeker(seeker("b", { accepted: founding }), viewOf(seen)))).toBe(expected);
});

test.each<[string | undefined, Seeker, (Announcement | ProbeResult)[]]>([
  [undefined, seeker("b"), [a]],
  [undefined, seeker("b", { accepted: founding }), [a]],
  ["another founding", seeker("b", { accepted: { origin: older, founders: [c, b] } }), [a]],
  // The proposer has given up its earlier founding.
  [undefined, seeker("b", { accepted: { ...founding, origin: older } }), [a]],
  ["not the instance", seeker("d"), [a]],
  ["also sees d", seeker("b"), [a, empty("d")]],
  ["belongs to the group", seeker("b"), [a, member("c")]],
  ["does not answer", seeker("b"), [a, silent("x", 0)]],
])("the objection to a founding (%#): %s", (expected, own, seen) => {
  const objection = objectionTo(founding, own, viewOf(seen));
  expect(objection).toEqual(expected && expect.stringContaining(expected));
});

const willing = member("m", {}, true);
const ahead = member("x", { id: 4, last: { term: 3, index: 5 } });

test.each<[string, MemberAnnouncement, (Announcement | ProbeResult)[]]>([
  ["stay", led("m", ours), [led("x", younger), led("y", continued)]],
  ["stay", led("m", ours), [member("x", { origin: older })]],
  ["wait: stranger unauthenticated", led("m", ours), [stranger]],
  ["stay", member("m", { leader: "x" }), [stranger]],
  ["join x", led("m", ours), [led("x", older)]],
  ["join y", willing, [led("x", continued), led("y", ours)]],
  ["discard", member("m", { last: nothing }, true), []],
  ["discard", member("m", { last: nothing }), [member("x", { id: 4 }), silent("y", 30_000)]],
  ["wait: unfinished", member("m", { last: nothing, leaderlessMs: 6000 }), []],
  ["wait: unfinished", member("m", { last: nothing }), [member("x", { id: 2 })]],
  ["wait: unfinished", member("m", { last: nothing }), [empty("x", { accepted: ours })]],
  ["wait: unfinished", member("m", { last: nothing }), [silent("x", 29_999)]],
  ["wait: electing", member("m"), [member("x", { id: 3 })]],
  ["wait: no-majority", member("m"), [member("x", { id: 4 })]],
  ["wait: no-majority", member("m"), [a, b, c]],
  ["wait: beside", member("m"), [led("x", younger)]],
  ["join x", member("m", { leaderlessMs: times.leaderless }), [led("x", continued)]],
  ["wait: beside", member("m", { leaderlessMs: 0 }), [led("x", continued)]],
  ["wait: no-majority", member("m", { leaderlessMs: lossWaitMs - 1 }, true), []],
  ["continue", willing, [refused, silent("x", times.silentCandidate)]],
  ["continue", member("m"), [empty("a", { continues: true })]],
  ["join x", willing, [led("x", younger)]],
  ["wait: better", willing, [ahead]],
  // The silent candidate may have the best log, and a blocked event loop.
  ["wait: silent", willing, [silent("x", 4000)]],
  ["resign", { ...led("m", ours), startedAt: 2 }, [{ ...led("x", ours), startedAt: 1 }]],
  ["stay", { ...led("m", ours), startedAt: 1 }, [{ ...led("a", ours), startedAt: 2 }]],
  ["stay", led("m", ours), [member("a", { confState: undefined })]],
  ["join x", led("m", ours), [led("x", claimedOriginId(random, 0, ours))]],
])("a member (%#): %s", (expected, own, seen) => {
  expect(textOf(stepOfMember(own, lossOf(), viewOf(seen)))).toBe(expected);
});

const named = ["m", "x", "y"].map((address, place) => ({ id: place + 1, address }));
const lease = { round: 5, voters: named, voterCount: 3, waits: false, isTested: true };
const saved = { name: "b", origin: ours, ageMs: 0, last: { term: 2, index: 9 } };

/** What an instance knows whose target has a lapsed claim that names `m`, `x` and `y`. */
function lapsed(
  chosen: Partial<WatchedClaim> = {},
  backup: Partial<NewestBackup> = {},
  options: Partial<PolicyOptions> = {},
): Loss {
  const claim = {
    number: 7,
    origin: ours,
    chain: [{ origin: ours }],
    holdMs: 30_000,
    forMs: lossWaitMs,
    lease,
    ...chosen,
  };
  const target = {
    kind: "read",
    claim,
    backup: { ...saved, ...backup },
    damage: undefined,
  } as const;
  return { ...lossOf({ hasTarget: true, ...options }), target };
}

const survivor = member("m");
const ordered = { ...survivor, isOrdered: true };
const [promised, released] = [{ promisedMs: 9000 }, { holdMs: 0, forMs: 0 }];
const successor = claimedOriginId(random, 0, ours);
const replaced = { origin: successor, chain: [{ origin: ours }, { origin: successor }] };

test.each<[string, MemberAnnouncement, Loss, View]>([
  ["wait: no-majority", survivor, lossOf(), viewOf([a, b])],
  ["wait: no-majority", survivor, lapsed({ forMs: lossWaitMs - 1 }), viewOf([])],
  ["wait: no-majority", survivor, lapsed({ forMs: 44_999 }, {}, { lossWaitMs: 5000 }), viewOf([])],
  ["promise", survivor, lapsed(), missing()],
  ["wait: no-majority", survivor, lapsed({ promisedMs: 8999 }), missing()],
  ["continue with proof", survivor, lapsed(promised), missing()],
  ["continue with proof", survivor, lapsed(promised), { ...missing(), probes: [stranger] }],
  ["restore with proof", survivor, lapsed(promised, { last: { term: 3, index: 5 } }), missing()],
  ["wait: better", survivor, lapsed(promised), viewOf([ahead])],
  ["join x", survivor, lapsed(promised), viewOf([led("x", younger)])],
  // A voter that has waived its right shows that the others may be serving without the target.
  ["wait: claim", survivor, { ...lapsed(), mayPromise: false }, viewOf([a, b])],
  // A clone of the voter's directory runs at another address.
  ["wait: claim", member("copy"), lapsed(), viewOf([a])],
  ["wait: claim", ahead, lapsed(), missing([a, b])],
  ["continue", ahead, lapsed(), viewOf([a, b])],
  ["wait: no-majority", ahead, lapsed({ lease: { ...lease, isTested: false } }), viewOf([a, b])],
  ["wait: operator", survivor, lapsed({}, {}, { onLoss: "stop" }), viewOf([a, b])],
  ["continue with proof", survivor, lapsed(released), missing()],
  ["wait: unfinished", member("m", { leaderlessMs: 9000 }), lapsed(released), missing()],
  // The successor has died, before or after its first backup.
  ["continue", member("m", { isReplaced: true }), lapsed(replaced), viewOf([a, b])],
  [
    "restore",
    survivor,
    lapsed(replaced, { origin: successor, last: { term: 1, index: 1 } }),
    viewOf([a, b]),
  ],
  ["continue", ordered, lossOf(), missing()],
  [
    "wait: no-majority",
    ordered,
    { ...lapsed(), target: { kind: "failing", error, forMs: 29_999 } },
    missing(),
  ],
  [
    "continue",
    ordered,
    { ...lapsed(), target: { kind: "failing", error, forMs: 30_000 } },
    missing(),
  ],
  ["continue", ordered, lapsed({ forMs: 30_000 }, {}, { onLoss: "stop" }), missing()],
  ["wait: no-majority", ordered, lapsed({ forMs: 29_999 }), missing()],
  // The majority may be running behind an address that refuses this instance's secret.
  ["wait: refusing", survivor, lossOf(), { ...missing(), probes: [stranger] }],
  ["wait: refusing", ahead, lapsed(), viewOf([a, b, stranger])],
  ["wait: no-majority", survivor, lossOf(), viewOf([otherService])],
  // The other survivor knows of later voters, of which the two are a majority.
  [
    "wait: electing",
    survivor,
    lapsed(),
    viewOf([member("x", { id: 4, confState: { voters: [1, 4, 5], votersOutgoing: [] } })]),
  ],
])("a member whose majority may be gone (%#): %s", (expected, own, loss, view) => {
  expect(textOf(stepOfMember(own, loss, view))).toBe(expected);
});

function afterReading(announcement: Announcement): Announcement {
  return { ...announcement, backup: "backup" };
}

test.each<[string, Loss, View]>([
  ["wait: silent", lapsed(released), missing([b, c])],
  [
    "restore with proof",
    lapsed({ ...released, forMs: times.unfinished }),
    missing([b, c].map(afterReading)),
  ],
  ["wait: unsettled", lapsed(released), viewOf([afterReading(b), c])],
  ["restore with proof", lapsed(released, {}, { onLoss: "stop" }), viewOf([], times.fewer)],
  ["wait: held", lapsed({ forMs: lossWaitMs - 1 }), viewOf([b, c])],
  ["restore", lapsed(), viewOf([b, c])],
  ["wait: claim", lapsed(), viewOf([b])],
  ["restore", lapsed({ lease: { ...lease, voterCount: 2 } }), viewOf([b])],
  ["wait: silent", lapsed(), missing([b, c])],
  ["restore with proof", lapsed(promised), missing()],
  ["wait: better", lapsed(promised), missing([survivor])],
  ["wait: operator", lapsed({}, {}, { dataDirLasts: true }), viewOf([b, c])],
  ["wait: operator", lapsed({ lease: { ...lease, waits: true } }), viewOf([b, c])],
  ["restore", lapsed({ lease: { ...lease, waits: true } }), viewOf([b, { ...c, continues: true }])],
  ["wait: forbidden", lapsed({}, {}, { mayFound: false }), viewOf([b, c])],
  [
    "restore",
    lapsed({}, {}, { onLoss: "stop", mayFound: false }),
    missing([{ ...b, isOrdered: true }]),
  ],
])("a newcomer that finds a backup (%#): %s", (expected, loss, view) => {
  expect(textOf(stepOfSeeker(seeker("a", loss), view))).toBe(expected);
});

const moved = { hasMoved: true, waitedMs: times.returning };
const [peer, twin] = [member("x", { id: 2 }), member("x")];
const leader = member("y", { id: 3, leader: "y" });
const follower = member("x", { id: 2, leader: "y" });

test.each<[string, Partial<Returner>, View]>([
  ["stay", {}, viewOf([refused, peer, led("y", younger)])],
  ["stay", { lasts: true }, viewOf([led("x", continued), leader, silent("z", 0)])],
  ["join y", {}, viewOf([led("x", continued), leader])],
  ["stay", { isConfirmed: true }, viewOf([led("x", continued), leader])],
  ["wait: returning", {}, viewOf([follower, silent("y", 0)])],
  ["stay", { waitedMs: times.returning }, viewOf([follower, silent("y", 0)])],
  ["stay", {}, viewOf([follower])],
  ["join x", {}, viewOf([led("x", continued)])],
  ["join x", {}, viewOf([led("x", older)])],
  ["wait: returning", { waitedMs: times.returning - 1 }, viewOf([silent("x", 0)])],
  ["stay", { waitedMs: times.returning }, viewOf([silent("x", 0)])],
  ["wait: returning", {}, { ...viewOf([]), undiscovered: "no such name" }],
  ["stay", { waitedMs: times.returning }, { ...viewOf([]), undiscovered: "no such name" }],
  ["join y", moved, viewOf([leader])],
  ["stay", { ...moved, isConfirmed: true }, viewOf([leader])],
  ["join y", { ...moved, isConfirmed: true }, viewOf([leader, twin])],
  ["wait: twin", moved, viewOf([twin])],
  ["wait: refusing", moved, { ...missing(), probes: [stranger] }],
  ["wait: twin", moved, viewOf([member("a", { confState: undefined })])],
  ["stay", moved, viewOf([member("z", { confState: undefined })])],
  ["join y", moved, viewOf([led("y", younger)])],
  ["wait: beside", { ...moved, lasts: true }, viewOf([led("y", younger)])],
  ["stay", moved, viewOf([peer, led("y", younger)])],
  ["join y", moved, viewOf([{ ...peer, hasMoved: true }, led("y", younger)])],
  ["stay", {}, viewOf([{ ...member("a", { confState: undefined }), hasMoved: true }])],
  [
    "join x",
    {},
    viewOf([led("x", claimedOriginId(random, 0, continuedOriginId(random, 9000, ours)))]),
  ],
  ["wait: returning", { hasMoved: true }, viewOf([])],
  ["wait: silent", moved, missing()],
  ["wait: undiscovered", moved, { ...viewOf([]), undiscovered: "no such name" }],
  ["wait: returning", moved, { ...viewOf([]), isOwnListed: false }],
  ["stay", { ...moved, waitedMs: times.unlisted }, { ...viewOf([]), isOwnListed: false }],
])("a member that has yet to open its log (%#): %s", (expected, chosen, view) => {
  const own = member("m", { confState: undefined });
  const usual = { own, waitedMs: 0, hasMoved: false, isConfirmed: false, lasts: false };
  expect(textOf(stepOfReturner({ ...usual, ...chosen }, view))).toBe(expected);
});

test("of survivors that see one another, just one continues, and none has a better log", async () => {
  const last = fc.record({ term: fc.nat(2), index: fc.integer({ min: 1, max: 3 }) });
  const property = fc.property(fc.array(last, { minLength: 1, maxLength: 5 }), (lasts) => {
    const all = lasts.map((one, place) =>
      member(`m${place}`, { id: 4 + place, last: one }, place === 0),
    );
    const chosen = all.filter((own) => {
      const view = viewOf(all.filter((other) => other !== own));
      return stepOfMember(own, lossOf(), view).kind === "take-over";
    });
    const best = lasts.toSorted((one, other) => other.term - one.term || other.index - one.index);
    expect(chosen.map((one) => one.member.last)).toEqual([at(best, 0)]);
  });
  await fc.assert(property);
});

test("an origin is younger than all that it continues, whatever the clocks say", async () => {
  const first = fc.constantFrom(ours, "0123456789abcdef".repeat(2));
  const property = fc.property(first, fc.nat(5000), fc.nat(5000), (origin, one, other) => {
    const child = continuedOriginId(random, one, origin);
    const grandchild = continuedOriginId(random, other, child);
    expect([isOlder(origin, child), isOlder(child, grandchild)]).toEqual([true, true]);
    expect([origin, child, older].map((each) => isContinuationOf(grandchild, each))).toEqual([
      true,
      true,
      false,
    ]);
    expect(isContinuationOf(child, grandchild)).toBe(false);
  });
  await fc.assert(property);
});

test("an origin that replaces another prevails over it, and over all that the other prevails over", () => {
  for (const origin of [ours, continued, "0123456789abcdef".repeat(2)]) {
    const child = claimedOriginId(random, 0, origin);
    const grandchild = claimedOriginId(random, 0, child);
    const all = [younger, child, origin, grandchild];
    const ranked = all.toSorted((one, other) => (prevails(one, other) ? -1 : 1));
    expect(ranked.slice(0, 2)).toEqual([grandchild, child]);
    expect([origin, child, older].map((each) => isContinuationOf(grandchild, each))).toEqual([
      true,
      true,
      false,
    ]);
  }
});
