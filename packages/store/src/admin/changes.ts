import { RaftError } from "@quorate/core";
import { AccessError } from "../model/access-error.ts";
import {
  type AccessChange,
  type AccessRules,
  type Admin,
  type AdminChange,
  type Permission,
  root,
  type User,
} from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import type { KeyRange } from "../model/keys.ts";
import { adminBytesMax } from "../model/limits.ts";
import { adminBytes } from "./fields.ts";

/** What `change` makes of `admin`. Throws an `AccessError`, or `too_large`. */
export function changedAdmin(admin: Admin, change: AdminChange): Admin {
  const next = withChange(admin, change);
  if (adminBytes(next) > adminBytesMax) throw new RaftError("too_large", "");
  return next;
}

function withChange(admin: Admin, change: AdminChange): Admin {
  switch (change.kind) {
    case "raise":
    case "clear": {
      const { kind, member } = change.alarm;
      const others = admin.alarms.filter((one) => one.kind !== kind || one.member !== member);
      if (change.kind === "clear") return { ...admin, alarms: others };
      const isNew = others.length === admin.alarms.length;
      return isNew ? { ...admin, alarms: [...others, { kind, member }] } : admin;
    }
    case "note":
      if (change.ifAbsent === true && admin.notes.has(change.name)) return admin;
      return { ...admin, notes: withItem(admin.notes, change.name, change.text || undefined) };
    case "fill-secret":
      if (!admin.access.isEnabled || admin.access.secret !== "") return admin;
      return { ...admin, access: { ...admin.access, secret: change.secret } };
    case "enable":
      return { ...admin, access: enabled(admin.access, change.secret) };
    default: {
      const { access } = admin;
      const part = changedRules(access, change);
      return part
        ? { ...admin, access: { ...access, ...part, revision: access.revision + 1 } }
        : admin;
    }
  }
}

function enabled(rules: AccessRules, secret: ByteString): AccessRules {
  if (rules.isEnabled) return rules;
  const user = rules.users.get(root);
  if (user === undefined) throw new AccessError("no-root-user");
  if (!user.roles.includes(root)) throw new AccessError("no-root-role");
  return { ...rules, isEnabled: true, secret };
}

/** The part of `rules` that changes; undefined if this is no change. */
function changedRules(
  rules: AccessRules,
  change: Exclude<AccessChange, { kind: "enable" }>,
): Partial<AccessRules> | undefined {
  if (change.kind === "disable") {
    return rules.isEnabled ? { isEnabled: false, secret: "" } : undefined;
  }
  if (rules.isEnabled && ousts(change)) throw new AccessError("root-needed");
  if ("user" in change) {
    const user = changedUser(rules, change);
    const isSame = user === rules.users.get(change.user);
    return isSame ? undefined : { users: withItem(rules.users, change.user, user) };
  }
  const roles = withItem(
    rules.roles,
    change.role,
    changedRole(rules.roles.get(change.role), change),
  );
  if (change.kind !== "delete-role") return { roles };
  const users = [...rules.users].map(([name, user]) => [name, without(user, change.role)] as const);
  return { roles, users: new Map(users) };
}

/** Whether `change` may leave the store without anybody who can change its rules. */
function ousts(change: AccessChange): boolean {
  if (change.kind === "revoke-role") return change.user === root && change.role === root;
  if (change.kind === "delete-role") return change.role === root;
  return change.kind === "delete-user" && change.user === root;
}

function changedUser(
  rules: AccessRules,
  change: Extract<AccessChange, { user: ByteString }>,
): User | undefined {
  const user = rules.users.get(change.user);
  const revision = rules.revision + 1;
  if (change.kind === "add-user") {
    if (user !== undefined) throw new AccessError("user-exists");
    return { passwordHash: change.passwordHash, roles: [], revision };
  }
  if (user === undefined) throw new AccessError("user-not-found");
  switch (change.kind) {
    case "delete-user":
      return undefined;
    case "set-password": {
      const passwordHash = user.passwordHash === undefined ? undefined : change.passwordHash;
      return { ...user, passwordHash, revision };
    }
    case "grant-role":
      if (change.role !== root && !rules.roles.has(change.role)) {
        throw new AccessError("role-not-found");
      }
      if (user.roles.includes(change.role)) return user;
      return { ...user, roles: [...user.roles, change.role].toSorted() };
    case "revoke-role":
      if (!user.roles.includes(change.role)) throw new AccessError("role-not-granted");
      return without(user, change.role);
  }
}

function changedRole(
  permissions: readonly Permission[] | undefined,
  change: Extract<AccessChange, { kind: "add-role" | "delete-role" | "permit" | "forbid" }>,
): readonly Permission[] | undefined {
  if (change.kind === "add-role") {
    if (permissions !== undefined) throw new AccessError("role-exists");
    return [];
  }
  if (permissions === undefined) throw new AccessError("role-not-found");
  if (change.kind === "delete-role") return undefined;
  const { key, end }: KeyRange = change.kind === "permit" ? change.permission : change.range;
  const place = permissions.findIndex((one) => one.key === key && one.end === end);
  if (change.kind === "forbid") {
    if (place < 0) throw new AccessError("permission-not-granted");
    return permissions.toSpliced(place, 1);
  }
  if (place >= 0) return permissions.with(place, change.permission);
  const after = permissions.findLastIndex((one) => one.key <= key);
  return permissions.toSpliced(after + 1, 0, change.permission);
}

function without(user: User, role: ByteString): User {
  return { ...user, roles: user.roles.filter((one) => one !== role) };
}

/** A copy of `map` in which `name` has `item`, or nothing. */
function withItem<Item>(
  map: ReadonlyMap<ByteString, Item>,
  name: ByteString,
  item: Item | undefined,
): ReadonlyMap<ByteString, Item> {
  const copy = new Map(map);
  if (item === undefined) copy.delete(name);
  else copy.set(name, item);
  return copy;
}
