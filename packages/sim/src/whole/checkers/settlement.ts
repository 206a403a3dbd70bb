import type { ErrorCode, RaftError } from "@quorate/core";
import { Violation } from "../../checking/checker.ts";
import type { SkewedClock } from "../ports/skewed-clock.ts";

/** What can be asked of a replica. */
type Request = "write" | "read" | "change" | "transfer" | "snapshot";

/** How any request can fail: the replica cannot serve it now, or stopped. */
const general: readonly ErrorCode[] = [
  "unavailable",
  "aborted",
  "busy",
  "closed",
  "stopped",
  "removed",
  "storage_failed",
  "state_machine_failed",
  "diverged",
];

/** How a request can fail that has an effect on the group. */
const handedOver: readonly ErrorCode[] = [
  ...general,
  "disk_full",
  "leadership_lost",
  "deadline_exceeded",
];

const codes: Readonly<Record<Request, readonly ErrorCode[]>> = {
  write: [...handedOver, "too_large", "superseded", "unsupported_version"],
  read: general,
  change: [
    ...handedOver,
    "invalid_change",
    "change_pending",
    "configuration_changed",
    "catch_up_failed",
  ],
  transfer: [...handedOver, "transfer_failed", "invalid_argument"],
  snapshot: [...general, "disk_full", "snapshot_failed"],
};

/**
 * The violation if `Replica` does not say that a request of this kind may fail with this error. Replicas use
 * the other codes among themselves: users would not know what to do about them.
 */
export function refusalDefect(
  request: Request,
  { code, message }: RaftError,
): Violation | undefined {
  if (codes[request].includes(code)) return undefined;
  return new Violation("contract", `a ${request} is rejected with ${message}`);
}

/** What decides when the time of a call begins. */
export interface CallKind {
  /** Whether the call proposes a command. */
  readonly isProposal?: boolean;
}

/** When a call must have ended. */
export class Deadline {
  readonly #clock: SkewedClock;
  readonly #timeoutMs: number;
  readonly #calledAt: number;
  readonly #isProposal: boolean;

  /** `clock` is that of the process, which may take `timeoutMs` from now on. */
  constructor(clock: SkewedClock, timeoutMs: number, { isProposal = false }: CallKind = {}) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#calledAt = clock.now();
    this.#isProposal = isProposal;
  }

  /** The violation if the call ends only now, although nothing kept the process from ending it in time. */
  get defect(): Violation | undefined {
    // The time of a proposal runs from the end of the event loop iteration in which it was made.
    const fromMs = this.#isProposal ? this.#clock.resumptionOf(this.#calledAt) : this.#calledAt;
    const lateMs = this.#clock.overdueMs(fromMs + this.#timeoutMs);
    // Calls may expire late by 1/64 of their timeouts, and at least by a millisecond.
    if (lateMs <= 2 + this.#timeoutMs / 32) return undefined;
    const what =
      `a call with a timeout of ${Math.round(this.#timeoutMs)} ms ` +
      `ended ${Math.floor(lateMs)} ms late`;
    return new Violation("contract", what);
  }
}
