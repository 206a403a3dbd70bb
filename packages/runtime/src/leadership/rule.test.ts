import { at, type NodeId } from "@quorate/core";
import { expect, test } from "vitest";
import { findSlowMembers } from "../health/compare.ts";
import { type Figure, noFigure, type ResourceFigure } from "../health/gauge.ts";
import type { HealthReport, LinkReport } from "../health/messages.ts";
import { chooseLeader, hasHelped } from "./rule.ts";
import type { Follower, Situation } from "./situation.ts";

type Link = Partial<LinkReport> | "cut";

/** How a group differs from a healthy one, in which node 1 leads and everything takes 2 ms. */
interface Scene extends Partial<Situation> {
  readonly size?: number;
  readonly nodes?: Record<NodeId, Partial<HealthReport & Follower>>;
  /** The key "1-2" stands for one link, "1" for all links of a node, and "all" for the rest. */
  readonly links?: Record<string, Link>;
}

const ms = (lowMs: number, highMs = lowMs): Figure => ({ lowMs, highMs });
const far = (distanceMs: number): Link => ({ ...ms(distanceMs), distanceMs });
const lossy = ms(200, 400);
const slowDisk = { disk: ms(300) };
/** A resource that has stalled for a second `count` times, and in each of the last periods if `lowMs` says so. */
const stalled = (count: number, lowMs = 2, watchedMs = 300_000): ResourceFigure => ({
  ...ms(lowMs),
  steadyMs: 2,
  watchedMs,
  stallCount: count,
  stalledMs: 1000 * count,
});
const disks = (first: ResourceFigure, others: ResourceFigure): Scene => ({
  nodes: { 1: { disk: first }, 2: { disk: others }, 3: { disk: others } },
});
const pausing: Scene = {
  nodes: { 1: { loop: stalled(15, 200) }, 2: { loop: stalled(15) }, 3: { loop: stalled(15) } },
  links: { 1: ms(500) },
};
const blocks = (applyMs: number) => ({ apply: ms(applyMs), loop: ms(0.9 * applyMs) });
const blocked = { 1: blocks(100), 2: blocks(100), 3: blocks(350) };
const young = { loop: noFigure };
const old = { health: undefined };
const mute = { ...old, reportAgeMs: undefined };
const lost = { ...mute, isResponsive: false, silentMs: 3000 };

function situationOf({ size = 3, nodes = {}, links = {}, ...rest }: Scene): Situation {
  const ids = Array.from({ length: size }, (_, place) => place + 1);
  const linkOf = (a: NodeId, b: NodeId): LinkReport[] => {
    const link = links[`${a}-${b}`] ?? links[`${b}-${a}`] ?? links[a] ?? links[b] ?? links["all"];
    if (a === b || link === "cut") return [];
    return [
      { id: b, ...ms(2), distanceMs: 2, reachedMs: 9000, silentMs: 0, rateTestMs: 3, ...link },
    ];
  };
  const all = ids.map((id): Follower => ({
    id,
    priority: 0,
    role: "voter",
    isResponsive: true,
    silentMs: 0,
    isReplicating: true,
    matchIndex: 7,
    reportAgeMs: 0,
    declines: false,
    hasFailed: false,
    mustWait: false,
    health: {
      disk: ms(2),
      apply: ms(0),
      loop: ms(1),
      links: ids.flatMap((peer) => linkOf(id, peer)),
      unconnected: [],
      applyWaitMs: 0,
      lateCount: 0,
      isDiskBlocked: false,
      isLeaving: false,
      isLoaded: false,
      ...nodes[id],
    },
    ...nodes[id],
  }));
  const voters = all.filter(({ role }) => role === "voter");
  const responsive = voters.filter(({ isResponsive }) => isResponsive);
  return {
    voters: { leader: at(all, 0), responsive, count: voters.length },
    followers: all.slice(1),
    request: undefined,
    slow: [],
    commitIndex: 7,
    recentIndex: 7,
    isDiskStuck: false,
    apply: undefined,
    loadedMs: undefined,
    isLoadExemptionUnlimited: false,
    wasNamedLeader: false,
    isChangingMembers: false,
    isBackingOff: false,
    mayYieldToPriority: true,
    handOverWhenSlow: true,
    electionTimeoutMs: 1000,
    unreachableAfterMs: 3000,
    ...rest,
  };
}

