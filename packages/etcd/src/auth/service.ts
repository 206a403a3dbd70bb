import { randomBytes } from "node:crypto";
import {
  type AccessChange,
  type AccessRules,
  type ByteString,
  type Caller,
  checkCaller,
  checkRoot,
  endOf,
  endOfKeys,
  type Permission,
  root,
} from "@quorate/store";
import { rangeFromWire } from "../api/bytes.ts";
import type { Call, Handlers } from "../api/call.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import type { Permission as WirePermission } from "../proto/auth_pb.ts";
import type { Auth, ResponseHeader } from "../proto/rpc_pb.ts";
import { type Callers, checkPassword } from "./callers.ts";
import { nameFromWire, nameToWire } from "./names.ts";
import { permissionFromWire, permissionToWire } from "./permissions.ts";

/** The calls about users and roles. As in etcd, they accept a JSON Web Token of older rules. */
export function authService(node: EtcdNode, callers: Callers): Handlers<typeof Auth> {
  const rules = new Rules(node, callers);
  return {
    authEnable: (_, call) =>
      rules.change(call, { kind: "enable", secret: randomBytes(32).toString("latin1") }),
    authDisable: (_, call) => rules.change(call, { kind: "disable" }),
    async authStatus(_, call) {
      const { isEnabled, revision } = await rules.read(call);
      return { header: node.header(), enabled: isEnabled, authRevision: BigInt(revision) };
    },
    async authenticate({ name, password }, call) {
      const token = await callers.logIn(name, password, call);
      return { header: node.header(), token };
    },
    ...userHandlers(node, callers, rules),
    ...roleHandlers(node, rules),
  };
}

type HandlersOf<Subject extends string> = Pick<
  Handlers<typeof Auth>,
  Extract<keyof Handlers<typeof Auth>, `${Subject}${string}`>
>;

function userHandlers(node: EtcdNode, callers: Callers, rules: Rules): HandlersOf<"user"> {
  return {
    async userAdd({ name, password, hashedPassword, options }, call) {
      if (options?.noPassword !== true) checkPassword(password);
      // Before the hash, so that strangers cannot keep bcrypt busy.
      await rules.read(call);
      if (name === "") throw etcdError("userEmpty");
      const change = { kind: "add-user", user: nameFromWire(name) } as const;
      if (options?.noPassword === true) return rules.change(call, change);
      const isHashed = password === "" && hashedPassword !== "";
      const passwordHash = isHashed ? hashIn(hashedPassword) : await callers.hashOf(password, call);
      return rules.change(call, { ...change, passwordHash });
    },
    async userChangePassword({ name, password, hashedPassword }, call) {
      checkPassword(password);
      await rules.read(call);
      const passwordHash =
        password === "" ? hashIn(hashedPassword) : await callers.hashOf(password, call);
      return rules.change(call, { kind: "set-password", user: nameFromWire(name), passwordHash });
    },
    userDelete: ({ name }, call) =>
      rules.change(call, { kind: "delete-user", user: nameFromWire(name) }),
    userGrantRole: ({ user, role }, call) =>
      rules.change(call, {
        kind: "grant-role",
        user: nameFromWire(user),
        role: nameFromWire(role),
      }),
    userRevokeRole: ({ name, role }, call) =>
      rules.change(call, {
        kind: "revoke-role",
        user: nameFromWire(name),
        role: nameFromWire(role),
      }),
    async userGet({ name }, call) {
      const asked = nameFromWire(name);
      const user = (await rules.read(call, (_, caller) => caller.user === asked)).users.get(asked);
      if (user === undefined) throw etcdError("userNotFound");
      return { header: node.header(), roles: user.roles.map(nameToWire) };
    },
    async userList(_, call) {
      const { users } = await rules.read(call);
      return { header: node.header(), users: [...users.keys()].toSorted().map(nameToWire) };
    },
  };
}

function roleHandlers(node: EtcdNode, rules: Rules): HandlersOf<"role"> {
  return {
    async roleAdd({ name }, call) {
      if (name !== "") return rules.change(call, { kind: "add-role", role: nameFromWire(name) });
      await rules.read(call);
      throw etcdError("roleEmpty");
    },
    roleDelete: ({ role }, call) =>
      rules.change(call, { kind: "delete-role", role: nameFromWire(role) }),
    async roleGrantPermission({ name, perm }, call) {
      const permission = perm && permissionIn(perm);
      if (permission !== undefined) {
        return rules.change(call, { kind: "permit", role: nameFromWire(name), permission });
      }
      await rules.read(call);
      throw etcdError(perm === undefined ? "permissionNotGiven" : "invalidAuthManagement");
    },
    async roleRevokePermission({ role: name, key, rangeEnd }, call) {
      const [role, range] = [nameFromWire(name), rangeFromWire(key, rangeEnd)];
      if (range.key !== "") return rules.change(call, { kind: "forbid", role, range });
      const { roles } = await rules.read(call);
      throw etcdError(roles.has(role) ? "permissionNotGranted" : "roleNotFound");
    },
    async roleGet({ role: name }, call) {
      const role = nameFromWire(name);
      const { roles } = await rules.read(
        call,
        ({ users }, { user }) => users.get(user)?.roles.includes(role) === true,
      );
      const own = roles.get(role);
      if (own === undefined) throw etcdError("roleNotFound");
      const permissions = role === root ? [{ key: "", end: endOfKeys, may: "both" } as const] : own;
      return { header: node.header(), perm: permissions.map(permissionToWire) };
    },
    async roleList(_, call) {
      const { roles } = await rules.read(call);
      return { header: node.header(), roles: [...roles.keys()].toSorted().map(nameToWire) };
    },
  };
}

/**
 * The rules, for those who may read or change them.
 *
 * A change with a certificate that names no user fails with `permission denied`, as calls about keys do.
 * etcd says `user name not found`.
 */
class Rules {
  readonly #node: EtcdNode;
  readonly #callers: Callers;

  constructor(node: EtcdNode, callers: Callers) {
    this.#node = node;
    this.#callers = callers;
  }

  /** The latest rules. The caller must have the role root, unless the question `isOwn`. */
  async read(
    call: Call,
    isOwn: (access: AccessRules, caller: Caller) => boolean = () => false,
  ): Promise<AccessRules> {
    const caller = await this.#callers.of(call, true);
    const { access } = await this.#node.store.readAdmin(this.#node.options(call));
    if (!isOwn(access, caller)) checkRoot(access, caller);
    else if (caller.user !== "") checkCaller(access, caller);
    return access;
  }

  async change(call: Call, change: AccessChange): Promise<{ header: ResponseHeader }> {
    const store = this.#node.store.as(await this.#callers.of(call, true));
    const { revision } = await store.administer(change, this.#node.options(call));
    return { header: this.#node.header(revision) };
  }
}

/** Undefined if it has no key, an empty range, or an unknown type. */
function permissionIn(wire: WirePermission): Permission | undefined {
  const one = permissionFromWire(wire);
  return one !== undefined && one.key !== "" && endOf(one) > one.key ? one : undefined;
}

/** The hash in `hashedPassword`. No password matches one that is empty. */
function hashIn(base64: string): ByteString {
  const hash = Buffer.from(base64, "base64");
  if (hash.toString("base64") === base64) return hash.toString("latin1");
  throw new EtcdError(Code.invalidArgument, "etcdserver: hashedPassword must be in base64");
}
