import { confStateOf } from "@quorate/core";
import { type Finding, type FormingStatus, type GroupUpdate, healthOf } from "@quorate/runtime";
import { expect, test } from "vitest";
import { historyOf, member, update } from "../../test/updates.ts";
import { findingsToActOn } from "./health.ts";
import { outlookOf } from "./outlook.ts";
import { verdictOf } from "./verdict.ts";

interface Sketch {
  readonly voters: number;
  readonly learners?: number;
  readonly down?: readonly number[];
  readonly hasLeader?: boolean;
  readonly full?: readonly number[];
  readonly stuck?: readonly number[];
  /** What each instance reports. Without it, the members are fixed. */
  readonly forming?: (id: number) => Partial<FormingStatus>;
  readonly findings?: readonly Finding[];
  readonly isOfClient?: boolean;
}

const recovery = {
  ...{ isLocal: false, dataDirLasts: false, lossWaitMs: 60_000 },
  ...{ mayFound: true, hasBackupTarget: false },
};
/** The default settings, as 0.4.0 reports them. */
const auto = () => ({ recovery, continuesAfterMs: 60_000 });
const local = () => ({ recovery: { ...recovery, isLocal: true } });
const withArbiter = (): Partial<FormingStatus> => ({
  onLoss: "continue",
  continuesAfterMs: 60_000,
  arbiter: { kind: "target", voters: [1, 2] },
  recovery: { ...recovery, hasBackupTarget: true, onLoss: "auto" },
});
const withoutArbiter = (): Partial<FormingStatus> => ({
  arbiter: { kind: "none", reason: "it has no backup target" },
  recovery: { ...recovery, onLoss: "auto" },
});

function updateOf(sketch: Sketch): GroupUpdate {
  const { voters, learners = 0, down = [], hasLeader = true, forming, findings = [] } = sketch;
  const ids = Array.from({ length: voters + learners }, (_, offset) => offset + 1);
  const confState = { ...confStateOf(ids.slice(0, voters)), learners: ids.slice(voters) };
  const instances = ids.map((id) => {
    const health = down.includes(id) ? "silent" : "healthy";
    return { id, zone: id < 3 ? "" : "east", host: `app-${id}`, health, isLeaving: false };
  });
  const phase = hasLeader ? "joined" : "stranded";
  const members = ids.map((id) =>
    member(id, 9, {
      role: id > voters ? "learner" : "voter",
      ...(down.includes(id) && { silence: { kind: "down", reason: "" } }),
      status: {
        ...{ confState, confIndex: 1, leader: hasLeader ? 1 : 0 },
        state: sketch.full?.includes(id) ? "full" : "running",
        strain: { applyStalledMs: 0, diskIsStuck: sketch.stuck?.includes(id) ?? false },
        forming: forming && { phase, onLoss: "stop", instances, ...forming(id) },
      },
    }),
  );
  return { ...update(0, ...members), findings };
}

function said(sketch: Sketch) {
  const told = updateOf(sketch);
  const verdict = verdictOf(historyOf(told));
  const viewpoint = sketch.isOfClient === true ? "client" : "member";
  const { next, total } = outlookOf(told, verdict, viewpoint);
  const health = healthOf(told, verdict, viewpoint);
  return {
    health: health.text,
    codes: findingsToActOn(told, health).map(({ code }) => code),
    next: [`${next.tone}:`, next.text, ...next.notes].join(" "),
    total: [`${total.tone}:`, total.text, ...total.notes].join(" "),
  };
}

