import type { ByteString } from "./bytes.ts";
import type { KeyRange } from "./keys.ts";

/** The name of the user who must exist while access is controlled, and of the role that may do anything. */
export const root: ByteString = "root";

/**
 * What a permission can allow. Commands and snapshots refer to a right by its position in this
 * list.
 */
export const rights = ["read", "write", "both"] as const;
/**
 * What an alarm can be about. Commands and snapshots refer to a kind by its position in this list.
 */
export const alarmKinds = ["no-space", "corrupt"] as const;

/** What the users of a role may do with a range of keys. */
export interface Permission extends KeyRange {
  readonly may: (typeof rights)[number];
}

/** Somebody who can log in. */
export interface User {
  /**
   * The hash of the user's password, which the store does not interpret. Undefined for a user who
   * can never have a password.
   */
  readonly passwordHash: ByteString | undefined;
  /** The user's roles, in sorted order. Each of them must be defined, except for `root`. */
  readonly roles: readonly ByteString[];
  /** The revision of the rules at which the user was added, or last got a password. */
  readonly revision: number;
}

/** The users and roles of a store, which determine who may do what. */
export interface AccessRules {
  /** Whether access control is enabled. While it is not, everybody may do anything. */
  readonly isEnabled: boolean;
  /** The revision of the rules. It begins at 1, and grows with every change except `enable`. */
  readonly revision: number;
  /**
   * The secret that signs the tokens which all members accept. It is empty while access control is
   * disabled, and after an import.
   */
  readonly secret: ByteString;
  readonly users: ReadonlyMap<ByteString, User>;
  /** The permissions of each role, in the order of their first keys. */
  readonly roles: ReadonlyMap<ByteString, readonly Permission[]>;
}

/**
 * A problem that stays recorded until somebody clears it. With `no-space`, the store refuses
 * everything that may make it grow. With `corrupt`, it refuses every change that a caller makes to
 * keys, leases and the history.
 */
export interface Alarm {
  readonly kind: (typeof alarmKinds)[number];
  /** The member that the alarm is about. */
  readonly member: ByteString;
}

/**
 * What a store holds besides keys and leases. This data has no history, and changing it takes no
 * revision. The object is immutable.
 */
export interface Admin {
  readonly access: AccessRules;
  /** The alarms that are raised, oldest first. */
  readonly alarms: readonly Alarm[];
  /** Facts that the members record permanently for one another, such as their names. */
  readonly notes: ReadonlyMap<ByteString, ByteString>;
}

/** The rules of access, the alarms and the notes of a new store. */
export const blankAdmin: Admin = {
  access: { isEnabled: false, revision: 1, secret: "", users: new Map(), roles: new Map() },
  alarms: [],
  notes: new Map(),
};

/**
 * A change of the access rules. The comment on each kind names the codes with which it can be
 * refused.
 */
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

/**
 * A change of the users, roles, alarms or notes. A change that would exceed their limits fails with
 * `too_large`.
 */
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

/**
 * The user on whose behalf a call is made. The store trusts this value, so the code that passes it
 * must have authenticated the user.
 */
export interface Caller {
  /** The name of the user, or an empty string for a caller who has not logged in. */
  readonly user: ByteString;
  /**
   * The revision of the rules against which the password was checked. Once the user has a newer
   * password or is deleted, calls fail with `stale-login`.
   *
   * The value is 0 if the authentication does not depend on a password. With an empty `user`, a
   * value above 0 stands for a login that has lapsed.
   */
  readonly since: number;
}

/** Somebody who has not logged in. */
export const anonymous: Caller = { user: "", since: 0 };
