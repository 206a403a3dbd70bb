import { ttlMsMax } from "../model/limits.ts";
import { type Checkpoint, type Lease, newLease, pourCheckpoint } from "../state/view.ts";
import { leaseIdFrom, type Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

/** Writes `lease` as a snapshot of `format` has it. */
export function writeLease(writer: Writer, lease: Lease, format: number): void {
  const { key, ttlMs, serial, isUnheld, checkpoint } = lease;
  writer.lease(key).number(ttlMs).number(serial);
  if (format < 3) return;
  writer.flag(isUnheld).flag(checkpoint !== undefined);
  if (checkpoint !== undefined) pourCheckpoint(checkpoint, writer);
}

/** Reads a lease in a snapshot of `format`, in which there were `grantCount` grants. Throws `malformed`. */
export function leaseFrom(reader: Reader, format: number, grantCount?: number): Lease {
  const lease = {
    key: leaseIdFrom(reader),
    ttlMs: reader.number(ttlMsMax),
    serial: reader.number(grantCount),
  };
  if (format < 3) return newLease(lease);
  return newLease(lease, reader.flag(), reader.flag() ? checkpointFrom(reader) : undefined);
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