test.for<[string, Sketch, RegExp]>([
  ["one instance", { voters: 1, forming: auto }, /^warning: There is only one instance, so/],
  ["one fixed member", { voters: 1 }, /^warning: There is only one member, so/],
  [
    "two instances, in their first minute",
    { voters: 1, learners: 1, forming: auto },
    /^warning: If the only voter is lost, .* for 60 s or longer, .* With three instances/,
  ],
  [
    "two voters",
    { voters: 2, forming: auto },
    /^warning: If either voter is lost, .* last writes may be lost\. .* gone from discovery/,
  ],
  [
    "three",
    { voters: 3, forming: auto },
    /^good: Any one instance can fail.* If 2 voters are lost at once, .* 60 s or longer[^.]*\.$/,
  ],
  [
    "five, of which three share a zone",
    { voters: 5, forming: auto },
    /^good: Any 2 instances can fail.* A majority depends on the zone "east"\.$/,
  ],
  [
    "two local processes, of which one may be at a breakpoint",
    { voters: 2, forming: local },
    /suspended as a whole, as by Ctrl-Z, but not for a member on its own thread/,
  ],
  ["five without one", { voters: 5, down: [5] }, /^good: Any one member of those that are up can/],
  [
    "three without a learner",
    { voters: 3, learners: 1, down: [4], forming: auto },
    /^good: Any one instance can fail/,
  ],
  [
    "three without one, whatever learners there are",
    { voters: 3, learners: 1, down: [3], forming: auto },
    /^warning: If one more voter is lost, .* discovery\.$/,
  ],
  [
    "no majority",
    { voters: 3, down: [2, 3], hasLeader: false, forming: auto },
    /^error: If every voter that this instance cannot reach is down, .* 60 s .* may still be working/,
  ],
  [
    "no majority, in a group that waits",
    { voters: 3, down: [2, 3], hasLeader: false, forming: () => ({ recovery }) },
    /Only if the missing voters are gone for good, .*QUORATE_ON_LOSS=continue.* a second group\.$/,
  ],
  [
    "an arbiter, which is not the setting continue",
    { voters: 2, forming: withArbiter },
    /60 s or longer, [^.]*\. The backup target is the arbiter.* node 1 or node 2 survives/,
  ],
  [
    "an arbiter that names a voter which is down",
    { voters: 3, down: [2], forming: withArbiter },
    /That is certain only if node 1 survives/,
  ],
  [
    "an arbiter that names only voters which are down",
    {
      ...{ voters: 3, down: [2, 3], hasLeader: false },
      forming: () => ({ ...withArbiter(), arbiter: { kind: "target", voters: [2, 3] } }),
    },
    /That is not certain, because the target names no voter that is up\. .*"npx --no-install quorate continue"/,
  ],
  [
    "no arbiter, while all is well",
    { voters: 3, forming: withoutArbiter },
    /^good: .* no arbiter .* because it has no backup target\. .*"npx --no-install quorate continue"/,
  ],
  [
    "no arbiter, beside a leader of 0.4.0",
    { voters: 2, forming: (id) => (id === 1 ? auto() : withoutArbiter()) },
    /until a majority is back with its data\. The group has no arbiter/,
  ],
  ["no leader", { voters: 3, hasLeader: false }, /^muted: .* until the group has a leader\.$/],
  ["a full disk", { voters: 3, full: [2] }, /^warning: If one more voter .* Node 2 does not count/],
  ["a stuck disk", { voters: 5, stuck: [2] }, /^good: Any one other member can .* Node 2 does not/],
  ["a learner's disk", { voters: 3, learners: 1, full: [4] }, /^good: Any one member can fail/],
  ["two bad disks", { voters: 3, full: [2], stuck: [3] }, /^error: Too few voters have a working/],
  [
    "a local group, whatever it is told to do",
    { voters: 2, forming: () => ({ ...local(), onLoss: "continue" }) },
    /for several seconds, but no data is lost\./,
  ],
  [
    "fixed members",
    { voters: 3, down: [2] },
    /^warning: If one more voter is lost, .* until a majority is back with its data\.$/,
  ],
  [
    "stop, or directories that last",
    { voters: 2, forming: () => ({ recovery }) },
    /until a majority is back with its data\. This group does not continue by itself\./,
  ],
  [
    "continue",
    {
      voters: 2,
      forming: () => ({ onLoss: "continue", recovery: { ...recovery, lossWaitMs: 5000 } }),
    },
    /for about 5 s, and the last writes may be lost\. .* as a second group\. With three/,
  ],
  [
    "continue on one instance",
    { voters: 2, forming: (id) => ({ recovery, onLoss: id === 2 ? "continue" : "stop" }) },
    /only if a survivor has that setting\. It is set on node 2\./,
  ],
  [
    "continue on an older version",
    { voters: 2, forming: () => ({ onLoss: "continue" }) },
    /unavailable for a while, and/,
  ],
  [
    "an older version, which may be local",
    { voters: 2, forming: () => ({}) },
    /the group is unavailable\. These instances run an older version/,
  ],
  [
    "a client",
    { voters: 3, forming: auto, isOfClient: true },
    /^good: Any one member can fail.* This application is a client/,
  ],
])("the next loss: %s", ([, sketch, expected]) => {
  expect(said(sketch).next).toMatch(expected);
});

