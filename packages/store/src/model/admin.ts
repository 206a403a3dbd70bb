import type { ByteString } from "./bytes.ts";
import type { KeyRange } from "./keys.ts";

/** The name of the user who must exist while access is controlled, and of the role that may do anything. */
export const root: ByteString = "root";

/** What a permission can allow. Commands and snapshots have the places in this list, and in the next. */
export const rights = ["read", "write", "both"] as const;
/** What an alarm can be about. */
export const alarmKinds = ["no-space", "corrupt"] as const;

/** What the users of a role may do with some keys. */
export interface Permission extends KeyRange {
  readonly may: (typeof rights)[number];
}

/** Somebody who can log in. */
export interface User {
  /** The store does not look into it. Undefined for a user who can never have a password. */
  readonly passwordHash: ByteString | undefined;
  /** In order. Of these, only `root` need not be defined. */
  readonly roles: readonly ByteString[];
  /** The revision of the rules at which the user was added, or last got a password. */
  readonly revision: number;
}

/** Who may do what. */
export interface AccessRules {
  /** Unless this is so, everybody may do anything. */
  readonly isEnabled: boolean;
  /** Begins at 1, and counts the changes, except for `enable`. */
  readonly revision: number;
  /** Signs tokens that all members accept; empty while access is not controlled, and after an import. */
  readonly secret: ByteString;
  readonly users: ReadonlyMap<ByteString, User>;
  /** The permissions of each role, in the order of their first keys. */
  readonly roles: ReadonlyMap<ByteString, readonly Permission[]>;
}

/**
 * Trouble that lasts until somebody clears it. With `no-space`, the store refuses all that may grow it; with
 * `corrupt`, all that a caller wants to change about keys, leases and the history.
 */
export interface Alarm {
  readonly kind: (typeof alarmKinds)[number];
  /** Whom it is about. */
  readonly member: ByteString;
}

/** What a store holds besides keys and leases. It has no history, and takes no revisions. Never changes. */
export interface Admin {
  readonly access: AccessRules;
  /** Oldest first. */
  readonly alarms: readonly Alarm[];
  /** What the members tell one another for good, such as their names. */
  readonly notes: ReadonlyMap<ByteString, ByteString>;
}

/** That of a new store. */
export const blankAdmin: Admin = {
  access: { isEnabled: false, revision: 1, secret: "", users: new Map(), roles: new Map() },
  alarms: [],
  notes: new Map(),
};

/** A change of the rules. The comments name the codes with which it can be refused. */
export type AccessChange =
  /** `no-root-user`, `no-root-role`. Does nothing if access is controlled already. */
  | { readonly kind: "enable"; readonly secret: ByteString }
  | { readonly kind: "disable" }
  /** `user-exists`. */
  | { readonly kind: "add-user"; readonly user: ByteString; readonly passwordHash?: ByteString }
  /** `root-needed`, `user-not-found`. */
  | { readonly kind: "delete-user"; readonly user: ByteString }
  /** `user-not-found`. A user without a password stays without one. */
  | { readonly kind: "set-password"; readonly user: ByteString; readonly passwordHash: ByteString }
  /** `user-not-found`, `role-not-found`. */
  | { readonly kind: "grant-role"; readonly user: ByteString; readonly role: ByteString }
  /** `root-needed`, `user-not-found`, `role-not-granted`. */
  | { readonly kind: "revoke-role"; readonly user: ByteString; readonly role: ByteString }
  /** `role-exists`. */
  | { readonly kind: "add-role"; readonly role: ByteString }
  /** `root-needed`, `role-not-found`. Its users lose it. */
  | { readonly kind: "delete-role"; readonly role: ByteString }
  /** `role-not-found`. Replaces a permission for the very same range. */
  | { readonly kind: "permit"; readonly role: ByteString; readonly permission: Permission }
  /** `role-not-found`, `permission-not-granted`: only the very same range counts. */
  | { readonly kind: "forbid"; readonly role: ByteString; readonly range: KeyRange };

/** A change of an `Admin`. One that would take it beyond its limits fails with `too_large`. */
export type AdminChange =
  | AccessChange
  | { readonly kind: "raise" | "clear"; readonly alarm: Alarm }
  /** Does nothing unless access is controlled without a secret. */
  | { readonly kind: "fill-secret"; readonly secret: ByteString }
  /** An empty text deletes the note. With `ifAbsent`, one that exists stays as it is. */
  | {
      readonly kind: "note";
      readonly name: ByteString;
      readonly text: ByteString;
      readonly ifAbsent?: boolean;
    };

/** On whose behalf a call is made. Whoever says so has made sure of it. */
export interface Caller {
  /** Empty for somebody who has not logged in. */
  readonly user: ByteString;
  /**
   * The revision of the rules against which the password was checked: once the user has a newer one, or is
   * deleted, calls fail with `stale-login`. 0 if the proof does not depend on a password. Without a user,
   * more than 0 stands for a login that has lapsed.
   */
  readonly since: number;
}

/** Somebody who has not logged in. */
export const anonymous: Caller = { user: "", since: 0 };
