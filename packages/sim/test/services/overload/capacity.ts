// What links, disks and state machines allow. These figures come from the plan, never from the replicas.
import { callTimeoutMs } from "../../../src/whole/state-machines/plan.ts";
import type { LoadEpisode, OverloadPlan, Speeds } from "./plan.ts";

/** A generous size of the headers of a command, in a frame or in the log. */
const headerBytes = 64;

/** The capacity that is assumed without a bottleneck, in commands a second. */
const capacityMax = 200;

/** Work that the bottleneck can do in this time must complete: well within three quarters of the timeout. */
const servedMs = 0.55 * callTimeoutMs;

/** How many commands a second the bottleneck serves, if it pays its fixed cost once a second. */
export function servedRateOf(plan: OverloadPlan): number {
  const bytes = plan.commandBytes + headerBytes;
  return Math.min(
    rateOf(plan.linkBytesPerSecond) / bytes,
    (rateOf(plan.diskBytesPerSecond) / bytes) * (1 - plan.syncMs / 1000),
    (1000 - plan.applyCallMs) / plan.applyCommandMs,
  );
}

/** The rate by which loads are sized. Unlike `servedRateOf`, it is finite without a bottleneck. */
export function capacityOf(plan: OverloadPlan): number {
  return Math.min(capacityMax, servedRateOf(plan));
}

/** The bottleneck of a plan that has only one, as a status names it. */
export function bottleneckOf(speeds: Speeds): string {
  if (speeds.linkBytesPerSecond > 0) return "network";
  return speeds.diskBytesPerSecond > 0 ? "disk" : "state-machine";
}

/** The capacity with small batches, for which the log fills each file before it appends to it. */
export function calmCapacityOf(plan: OverloadPlan): number {
  return capacityOf({ ...plan, diskBytesPerSecond: plan.diskBytesPerSecond / 2 });
}

/** The base latency: how long a small write at a follower takes if it just misses a sync and a call of `apply`. */
export function baseLatencyMsOf(speeds: Speeds): number {
  return 2 * (speeds.roundTripMs + speeds.syncMs + speeds.applyCallMs + speeds.applyCommandMs);
}

/** How many commands a burst has, or how many callers wait for their answers. */
export function callCountOf(plan: OverloadPlan, { factor }: LoadEpisode): number {
  return Math.max(1, Math.floor(factor * calmCapacityOf(plan) * spareSecondsOf(plan)));
}

/** The size of a large command. One that is forwarded crosses two links, one after the other. */
export function largeBytesOf(plan: OverloadPlan, { factor, at }: LoadEpisode): number {
  const bytesPerSecond = Math.min(
    rateOf(plan.linkBytesPerSecond) / (at === "leader" ? 1 : 2),
    rateOf(plan.diskBytesPerSecond) / 2,
  );
  return Math.floor(factor * Math.min(4e6, bytesPerSecond * spareSecondsOf(plan)));
}

/** A rate of a plan as a number to calculate with. */
export function rateOf(bytesPerSecond: number): number {
  return bytesPerSecond === 0 ? Infinity : bytesPerSecond;
}

function spareSecondsOf(speeds: Speeds): number {
  return (servedMs - baseLatencyMsOf(speeds)) / 1000;
}
