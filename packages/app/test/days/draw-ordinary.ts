import { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Load, Phase } from "./day.ts";
import { drawDay, drawPlace, drawTimeout, waitMsOf } from "./draw.ts";

/** The day of `seed`, with reads and perhaps with disks that stall. */
export function drawOrdinaryDay(seed: number): Day {
  const draw = new Draw(seed, 3000);
  const day = withReadsAndStalls(drawDay(seed), draw);
  if (day.stalls === undefined || day.memberCount === 1) return day;
  // Chance needs some minutes to make one of equal disks look worse than the others.
  const calls = { count: 900, bytes: 16, timeoutMs: 30_000, at: drawPlace(draw) };
  const long: Phase = { idleMs: 0, loads: [{ kind: "steady", perSecond: 5, ...calls }] };
  return { ...day, phases: [...day.phases, long] };
}

/** Adds linearizable reads to the phases of `day`, and sometimes lets all of its disks stall at random. */
export function withReadsAndStalls(day: Day, draw: Draw): Day {
  const phases = day.phases.map((phase, offset) =>
    offset === 0 || draw.chance(500) ? withReads(day, phase, draw) : phase,
  );
  if (!draw.chance(150)) return { ...day, phases };
  const stalls = { everyMs: draw.pick([10_000, 20_000]), forMs: draw.pick([300, 1000, 1000]) };
  return { ...day, stalls, phases };
}

function withReads(day: Day, phase: Phase, draw: Draw): Phase {
  const tightMs = Math.ceil(draw.pick([4, 6, 10]) * waitMsOf(day)) + 10;
  const timeoutMs = draw.chance(300) ? tightMs : drawTimeout(day, draw);
  const reads = { isRead: true, bytes: 0, timeoutMs, at: drawPlace(draw) };
  const perSecond = draw.pick([5, 20, 100]);
  const steady: Load = { kind: "steady", perSecond, count: Math.min(100, 5 * perSecond), ...reads };
  // An incident would exempt a part of a burst, and so hide how long the burst takes.
  const isBurst = phase.incident === undefined && draw.chance(200);
  const burst: Load = { kind: "burst", count: 200, afterMs: draw.between(0, 2000), ...reads };
  return { ...phase, loads: [...phase.loads, isBurst ? burst : steady] };
}