function expectDecision(_: string, scene: Scene, expected: string): void {
  const decision = chooseLeader(situationOf(scene));
  expect(
    decision === undefined ? "stays" : `${decision.reason} ${decision.successors.join()}`,
  ).toBe(expected);
}

type Row = [string, Scene, string];

const badDisk = { nodes: { 1: slowDisk } };
const distant = { links: { 1: far(150) } };

const outrun = (links: Record<string, Link> = {}, third = {}): Scene => ({
  nodes: { 2: { isFallingBehind: true, neededBytesPerMs: 200 }, 3: third },
  links: { "1-2": ms(2, 250), ...links },
  loadedMs: 9000,
});

test.each<Row>([
  ["a follower falls behind on its link", outrun(), "slow 3"],
  ["that follower answers all voters late", outrun({ "2-3": ms(2, 250) }), "stays"],
  ["its link to the third voter is narrow too", outrun({ "2-3": { rateTestMs: 100 } }), "stays"],
  ["that link has not been tested", outrun({ "2-3": { rateTestMs: undefined } }), "stays"],
  ["the link to the third voter is full too", outrun({ "1-3": far(200) }), "stays"],
  ["it falls behind, and all are far apart", outrun({ all: far(150), "1-2": far(350) }), "slow 3"],
  ["the voter that could feed it is slow", outrun({}, { apply: ms(900) }), "stays"],
  ["it falls behind, but handovers have not helped", { ...outrun(), isBackingOff: true }, "stays"],
  ["it falls behind, but the option is off", { ...outrun(), handOverWhenSlow: false }, "stays"],
  ["all are sound", {}, "stays"],
  ["its disk is slow", badDisk, "slow 2,3"],
  ["its state machine is slow", { nodes: { 1: { apply: ms(200) } } }, "slow 2,3"],
  [
    "the only faster state machine has no figure",
    { nodes: { 1: { apply: ms(200) }, 2: { apply: ms(200) }, 3: { apply: noFigure } } },
    "stays",
  ],
  ["its loop is late", { nodes: { 1: { loop: ms(200) } } }, "slow 2,3"],
  ["it is far away", { ...distant, size: 5 }, "slow 2,3,4,5"],
  ["one of its links is slow", { links: { "1-2": far(200) } }, "slow 3"],
  ["that link may be full", { links: { "1-2": far(200) }, loadedMs: 90_000 }, "stays"],
  ["a follower loses packets", { links: { "1-2": ms(900), 2: ms(200) } }, "stays"],
  ["it was slow in one period", { nodes: { 1: { disk: ms(2, 900) } } }, "stays"],
  ["only its disk keeps stalling", disks(stalled(12, 200), stalled(0)), "slow 2,3"],
  ["it has stalled too seldom to tell", disks(stalled(11, 200), stalled(0)), "stays"],
  ["the other disks have stalled earlier", disks(stalled(30, 200), stalled(10)), "stays"],
  ["its disk stalls far more often", disks(stalled(50, 200), stalled(10)), "slow 2,3"],
  ["the others have just restarted", disks(stalled(30, 200), stalled(0, 2, 20_000)), "stays"],
  ["it stalls beside voters of 0.8.0", disks(stalled(12, 200), ms(2)), "slow 2,3"],
  [
    "its disk is steadily slow beside disks that stall",
    disks({ ...stalled(1, 300), steadyMs: 300 }, stalled(30)),
    "slow 2,3",
  ],
  ["it pauses as often as the others", pausing, "stays"],
  ["the gain is below 50 ms", { nodes: { 1: { disk: ms(45) } } }, "stays"],
  ["the gain is below three times", { ...badDisk, links: { all: far(120) } }, "stays"],
  ["all are equally far apart", { links: { all: far(150) } }, "stays"],
  ["all have just become slow", { links: { 1: far(150), all: ms(2, 150) } }, "stays"],
  ["a majority is slow", { nodes: { 1: slowDisk, 2: slowDisk } }, "stays"],
  ["two of five are slow", { size: 5, nodes: { 1: slowDisk, 2: slowDisk } }, "slow 3,4,5"],
  ["a majority needs its disk", { nodes: { 1: slowDisk, 2: lost }, links: { 2: "cut" } }, "stays"],
  ["a voter has yet to report", { nodes: { 1: slowDisk, 2: mute } }, "stays"],
  ["a voter runs 0.6.0", { nodes: { 1: slowDisk, 2: old } }, "slow 3"],
  ["a voter is leaving", { nodes: { 1: slowDisk, 2: { isLeaving: true } } }, "slow 3"],
  ["a voter's disk is full", { nodes: { 1: slowDisk, 2: { isDiskBlocked: true } } }, "slow 3"],
  ["two voters miss each other", { ...badDisk, size: 5, links: { "2-3": "cut" } }, "slow 4,5"],
  ["members are changing", { ...badDisk, isChangingMembers: true }, "stays"],
  ["handovers have not helped", { ...badDisk, isBackingOff: true }, "stays"],
  ["the option is off", { ...badDisk, handOverWhenSlow: false }, "stays"],
  ["a load explains its links", { ...distant, loadedMs: 59_000 }, "stays"],
  ["that load lasts", { ...distant, loadedMs: 60_000 }, "slow 2,3"],
  [
    "that load follows the leader",
    { ...distant, loadedMs: 60_000, isLoadExemptionUnlimited: true },
    "stays",
  ],
  ["a load does not explain its disk", { ...badDisk, loadedMs: 0 }, "slow 2,3"],
  ["it is far away and chosen", { ...distant, wasNamedLeader: true }, "stays"],
  ["it is far away and preferred", { ...distant, nodes: { 1: { priority: 1 } } }, "stays"],
  ["it is chosen but loses packets", { links: { 1: lossy }, wasNamedLeader: true }, "slow 2,3"],
])("a leader's speed, when %s", expectDecision);

