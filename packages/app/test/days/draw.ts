import { Draw } from "../../../sim/src/engine/draw.ts";
import {
  type Day,
  type Equipment,
  type Incident,
  type Load,
  type Phase,
  idleWriteMsOf,
} from "./day.ts";

/** The group of a day, and its equipment. */
export type Setting = Omit<Day, "phases">;

/**
 * The day of `seed`, which has only writes. Its loads are meant to fit, but only the releases can say whether
 * they do. Lists keep such seeds, so whatever is new must be drawn elsewhere.
 */
export function drawDay(seed: number): Day {
  const draw = new Draw(seed, 0);
  const setting = drawSetting(seed, draw);
  const phases = Array.from({ length: draw.between(1, 3) }, () => drawPhases(setting, draw)).flat();
  const isDurable = setting.service === "replica" && draw.chance(300);
  const hasPlace = setting.service === "hosts" || setting.priorities !== undefined;
  if (hasPlace && draw.chance(600)) phases.push(...drawDisplacement(setting, draw));
  return { ...setting, ...(isDurable && { isDurable }), phases };
}

/** Draws a group whose members are all alike. */
export function drawSetting(seed: number, draw: Draw): Setting {
  const service = draw.chance(50)
    ? "hosts"
    : draw.pick(["replica", "replica", "replica", "sessions", "store"] as const);
  const memberCount = service === "hosts" ? 3 : draw.pick([1, 1, 3, 3, 3, 3, 5]);
  const hasPriorities = service !== "hosts" && memberCount > 1 && draw.chance(200);
  return {
    seed,
    service,
    memberCount,
    ...drawEquipment(draw),
    ...(service !== "hosts" && draw.chance(30) && { callMs: 1500, blocks: false }),
    ...(service === "hosts" && { shardCount: draw.pick([3, 6, 9]) }),
    ...(hasPriorities && { priorities: draw.pick([[10], [10], [30, 20, 10]]) }),
  };
}

function drawEquipment(draw: Draw): Equipment {
  const hardware = {
    roundTripMs: draw.pick([0, 0.2, 1, 2, 10, 30, 80, 150]),
    linkMbitPerSecond: draw.pick([20, 100, 100, 1000, 1000, 10_000]),
    syncMs: draw.pick([0, 0.5, 2, 2, 5, 10, 30, 100, 300]),
    diskMBPerSecond: draw.pick([50, 125, 500, 2000]),
    ...(draw.chance(250) && { slowMs: draw.pick([300, 1000, 2000, 4500]) }),
  };
  if (draw.chance(200)) {
    const cost = { callMs: draw.pick([0, 1, 5, 20]), commandMs: draw.pick([0.01, 0.1, 1]) };
    return { ...hardware, ...cost, blocks: true };
  }
  return {
    ...hardware,
    callMs: draw.pick([0, 0, 1, 5, 20, 40, 100, 250]),
    commandMs: draw.pick([0, 0, 0, 0.05, 0.5, 2, 5]),
    ...(draw.chance(120) && { quotaMs: draw.pick([25, 50, 75]) }),
  };
}

/** One phase, or a few that belong together. */
export function drawPhases(setting: Setting, draw: Draw): Phase[] {
  const idleMs = draw.pick([0, 0, 0, 300, 2000, 2000, 10_000, 20_000]);
  const phaseOf = (...loads: Load[]): Phase => ({ idleMs, loads });
  const steady = (): Load => drawSteady(setting, draw);
  const burst = (): Load => drawBurst(setting, draw);
  if (setting.slowMs !== undefined && setting.service !== "store" && draw.chance(400)) {
    const slow = drawSlow(draw);
    return draw.chance(500)
      ? [{ idleMs: 0, loads: [slow] }, phaseOf(burst())]
      : [phaseOf({ ...steady(), timeoutMs: 30_000 }, { ...slow, afterMs: 1000 })];
  }
  const kinds: (() => Phase[])[] = [
    () => [phaseOf(steady())],
    () => [phaseOf(steady(), steady())],
    () => [phaseOf(steady(), drawHasty(setting, draw))],
    () => [phaseOf(drawLoop(setting, draw))],
    () => [phaseOf(burst())],
    () => [phaseOf(burst())],
    () => [phaseOf(burst())],
    () => [phaseOf(steady(), { ...burst(), afterMs: draw.between(0, 2000) })],
    () => [{ ...phaseOf(steady()), incident: drawIncident(setting, draw) }],
    () => drawReplay(setting, draw),
  ];
  return draw.pick(kinds)();
}

/** What one more command of `bytes` costs at the bottleneck of the group. */
export function costMsOf(setting: Setting, bytes: number): number {
  const framedBytes = bytes + 100;
  return Math.max(
    setting.service === "store" ? 0 : setting.commandMs,
    setting.memberCount === 1 ? 0 : framedBytes / (125 * setting.linkMbitPerSecond),
    // A log that grows also writes its next file and its reserve.
    (3 * framedBytes) / (1000 * setting.diskMBPerSecond),
  );
}

/** How long a single small write can take at a follower of the idle group. */
export function waitMsOf(setting: Setting): number {
  const forwardingMs = setting.memberCount === 1 ? 0 : setting.roundTripMs;
  return idleWriteMsOf(setting) + forwardingMs + 100 - (setting.quotaMs ?? 100);
}

/** Draws where the calls of a load are made. */
export function drawPlace(draw: Draw): Load["at"] {
  return draw.pick(["leader", "leader", "follower", "follower", "all"]);
}