const saved = { ageMs: 20_400, index: 8, failure: undefined };
const backedUp =
  (backup: FormingStatus["backup"], mayFound = true) =>
  () => ({ backup, recovery: { ...recovery, mayFound, hasBackupTarget: true } });

test.for<[string, Omit<Sketch, "voters">, RegExp]>([
  ["no target", { forming: auto }, /^warning: .* all data is lost, since there is no backup\./],
  ["a local group", { forming: local }, /If the data directory is lost, all data is lost/],
  ["fixed members", {}, /^muted: If all members .* a snapshot that you have saved yourself/],
  [
    "a backup of a group that is to stop",
    { forming: () => ({ backup: saved, recovery: { ...recovery, onLoss: "stop" } }) },
    /the group can restart from .* run "npx --no-install quorate continue" in a new instance\.$/,
  ],
  [
    "a backup",
    { forming: backedUp(saved) },
    /^good: .* the group restarts from the backup of 20 s ago\. Later writes would be lost\.$/,
  ],
  ["a current one", { forming: backedUp({ ...saved, index: 9 }) }, /has every write\.$/],
  [
    "one that only seems current to a survivor",
    { forming: backedUp({ ...saved, index: 9 }), down: [2, 3], hasLeader: false },
    /Later writes would be lost\.$/,
  ],
  ["failing ones", { forming: backedUp({ ...saved, failure: "full" }) }, /^warning: .* 20 s ago/],
  ["none yet", { forming: backedUp({ ...saved, ageMs: undefined }) }, /no backup yet\./],
  ["no right to found", { forming: backedUp(saved, false) }, /can restart .* QUORATE_MAY_FOUND/],
  ...[true, false].map((mayFound): [string, Omit<Sketch, "voters">, RegExp] => [
    `a local group with mayFound ${mayFound}`,
    { forming: () => ({ backup: saved, recovery: { ...recovery, isLocal: true, mayFound } }) },
    mayFound ? /the group restarts from/ : /can restart .* QUORATE_MAY_FOUND/,
  ]),
  ["a target without a report", { forming: backedUp(undefined) }, /^muted: .* whether there is/],
  ["an older version without a leader", { forming: () => ({}), hasLeader: false }, /^muted: /],
])("a total loss: %s", ([, sketch, expected]) => {
  expect(said({ voters: 3, ...sketch }).total).toMatch(expected);
});

const finding = (code: Finding["code"], severity: Finding["severity"]): Finding[] => [
  { code, severity, message: "", remedy: "Do this." },
];

test.for<[Partial<Sketch>, string, string[]]>([
  [{ findings: finding("no_spare_voter", "info") }, "The group is healthy.", []],
  [{ findings: finding("job_damaged", "error") }, "The group is healthy.", ["job_damaged"]],
  [{ learners: 1, down: [4], forming: auto }, "The group is healthy.", []],
  [
    { down: [3], forming: auto, findings: finding("no_spare_voter", "info") },
    "The group is working, but one instance is down.",
    ["no_spare_voter"],
  ],
  [{ findings: finding("memory_low", "warning") }, "The group needs attention.", ["memory_low"]],
  [
    { findings: finding("memory_low", "error") },
    "The group has a serious problem.",
    ["memory_low"],
  ],
  [{ hasLeader: false }, "The group is unavailable until it has a leader.", []],
  [{ voters: 1, learners: 1, down: [1] }, "This member does not reach the only voter.", []],
  // The leader has yet to notice.
  [{ down: [2, 3] }, "This member reaches only 1 of 3 voters, and the group needs 2.", []],
  [
    { down: [2, 3], forming: auto, isOfClient: true },
    "Node 1 reaches only 1 of 3 voters, and the group needs 2.",
    [],
  ],
])("health %#", ([sketch, health, codes]) => {
  expect(said({ voters: 3, ...sketch })).toMatchObject({ health, codes });
});

test("the card of a group that forms itself does not count a follower with a full disk", () => {
  const { forming } = verdictOf(historyOf(updateOf({ voters: 3, full: [2], forming: auto })));
  expect(forming?.loss).toMatchObject({ spareCount: 0, fatalVoters: [1, 3] });
});