const missing = (links: Record<string, Link>, size = 3): Scene => ({
  size,
  nodes: { 2: lost },
  links: { "1-2": "cut", ...links },
});
const learner = { role: "learner" } as const;

test.each<Row>([
  ["one link is cut", missing({}), "unreachable 3"],
  [
    "handovers for slowness have not helped",
    { ...missing({}), isBackingOff: true },
    "unreachable 3",
  ],
  ["it was cut just now", { ...missing({}), nodes: { 2: { ...lost, silentMs: 2900 } } }, "stays"],
  ["the member is dead", missing({ 2: "cut" }), "stays"],
  ["the member has just died", missing({ 2: { silentMs: 2900 } }), "stays"],
  ["the member has just returned", missing({ 2: { reachedMs: 500 } }), "stays"],
  ["the member's host answers for other groups", missing({ "1-2": {} }), "stays"],
  ["some voters would lose another", missing({ "3-4": "cut" }, 5), "unreachable 5"],
  [
    "it misses a learner",
    { ...missing({}, 4), nodes: { 2: { ...lost, ...learner } } },
    "unreachable 3,4",
  ],
  [
    "a learner would be lost",
    { ...missing({}, 4), nodes: { 2: lost, 3: { unconnected: [4] }, 4: learner } },
    "stays",
  ],
])("a leader's reach, when %s", expectDecision);

const lags = { lateCount: 3 };
const applying = (isStalled: boolean, wasAhead: boolean, entryMs: number): Scene => ({
  apply: {
    isStalled,
    isOverloaded: !isStalled,
    mayRecurAtSuccessor: false,
    entryMs,
    ahead: [{ id: 3, wasAhead, entryMs: 1 }],
  },
});

