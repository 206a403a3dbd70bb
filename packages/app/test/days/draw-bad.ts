// A fault lasts for 25 or 35 s. Meanwhile three members get a few small writes and reads, and one of them
// also gets large writes. The faults are:
//
// - A member is closed or killed, and must catch up when it returns.
// - The syncs of one member take up to 2.4 s, and its disk may write as little as 2 MB/s.
// - One member has no free disk space but what it frees itself.
// - A member returns after 10 s, and needs a sector of its own log or of the leader's that cannot be read. A
//   member that stops for this is started again after 3 s, and its calls fail until then.
// - One link of a member is cut or carries at most 5 Mbit/s, or all its links do.
// - One member gets up to three times what the links or the state machine can take, with short or long
//   timeouts.
import { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Defect, Fault, Load, Phase, Role } from "./day.ts";
import { withReadsAndStalls } from "./draw-ordinary.ts";
import {
  costMsOf,
  drawBurst,
  drawPhases,
  drawSetting,
  drawTimeout,
  type Setting,
  waitMsOf,
} from "./draw.ts";

const kinds: readonly Fault["kind"][] = [
  "away",
  "slow-disk",
  "full-disk",
  "bad-sector",
  "cut",
  "narrow",
  "overload",
];

/** The group is well for this long before its fault begins, and the loads go on for longer after its end. */
const [beforeMs, afterMs] = [3000, 10_000];

const bulkBytes = 100_000;

/** The start of an ordinary day, then a phase with a fault, and then a burst that the fault must not harm. */
export function drawBadDay(seed: number): Day {
  const draw = new Draw(seed, 4000);
  const kind = draw.pick(kinds);
  const setting = drawBadSetting(drawSetting(seed, draw), kind, draw);
  const day = withReadsAndStalls({ ...setting, phases: drawPhases(setting, draw) }, draw);
  const burst = { idleMs: draw.pick([0, 2000]), loads: [drawBurst(day, draw)] };
  return { ...day, phases: [...day.phases, drawBadPhase(day, kind, draw), burst] };
}

/** Changes `drawn` so that the fault can happen, and gives some groups a witness. */
function drawBadSetting(drawn: Setting, kind: Fault["kind"], draw: Draw): Setting {
  const { service } = drawn;
  const mayBeAlone = service !== "store" && ["slow-disk", "full-disk", "overload"].includes(kind);
  const memberCount = drawn.memberCount === 1 && !mayBeAlone ? 3 : drawn.memberCount;
  const mayHaveWitness =
    memberCount === 3 &&
    drawn.priorities === undefined &&
    ["replica", "sessions"].includes(service);
  const setting = {
    ...drawn,
    memberCount,
    ...(service === "hosts" && { shardCount: 3 }),
    ...(service === "replica" && draw.chance(300) && { isDurable: true }),
    ...(mayHaveWitness && draw.chance(300) && { hasWitness: true }),
  };
  if (kind !== "overload") return setting;
  // A day is soon played only if its group has little capacity.
  const isLinkNarrowest = service === "store" || (memberCount > 1 && draw.chance(300));
  if (isLinkNarrowest) return { ...setting, linkMbitPerSecond: 10 };
  return { ...setting, commandMs: draw.pick([10, 20]), blocks: false };
}

function drawBadPhase(day: Day, kind: Fault["kind"], draw: Draw): Phase {
  const roles = (["leader", "follower", "third"] as const).slice(0, day.memberCount);
  const at = draw.pick(["leader", ...roles] as const);
  // A member is called slow only after about 15 s.
  const forMs = kind === "slow-disk" || kind === "narrow" ? 35_000 : 25_000;
  const others = roles.filter((role) => role !== at);
  const fault = { ...drawDefect(day, kind, at, others, draw), at, afterMs: beforeMs, forMs };
  const callable = day.hasWitness === true ? roles.slice(0, 2) : roles;
  const timeoutMs = drawTimeout(day, draw);
  const absentMs = "absentMs" in fault ? fault.absentMs : 0;
  const count = (2 * (beforeMs + absentMs + forMs + afterMs)) / 1000;
  const light = { kind: "steady", perSecond: 2, count, bytes: 16, timeoutMs } as const;
  const loads = callable.flatMap((role): Load[] => [
    { ...light, at: role },
    { ...light, at: role, isRead: true },
  ]);
  const place = draw.pick(callable.filter((role) => role !== absentOf(fault)));
  const heavy = kind === "overload" ? drawExcess(day, fault, draw) : drawBulk(day, fault, draw);
  return { idleMs: draw.pick([0, 2000]), loads: [...loads, { ...heavy, at: place }], fault };
}

function drawDefect(
  day: Day,
  kind: Fault["kind"],
  at: Role,
  others: readonly Role[],
  draw: Draw,
): Defect {
  switch (kind) {
    case "away":
      return { kind, by: draw.pick(["close", "kill"] as const) };
    case "slow-disk": {
      const syncMs = 3 * day.syncMs + draw.pick([50, 200, 600, 1500]);
      return { kind, syncMs, diskMBPerSecond: draw.pick([2, 10, day.diskMBPerSecond]) };
    }
    case "bad-sector":
      return { kind, absent: at === "leader" ? draw.pick(others) : at, absentMs: 10_000 };
    case "cut":
      return { kind, peer: draw.pick(["all", ...others] as const) };
    case "narrow": {
      const peer = draw.pick(["all", ...others] as const);
      return { kind, peer, linkMbitPerSecond: draw.pick([0.5, 2, 5]) };
    }
    case "full-disk":
    case "overload":
      return { kind };
  }
}

function absentOf(fault: Fault): Role | undefined {
  if (fault.kind === "away") return fault.at;
  return fault.kind === "bad-sector" ? fault.absent : undefined;
}

/**
 * Large commands that fit the group when it is well. Most such loads outgrow the end of the log that a member
 * keeps in memory, and a few make a store take a snapshot.
 */
function drawBulk(day: Day, fault: Fault, draw: Draw): Load {
  const seconds = (beforeMs + ("absentMs" in fault ? fault.absentMs : fault.forMs)) / 1000;
  const snapshots = day.service === "store" && draw.chance(150);
  const wanted = (snapshots ? 80e6 : draw.pick([2e6, 8e6, 8e6, 15e6])) / bulkBytes / seconds;
  const perSecond = Math.ceil(Math.min(wanted, 250 / costMsOf(day, bulkBytes)));
  const calls = { count: perSecond * seconds, bytes: bulkBytes, timeoutMs: drawTimeout(day, draw) };
  return { kind: "steady", perSecond, ...calls, at: "leader", shard: 0 };
}

/** More commands than the links or the state machine can take, for as long as the fault lasts. */
function drawExcess(day: Day, fault: Fault, draw: Draw): Load {
  const bytes = day.service === "store" || day.commandMs < 10 ? 20_000 : 200;
  const perSecond = Math.ceil((draw.pick([1.5, 2, 3]) * 1000) / costMsOf(day, bytes));
  const shortMs = Math.ceil(4 * (waitMsOf(day) + costMsOf(day, bytes)));
  const timeoutMs = draw.pick([shortMs, shortMs + 500, drawTimeout(day, draw)]);
  const calls = { count: (perSecond * fault.forMs) / 1000, bytes, timeoutMs, afterMs: beforeMs };
  return { kind: "steady", perSecond, ...calls, at: "leader", shard: 0 };
}
