import {
  type ByteString,
  type Operation,
  type Revision,
  transactionIf,
  ttlMsMax,
} from "@quorate/store";
import { type Division, type LimitKind, recordKey, wholeParts } from "./division.ts";
import type { LimitCall } from "./rate-limit.ts";

/** For how long after a renewal was sent a share may be used, in milliseconds. */
export const validMs = 6000;

/** The write that renews a share. */
export interface ShareRenewal {
  readonly put: Operation;
  /** Whether the record gets more parts, which another process must not have taken meanwhile. */
  readonly grows: boolean;
  onWritten(revision: Revision): void;
}

/**
 * The fraction of the tolerance of one kind of limit that a process may use. It has a record in the store,
 * which outlives the use of the share by the longest window. So the record still covers the calls that a
 * killed process has allowed and never reported.
 */
export class Share {
  readonly kind: LimitKind;
  /** The key of the record, which no other share ever has. */
  readonly key: ByteString;
  /**
   * The revision at which the share last grew. Another process may have used that part until then, so
   * counts from earlier revisions must not be relied on.
   */
  grownAt: Revision = 0;
  /** The longest window of any call, and the time of the last call. */
  wantedWindowMs = 0;
  wantedAtMs = 0;
  /** How the tolerance was divided at the last renewal. */
  division: Division | undefined;
  /** Whether the share has no record, because too many other processes have one. */
  isCrowdedOut = false;
  /** How many parts may be used. The record never has fewer. */
  #parts = 0;
  /** How many parts the record has at least, if it exists. */
  #recordedParts = 0;
  /** The longest window that the record outlives, or 0 until the record has been written. */
  #windowMs = 0;

  constructor(id: string, kind: LimitKind) {
    this.kind = kind;
    this.key = recordKey(id, kind);
  }

  get wasRecorded(): boolean {
    return this.#windowMs > 0;
  }

  /** How many of the calls that a window tolerates belong to this share. */
  of({ excess, windowMs }: LimitCall): number {
    if (windowMs > this.#windowMs) return 0;
    return Math.floor((excess * this.#parts) / wholeParts);
  }

  /**
   * Begins to move the share to `parts`, while its record has `recorded`. `usedParts` returns how many are
   * taken by calls that the group has not counted.
   */
  renew(parts: number, recorded: number, usedParts: () => number): ShareRenewal {
    // A share shrinks here first. Its record follows as the group counts what the larger share has allowed.
    this.#parts = Math.min(this.#parts, parts, recorded);
    const kept = parts < recorded ? Math.max(parts, Math.min(recorded, usedParts())) : parts;
    const windowMs = this.wantedWindowMs;
    this.#recordedParts = Math.min(kept, recorded);
    const onWritten = (revision: Revision): void => {
      if (parts > this.#parts) this.grownAt = revision;
      this.#parts = parts;
      this.#recordedParts = kept;
      this.#windowMs = windowMs;
    };
    return { put: this.#put(kept, windowMs), grows: kept > recorded, onWritten };
  }

  /** Returns the write that gives up the share, except for `usedParts`. */
  release(usedParts: number): Operation {
    const { key } = this;
    const kept = Math.min(this.#recordedParts, usedParts);
    if (kept === 0) return { kind: "delete", key };
    return transactionIf(
      [{ key, target: "version", is: ">", operand: 0 }],
      [this.#put(kept, this.#windowMs)],
    );
  }

  #put(parts: number, windowMs: number): Operation {
    // Doubling the time of validity allows for clocks that run at different rates.
    const ttlMs = Math.min(ttlMsMax, 2 * validMs + (parts > 0 ? windowMs : 0));
    return { kind: "put", key: this.key, value: String(parts), ttlMs };
  }
}