test.each<Row>([
  ["its disk is stuck", { isDiskStuck: true, nodes: { 2: { matchIndex: 6 } } }, "disk-stuck 3"],
  ["the option is off", { isDiskStuck: true, handOverWhenSlow: false }, "disk-stuck 2,3"],
  ["its loop lags", { nodes: { 1: lags, 2: { lateCount: 2 }, 3: old } }, "event-loop-lag 3"],
  ["all loops lag", { nodes: { 1: lags, 2: lags, 3: lags } }, "stays"],
  ["its state machine is stalled", applying(true, true, Number.NaN), "state-machine 3"],
  [
    "the other's calls take about as long",
    {
      ...applying(true, true, Number.NaN),
      nodes: { 1: { applyWaitMs: 3000 }, 3: { apply: ms(1500) } },
    },
    "stays",
  ],
  ["the others have only just passed it", applying(true, false, Number.NaN), "stays"],
  ["another applies much faster", applying(false, false, 5), "state-machine 3"],
  ["another applies a little faster", applying(false, false, 3), "stays"],
])("a leader that hangs, when %s", expectDecision);

const preferred = (node: Partial<HealthReport & Follower>, rest: Scene = {}): Scene => ({
  nodes: { 2: { priority: 1, ...node } },
  ...rest,
});
const placed = { request: { reason: "placement", to: 2 } } as const;

test.each<Row>([
  ["has the highest priority", { nodes: { 2: { priority: 1 }, 3: { priority: 2 } } }, "priority 3"],
  ["runs 0.6.0", preferred(old), "priority 2"],
  ["is far away", preferred({}, { links: { 2: far(150) }, slow: [2] }), "priority 2"],
  ["has yet to report", { nodes: { 2: { priority: 1 }, 3: { priority: 2, ...mute } } }, "stays"],
  ["has lately lost the leadership", preferred({ mustWait: true }), "stays"],
  ["has no figures", preferred({ disk: noFigure, apply: noFigure }), "priority 2"],
  [
    "is much slower than a third voter",
    { nodes: { 1: { apply: ms(100) }, 2: { priority: 1, apply: ms(200) } }, isBackingOff: true },
    "stays",
  ],
  [
    "is in a group whose handovers have not helped",
    preferred({}, { isBackingOff: true }),
    "priority 2",
  ],
  ["is not due", preferred({}, { mayYieldToPriority: false }), "stays"],
  ["would end a change", preferred({}, { isChangingMembers: true }), "stays"],
  ["is no voter", preferred(learner), "stays"],
  ["is probed or not connected", preferred({ isReplicating: false }), "stays"],
  ["was not heard from", preferred({ isResponsive: false }), "stays"],
  ["lacks what was committed a tick ago", preferred({ matchIndex: 6 }), "stays"],
  ["lacks only what was committed since", preferred({}, { commitIndex: 20 }), "priority 2"],
  ["replays its log", preferred({ applyWaitMs: 500 }), "stays"],
  ["has a loop that lags", preferred(lags), "stays"],
  ["has a slow disk", preferred(slowDisk), "stays"],
  [
    "has one, but the option is off",
    preferred(slowDisk, { handOverWhenSlow: false }),
    "priority 2",
  ],
  ["had one slow period", preferred({ disk: ms(2, 300) }), "priority 2"],
  ["is not cleared yet", preferred({ disk: ms(2, 300) }, { slow: [2] }), "stays"],
  ["would lose a member", preferred({}, { links: { "2-3": "cut" } }), "stays"],
  ["is placed", placed, "placement 2"],
  ["is placed, but far away", { ...placed, links: { 2: far(150) } }, "stays"],
])("a preferred member that %s", expectDecision);

test.each<[string, Partial<HealthReport & Follower>]>([
  ["is out of reach", { isResponsive: false }],
  ["declines", { declines: true }],
  ["has not answered", mute],
  ["has failed before", { hasFailed: true }],
  ["replays its log", { applyWaitMs: 100 }],
  ["is leaving", { isLeaving: true }],
  ["is being removed", { role: "outgoing" }],
  ["has a shorter log", { matchIndex: 6 }],
])("a leader that shuts down asks a voter last that %s", (name, node) => {
  expectDecision(
    name,
    preferred(node, { request: { reason: "shutting-down" } }),
    "shutting-down 3,2",
  );
});

