import type { ErrorCode } from "@quorate/core";
import type {
  AccessErrorCode,
  Permission,
  HistoryLimits,
  KeyValue,
  LeaseId,
  RawChange,
  Revision,
} from "@quorate/store";

/** A key in the model, where all bytes are strings. */
export type Key = KeyValue & { readonly value: string };

/** What a revision changed, and all keys after it, in order. */
export interface Moment {
  readonly revision: Revision;
  readonly keys: readonly Key[];
  readonly changes: readonly RawChange[];
}

/** A lease. One that is granted again under the same id is another object. */
export interface ModelLease {
  readonly id: LeaseId;
  readonly ttlMs: number;
}

/** A lease that was never granted, and ends with its only key. */
export interface ImplicitLease {
  readonly lease: ModelLease;
  readonly number: number;
  readonly isWindow: boolean;
  /** By the group's clock, or `Infinity` while it is undated. */
  readonly endsAt: number;
}

/** Somebody who can log in. */
export interface User {
  readonly name: string;
  readonly passwordHash: string | undefined;
  readonly roles: readonly string[];
  /** That of the rules when the user was added, or last got a password. Older logins have lapsed. */
  readonly revision: number;
}

/** What the users who have it may do. */
export interface Role {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/** Who may do what. No list is in any order. */
export interface Rules {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly secret: string;
  readonly users: readonly User[];
  readonly roles: readonly Role[];
}

/** A whole store. It never changes: each command makes a new one. */
export interface State {
  readonly format: number;
  readonly revision: Revision;
  readonly compactedRevision: Revision;
  /** In order. */
  readonly keys: readonly Key[];
  /** Every revision that there ever was, compacted or not. */
  readonly moments: readonly Moment[];
  readonly leases: readonly ModelLease[];
  readonly grantCount: number;
  /** The number of the latest grant of each id. */
  readonly serials: ReadonlyMap<LeaseId, number>;
  /** Those of `leases` that are implicit, in the order of their numbers. */
  readonly implicit: readonly ImplicitLease[];
  readonly lastNumber: number;
  readonly droppedCount: number;
  /** The time that the entry at `index` has given. It holds for the rest of that entry. */
  readonly clock: { readonly index: number; readonly timeMs: number } | undefined;
  /** The revision after the latest bump, or 0. */
  readonly epoch: Revision;
  /** The index that the latest bump has named, or 0. */
  readonly bumpedIndex: number;
  readonly limits: HistoryLimits;
  readonly rules: Rules;
}

/** The store before the first command. */
export const firstState: State = {
  format: 1,
  revision: 0,
  compactedRevision: 0,
  keys: [],
  moments: [],
  leases: [],
  grantCount: 0,
  serials: new Map(),
  implicit: [],
  lastNumber: 0,
  droppedCount: 0,
  clock: undefined,
  epoch: 0,
  bumpedIndex: 0,
  limits: { countMax: 100_000, bytesMax: 16 * 1024 * 1024 },
  rules: { isEnabled: false, revision: 1, secret: "", users: [], roles: [] },
};

/** The model refuses a request, and changes no key. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly code: ErrorCode;
  /** The state afterwards, if the request has promoted a lease before it failed. */
  state: State | undefined;

  constructor(code: ErrorCode) {
    super(code);
    this.code = code;
  }
}

/** The rules refuse a request, or a change of them. */
export class AccessRefusal extends Refusal {
  readonly flaw: AccessErrorCode;

  constructor(flaw: AccessErrorCode) {
    const isUnknown = flaw === "anonymous" || flaw === "stale-login";
    super(
      isUnknown ? "unauthenticated" : flaw === "denied" ? "permission_denied" : "invalid_change",
    );
    this.flaw = flaw;
  }
}

/** What `work` returns, or the refusal that it throws. */
export function orRefusal<T>(work: () => T): T | Refusal {
  try {
    return work();
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}
