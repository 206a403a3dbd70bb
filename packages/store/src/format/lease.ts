import { ttlMsMax } from "../model/limits.ts";
import type { ImplicitLease } from "../state/implicit-leases.ts";
import {
  type Checkpoint,
  type ReplicatedLease,
  newLease,
  emitCheckpoint,
  type View,
} from "../state/view.ts";
import { leaseIdFrom, type Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** Writes `lease` as a snapshot of `format` has it. */
export function writeLease(writer: Writer, lease: ReplicatedLease, format: number): void {
  const { key, ttlMs, serial, isUnheld, checkpoint } = lease;
  writer.lease(key).number(ttlMs).number(serial);
  if (format < 3) return;
  writer.flag(isUnheld).flag(checkpoint !== undefined);
  if (checkpoint !== undefined) emitCheckpoint(checkpoint, writer);
}

/** Reads a lease in a snapshot of `format`, in which there were `grantCount` grants. Throws `malformed`. */
export function leaseFrom(reader: Reader, format: number, grantCount?: number): ReplicatedLease {
  const lease = {
    key: leaseIdFrom(reader),
    ttlMs: reader.number(ttlMsMax),
    serial: reader.number(grantCount),
  };
  if (format < 3) return newLease(lease);
  return newLease(lease, reader.flag(), reader.flag() ? checkpointFrom(reader) : undefined);
}

/** What the head of a snapshot says about implicit leases, from format 4 on. */
export interface ImplicitHead extends Pick<View, "clock" | "droppedCount"> {
  readonly lastNumber: number;
}

/** Writes that part of the head for `view`. */
export function writeImplicitHead(writer: Writer, { implicit, droppedCount, clock }: View): void {
  writer
    .number(implicit.lastNumber)
    .number(droppedCount)
    .flag(clock !== undefined);
  if (clock !== undefined) emitCheckpoint(clock, writer);
}

/** Reads that part of the head. Throws `malformed`. */
export function implicitHeadFrom(reader: Reader): ImplicitHead {
  return {
    lastNumber: reader.number(),
    droppedCount: reader.number(),
    clock: reader.flag() ? checkpointFrom(reader) : undefined,
  };
}

/** Writes `lease` without its key, which is the one that names the lease. */
export function writeImplicitLease(writer: Writer, lease: ImplicitLease): void {
  const { number, ttlMs, isWindow, endsAt } = lease;
  writer
    .number(number)
    .number(ttlMs)
    .flag(isWindow)
    .number(endsAt === Infinity ? 0 : endsAt);
}

/** Reads an implicit lease. Throws `malformed`. */
export function implicitLeaseFrom(reader: Reader): Omit<ImplicitLease, "key"> {
  return {
    number: reader.number(),
    ttlMs: reader.number(ttlMsMax),
    isWindow: reader.flag(),
    endsAt: reader.number() || Infinity,
  };
}

/** Throws `malformed`. */
export function checkpointFrom(reader: Reader): Checkpoint {
  return {
    ageMs: reader.number(),
    wallMs: reader.number(),
    boot: reader.number(),
    uptimeMs: reader.number(),
  };
}