test.each<Row>([
  [
    "a short wait to a short log",
    { request: { reason: "requested" }, nodes: { 2: { matchIndex: 6 }, 3: { applyWaitMs: 100 } } },
    "requested 3,2",
  ],
  [
    "the core's choice to a silent voter",
    { request: { reason: "removed" }, nodes: { 2: { applyWaitMs: 300 }, 3: mute } },
    "stays",
  ],
])("a leader that must go prefers %s", expectDecision);

test.each<[Scene, boolean]>([
  [{ nodes: { 2: slowDisk } }, true],
  [{}, false],
  [{ nodes: { 2: { applyWaitMs: 9000 } } }, true],
  [{ nodes: { 2: lags } }, true],
  [{ nodes: { 1: { lateCount: 1 }, 2: lags } }, false],
])("a handover has helped only if the trouble stays behind (%j)", (scene, expected) => {
  const situation = situationOf(scene);
  expect(hasHelped(situation, at(situation.followers, 0))).toBe(expected);
});

const lateLoop = { loop: ms(150) };
const allLate = (second: Partial<HealthReport>): Scene => ({
  nodes: { 1: lateLoop, 2: { ...lateLoop, ...second }, 3: lateLoop },
});

test.each<Row>([
  ["a slow disk", { nodes: { 2: slowDisk } }, "2 disk 300 2"],
  ["a distant leader", distant, "1 network 150 2"],
  ["a loaded leader", { ...distant, loadedMs: 0 }, ""],
  ["a late loop", { nodes: { 2: { ...slowDisk, loop: ms(150) } } }, "2 processor 150 1"],
  ["late loops everywhere, which delay one disk", allLate({ disk: ms(152) }), ""],
  ["late loops everywhere, and a slow disk", allLate({ disk: ms(900) }), "2 disk 900 2"],
  ["late loops everywhere, which delay one voter's links", { ...allLate({}), ...distant }, ""],
  [
    "late loops everywhere, which delay one link",
    { ...allLate({}), links: { "2-3": far(200) } },
    "",
  ],
  [
    "one loop that is a little late",
    { nodes: { 2: { loop: ms(40), disk: ms(150) } } },
    "2 disk 150 2",
  ],
  ["one slow link", { links: { "2-3": far(200) } }, "2 network 3 200 2"],
  ["a full link on which a follower keeps up", { ...outrun(), nodes: {} }, ""],
  ["full links on one of which a follower falls behind", outrun({ "1-3": far(200) }), ""],
  ["a link on which a follower falls behind", outrun(), "1 network 2 250 2"],
  ["equal regions", { links: { all: far(150) } }, ""],
  [
    "a distant voter of lower priority",
    { nodes: { 1: { priority: 1 } }, links: { 3: far(150) } },
    "",
  ],
  ["one disk that keeps stalling", disks(stalled(12, 200), stalled(0)), "1 disk 200 2"],
  ["equal disks that stall", disks(stalled(20, 200), stalled(10)), ""],
  ["equal processes that pause, and delay their links", pausing, ""],
  ["one slow period", { nodes: { 2: { disk: ms(2, 300) } } }, ""],
  ["applies that block all event loops", { nodes: blocked }, "3 state-machine 350 100"],
  ["no known event loop", { nodes: { 1: young, 2: young, 3: { ...young, ...slowDisk } } }, ""],
  ["one fast period", { nodes: { 2: { disk: ms(2, 300) } }, slow: [2] }, "2 disk 300 2"],
])("the slow members, given %s", (_, scene, expected) => {
  const { voters, loadedMs, slow } = situationOf(scene);
  const found = findSlowMembers(voters, loadedMs !== undefined, (id) => slow.includes(id));
  expect(found.map((one) => Object.values(one).join(" ")).join()).toBe(expected);
});
