// What the findings of a day say about its fault.
import type { NodeId } from "@quorate/core";
import type { FindingCode } from "@quorate/runtime";
import type { Fault } from "./day.ts";
import type { Ordeal } from "./faults.ts";
import type { Course, Sighting } from "./play.ts";

/** A process warns of overload once it has had the finding for this many seconds in a row. */
export const overloadWarnedAfterSeconds = 10;

const absence = ["peer_unreachable", "peer_one_way", "peer_silent", "host_down"] as const;

/** The findings that tell an operator of each kind of fault. Any one of them will do. */
const telling: Readonly<Record<Fault["kind"], readonly FindingCode[]>> = {
  away: absence,
  "slow-disk": ["member_slow", "disk_slow", "disk_stuck"],
  "full-disk": ["disk_full"],
  "bad-sector": ["replica_failed", "task_failing", "disk_stuck"],
  cut: [...absence, "no_majority"],
  narrow: ["member_slow", "peer_silent", "peer_stalled", "overloaded"],
  overload: ["overloaded"],
};

/** These findings say that something is wrong with their `peers`. */
const aboutPeers = new Set<FindingCode>([...absence, "peer_stalled", "member_slow"]);

/** These findings say that something is wrong with the member that has them. */
const aboutItself = new Set<FindingCode>(["disk_full", "disk_stuck", "replica_failed"]);

/** The finding about a fault that has lasted longest. */
export interface Report {
  readonly code: FindingCode;
  /** For how many seconds in a row a member had it, from when it counts. */
  readonly seconds: number;
}

/** The members that a finding blames. */
export function accusedBy({ code, member, peers = [] }: Sighting): readonly NodeId[] {
  if (aboutPeers.has(code)) return peers;
  return aboutItself.has(code) ? [member] : [];
}

/** Whether the fault of the day has begun, and the finding blames no member that is free of it. */
export function isExplained(sighting: Sighting, ordeal: Ordeal | undefined): boolean {
  if (ordeal === undefined || sighting.atMs < ordeal.fromMs) return false;
  return accusedBy(sighting).every((id) => ordeal.culprits.includes(id));
}

/** A finding that calls a disk slow reports no narrow link, even if it happens to name the right member. */
function namesThePart({ code, message }: Sighting, { kind }: Fault): boolean {
  return code !== "member_slow" || message.includes("slow disk") === (kind === "slow-disk");
}

/** How `fault` was reported, if at all. A member that stops says why, and that report stands. */
export function reportOf(fault: Fault, ordeal: Ordeal, course: Course): Report | undefined {
  if (course.stops.length > 0) return { code: "replica_failed", seconds: fault.forMs / 1000 };
  const reports = course.sightings
    .filter((one) => telling[fault.kind].includes(one.code) && isExplained(one, ordeal))
    .filter((one) => namesThePart(one, fault))
    .filter(({ atMs }) => atMs <= ordeal.toMs + ordeal.catchUpMs)
    .map(({ code, seconds }) => {
      const untoldSeconds = code === "overloaded" ? overloadWarnedAfterSeconds - 1 : 0;
      return { code, seconds: seconds - untoldSeconds };
    });
  return reports.filter(({ seconds }) => seconds > 0).toSorted((a, b) => b.seconds - a.seconds)[0];
}