/** The default timeout or a long one, unless the group is so slow that it needs the long one. */
export function drawTimeout(setting: Setting, draw: Draw): number {
  return idleWriteMsOf(setting) > 1000 ? 30_000 : draw.pick([5000, 5000, 5000, 30_000]);
}

/** A phase has at most two of these, so each takes up to 0.4 of the capacity. */
function drawSteady(setting: Setting, draw: Draw): Load {
  const bytes = draw.pick([16, 16, 200, 200, 2000, 20_000]);
  const fitting = (draw.pick([0.1, 0.25, 0.4]) * 1000) / costMsOf(setting, bytes);
  const perSecond = Math.ceil(Math.min(fitting, draw.pick([5, 20, 50, 100, 300, 2000])));
  const count = Math.min(perSecond * draw.pick([2, 5, 15]), 300, 4_000_000 / bytes);
  const tightMs = Math.ceil(draw.pick([3, 3, 4, 6]) * waitMsOf(setting)) + 10;
  const timeoutMs = draw.chance(500) ? tightMs : drawTimeout(setting, draw);
  return { kind: "steady", perSecond, count, bytes, timeoutMs, at: drawPlace(draw) };
}

/** A few callers whose timeouts are too short, for longer than a warning takes. */
function drawHasty(setting: Setting, draw: Draw): Load {
  const perSecond = draw.pick([2, 10]);
  const timeoutMs = Math.ceil(draw.pick([0.1, 0.5, 1, 1.5]) * idleWriteMsOf(setting)) + 1;
  const calls = { count: 15 * perSecond, bytes: 16, timeoutMs, at: drawPlace(draw) };
  return { kind: "steady", perSecond, ...calls, isHasty: true };
}

function drawLoop(setting: Setting, draw: Draw): Load {
  const bytes = draw.pick([16, 200, 2000, 20_000]);
  const timeoutMs = drawTimeout(setting, draw);
  const fitting = Math.ceil(timeoutMs / 4 / costMsOf(setting, bytes));
  const callerCount = Math.min(fitting, draw.pick([1, 4, 16, 64, 256]));
  const turnCount = Math.max(
    3,
    Math.min(40, Math.ceil(10_000 / (idleWriteMsOf(setting) + 1)), Math.floor(300 / callerCount)),
  );
  const count = callerCount * turnCount;
  return { kind: "loop", callerCount, count, bytes, timeoutMs, at: drawPlace(draw) };
}

/** A burst of up to 12 MB, whose work takes up to a quarter of its timeout. */
export function drawBurst(setting: Setting, draw: Draw): Load {
  const bytes = draw.pick([16, 16, 200, 2000, 20_000, 100_000, 100_000, 1_000_000]);
  const timeoutMs = drawTimeout(setting, draw);
  // A state machine that blocks for longer than this counts as faulty.
  const blockingCount = setting.blocks === true ? 300 / setting.commandMs : Infinity;
  const fitting = Math.min(timeoutMs / 5 / costMsOf(setting, bytes), blockingCount);
  const wanted = draw.pick([10, 100, 100, 100, 300, 1000, 2000]);
  const count = Math.ceil(Math.min(wanted, fitting, draw.pick([2e6, 5e6, 12e6]) / bytes));
  const neededMs = count * costMsOf(setting, bytes) + 3 * waitMsOf(setting);
  const tightMs = Math.ceil(draw.pick([4, 6, 10]) * neededMs) + 10;
  const chosenMs = draw.chance(400) ? Math.min(tightMs, timeoutMs) : timeoutMs;
  return { kind: "burst", count, bytes, timeoutMs: chosenMs, at: drawPlace(draw) };
}

function drawSlow(draw: Draw): Load {
  const calls = { count: draw.between(1, 3), bytes: 16, timeoutMs: 60_000, at: drawPlace(draw) };
  return { kind: "loop", callerCount: 1, ...calls, isSlow: true };
}

function drawIncident({ memberCount }: Setting, draw: Draw): Incident {
  const restarts = ["close", "kill"] as const;
  return {
    kind: draw.pick(memberCount === 1 ? restarts : [...restarts, "silence", "cut"]),
    at: draw.pick(["leader", "follower"]),
    afterMs: draw.between(0, 2000),
    forMs: draw.pick([200, 1000, 2000, 4000]),
  };
}

/** An incident that is long enough to take leadership from its place, to which it then has to return. */
function drawDisplacement(setting: Setting, draw: Draw): Phase[] {
  const incident = { ...drawIncident(setting, draw), at: "leader", forMs: 4000 } as const;
  const restarts = incident.kind === "close" || incident.kind === "kill";
  const last = { idleMs: 0, loads: [{ ...light, perSecond: 20, count: 300 }], incident };
  return restarts ? [{ idleMs: 0, loads: [drawFilling(setting, draw)] }, last] : [last];
}

const small = { bytes: 16, timeoutMs: 30_000 };
const light = { kind: "steady", perSecond: 5, count: 75, at: "all", ...small } as const;

/** Fills the log with commands that take up to 25 s to apply. */
function drawFilling({ commandMs }: Setting, draw: Draw): Load {
  const count = commandMs >= 2 ? draw.pick([1000, 5000]) : 500;
  return { kind: "loop", callerCount: 100, count, at: "leader", ...small };
}

/** A long log, a restart that replays it, and perhaps a light load meanwhile. */
function drawReplay(setting: Setting, draw: Draw): Phase[] {
  const filling = drawFilling(setting, draw);
  const incident = { ...drawIncident(setting, draw), kind: draw.pick(["close", "kill"] as const) };
  return [
    { idleMs: 0, loads: [filling] },
    { idleMs: draw.pick([0, 10_000]), loads: draw.chance(500) ? [light] : [], incident },
  ];
}
