import { AccessError } from "../model/access-error.ts";
import { type AccessRules, type Caller, root, type User } from "../model/admin.ts";
import type { ByteString } from "../model/bytes.ts";
import { endOf } from "../model/keys.ts";

/** Keys from `from` to before `to`. */
interface Span {
  readonly from: ByteString;
  to: ByteString;
}

/** What a user without the role `root` may do: spans in order, of which no two touch. */
export type Rights = Readonly<Record<"read" | "write", readonly Span[]>>;

const known = new WeakMap<AccessRules, Map<User, Rights>>();

/** Throws an `AccessError` if access is controlled, and `caller` is not one of its users. */
export function checkCaller(rules: AccessRules, caller: Caller): void {
  if (rules.isEnabled) userOf(rules, caller);
}

/** Throws an `AccessError` if access is controlled, and `caller` does not have the role `root`. */
export function checkRoot(rules: AccessRules, caller: Caller): void {
  if (rightsOf(rules, caller) !== undefined) throw new AccessError("denied");
}

/** The limits of `caller`; undefined if there are none. Throws as `checkCaller` does. */
export function rightsOf(rules: AccessRules, caller: Caller): Rights | undefined {
  if (!rules.isEnabled) return undefined;
  const user = userOf(rules, caller);
  if (user.roles.includes(root)) return undefined;
  const ofUsers = known.get(rules) ?? new Map<User, Rights>();
  known.set(rules, ofUsers);
  const rights = ofUsers.get(user) ?? {
    read: spansOf(rules, user, "read"),
    write: spansOf(rules, user, "write"),
  };
  ofUsers.set(user, rights);
  return rights;
}

/** The first key after `key` that `spans` lack. Throws `denied` if they lack `key` itself. */
export function reachFrom(spans: readonly Span[], key: ByteString): ByteString {
  let low = 0;
  for (let high = spans.length; low < high;) {
    const middle = (low + high) >> 1;
    if ((spans[middle]?.to ?? "") <= key) low = middle + 1;
    else high = middle;
  }
  const span = spans[low];
  if (span === undefined || span.from > key) throw new AccessError("denied");
  return span.to;
}

function userOf({ users }: AccessRules, { user: name, since }: Caller): User {
  if (name === "") throw new AccessError(since > 0 ? "stale-login" : "anonymous");
  const user = users.get(name);
  if (since > 0 && (user?.revision ?? Infinity) > since) throw new AccessError("stale-login");
  if (user === undefined) throw new AccessError("denied");
  return user;
}

function spansOf(rules: AccessRules, user: User, right: keyof Rights): Span[] {
  const permissions = user.roles
    .flatMap((role) => rules.roles.get(role) ?? [])
    .filter(({ may }) => may === right || may === "both")
    // Older versions of etcd took permissions for no keys at all.
    .filter((permission) => endOf(permission) > permission.key)
    .toSorted((one, other) => Number(one.key > other.key) - Number(one.key < other.key));
  const spans: Span[] = [];
  for (const permission of permissions) {
    const last = spans.at(-1);
    const to = endOf(permission);
    // No key is below this one, with which clients of etcd begin the range of all keys.
    const from = permission.key === "\0" ? "" : permission.key;
    if (last === undefined || last.to < from) spans.push({ from, to });
    else if (last.to < to) last.to = to;
  }
  return spans;
}
