import { setTimeout as delay } from "node:timers/promises";
import { at } from "@quorate/scripts/at";
import type { Figure } from "../figure.ts";
import type { NetworkGroup } from "./group.ts";
import { zoneLink } from "./layouts.ts";
import type { Fault } from "./rows.ts";
import { figure } from "./targets.ts";
import { type Call, callDuring, failedCountOf, timeOf, writeTimesOf } from "./traffic.ts";

/** How the sound members fared after a fault. Times count from the start of the fault. */
export interface Course {
  /** The median time of a write before the fault. */
  readonly usualMs: number;
  readonly calls: readonly Call[];
  /** When the leader was last seen before its handover began, or infinity if it has stayed. */
  readonly handoverMs: number;
  readonly termCount: number;
}

/** The name of the figure that says when calls were back to their usual time. */
export const recoveryName = "usual after";

/** Calls are back to usual once this many in a row are, which is two seconds of them. */
const usualRunLength = 60;
const lastMs = 10_000;

/** Causes a lasting fault at `leader`. A cut link leads to the first of the other members. */
export function causeFault(group: NetworkGroup, fault: Fault, leader: number): void {
  const { machines } = group;
  const causes: Record<Fault, () => void> = {
    "slow-disk": () => machines.setDisk(leader, { syncMs: 300 }),
    "very-slow-disk": () => machines.setDisk(leader, { syncMs: 3000 }),
    "far-leader": () => machines.setLinksOf(leader, { roundTripMs: 150 }),
    "lossy-leader": () => machines.setLinksOf(leader, { lossShare: 0.1, ...zoneLink }),
    "cut-link": () => machines.setLink(leader, at(group.othersThan(leader), 0), { lossShare: 1 }),
  };
  causes[fault]();
}

/** The members whose calls must recover. Both ends of a cut link are among them. */
export function soundMembersOf(
  group: NetworkGroup,
  fault: Fault,
  leader: number,
): readonly number[] {
  return fault === "cut-link" ? group.running : group.othersThan(leader);
}

/** Calls the sound members before a fault, and for `ms` after its start. */
export async function runFault(group: NetworkGroup, fault: Fault, ms: number): Promise<Course> {
  group.machines.setAllLinks(zoneLink);
  await callDuring(group, group.running, () => delay(5000));
  const leader = await group.leader();
  const sound = soundMembersOf(group, fault, leader);
  const before = await callDuring(group, sound, () => delay(5000));
  const term = await group.term();
  let handoverMs = Infinity;
  causeFault(group, fault, leader);
  const faultMs = performance.now();
  const calls = await callDuring(group, sound, async () => {
    for (let seenMs = 0; performance.now() < faultMs + ms; await delay(100)) {
      if (handoverMs !== Infinity) continue;
      const askedMs = performance.now() - faultMs;
      const raftStatus = await group.ask(leader, "raftStatus");
      if (raftStatus.term > term || raftStatus.isHandingOver === true) handoverMs = seenMs;
      seenMs = askedMs;
    }
  });
  return {
    usualMs: writeTimesOf(before).median,
    calls: calls.map((call) => ({ ...call, startMs: call.startMs - faultMs })),
    handoverMs,
    termCount: (await group.term()) - term,
  };
}

/** The figures of `course`. A call is usual if it takes at most a half and 50 ms longer than before. */
export function faultFigures({ usualMs, calls, handoverMs, termCount }: Course): readonly Figure[] {
  const usualMsMax = 1.5 * usualMs + 50;
  const since = (ms: number) => calls.filter(({ startMs }) => startMs >= ms);
  const last = writeTimesOf(since((calls.at(-1)?.startMs ?? 0) - lastMs));
  return [
    figure(recoveryName, recoveryMsOf(calls, usualMsMax) / 1000, "s", "less", 30),
    figure("handovers", termCount, "", "less"),
    figure("failed", failedCountOf(calls), "", "less"),
    figure("failed from handover", failedCountOf(since(handoverMs)), "", "less", 0),
    // If a busy machine slows the calls before the fault, even a slow leader looks usual.
    figure("before", usualMs, "ms", "less", 50),
    figure("at the end", last.median, "ms", "less"),
    figure("90 % at the end", last.percentile(90), "ms", "less", usualMsMax),
  ];
}

function recoveryMsOf(calls: readonly Call[], usualMsMax: number): number {
  let first = 0;
  for (const [index, call] of calls.entries()) {
    if (timeOf(call) > usualMsMax) first = index + 1;
    else if (index + 1 - first === usualRunLength) return at(calls, first).startMs;
  }
  return Infinity;
}
