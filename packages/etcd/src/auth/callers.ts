import { Logins } from "@quorate/node";
import { type AccessRules, anonymous, type ByteString, type Caller } from "@quorate/store";
import type { Call } from "../api/call.ts";
import { Code, EtcdError, etcdError } from "../api/errors.ts";
import type { EtcdNode } from "../api/node.ts";
import type { EtcdAuthOptions } from "../api/options.ts";
import { type JwtClaims, type Jwts, openJwts } from "./jwt.ts";
import { nameFromWire } from "./names.ts";
import { type AuthSettings, authSettingsOf } from "./options.ts";

type CallersDeps = Pick<EtcdNode, "store" | "options">;

/** Has a token while control is off here. If the store then finds it on, the token is invalid. */
const lapsed: Caller = { user: "", since: 1 };

/** bcrypt ignores further bytes. */
const passwordBytesMax = 72;

/** Logs users in, and finds out who makes a call. */
export class Callers {
  readonly #node: CallersDeps;
  readonly #settings: AuthSettings;
  readonly #jwts: Jwts | undefined;
  readonly #logins: Logins;

  constructor(node: CallersDeps, settings: AuthSettings, jwts: Jwts | undefined) {
    this.#node = node;
    this.#settings = settings;
    this.#jwts = jwts;
    this.#logins = new Logins(node.store);
  }

  /**
   * Who makes `call`. Fails for a token that is not valid, and for a JSON Web Token from before the latest
   * change of the rules, unless that `mayBeOld`.
   */
  of(call: Call, mayBeOld = false): Caller | Promise<Caller> {
    const { token, commonName } = call;
    if (token === undefined) return certified(commonName);
    const bare = token.startsWith("Bearer ") ? token.slice(7) : token;
    if (this.#jwts === undefined) return this.#bearerOf(bare, call);
    return then(this.#jwts.claimsOf(bare), (claims) =>
      then(this.#logins.rulesFor(claims?.revision ?? 0, this.#node.options(call)), (access) =>
        access.isEnabled ? claimed(access, claims, mayBeOld) : lapsed,
      ),
    );
  }

  /** The user of a simple token. Before it refuses one, this member catches up: control may be off. */
  #bearerOf(token: string, call: Call): Caller | Promise<Caller> {
    const options = this.#node.options(call);
    const find = (): ReturnType<Logins["withToken"]> => this.#logins.withToken(token, options);
    const known = (found: Caller): Caller => (found === anonymous ? lapsed : found);
    return then(find(), (found) => {
      if (found !== undefined) return known(found);
      return this.#node.store.readAdmin(options).then(find).then(valid).then(known);
    });
  }

  /** A token for the user, if the password is right. */
  async logIn(name: string, password: string, call: Call): Promise<string> {
    const { store } = this.#node;
    const options = this.#node.options(call);
    const user = nameFromWire(name);
    const { access } = await store.readAdmin(options);
    if (!access.isEnabled) throw etcdError("authNotEnabled");
    if (access.users.has(user) && access.users.get(user)?.passwordHash === undefined) {
      const text = "auth: authentication failed, password was given for no password user";
      throw new EtcdError(Code.unknown, text);
    }
    const caller = await this.#logins.withPassword(access, user, password, options);
    if (caller === undefined) throw etcdError("authFailed");
    // The check takes a while. A token of rules that have been changed meanwhile might be refused at once.
    const latest = await this.#logins.rulesToSign(options);
    if (!latest.isEnabled) throw etcdError("authNotEnabled");
    if (latest.users.get(user)?.revision !== caller.since) {
      throw etcdError("authFailed");
    }
    return (
      this.#jwts?.sign(name, latest.revision) ??
      this.#logins.tokenFor(latest, user, this.#settings.tokenTtlMs)
    );
  }

  /** The hash to store for a new password that has been checked. */
  hashOf(password: string, call: Call): Promise<ByteString> {
    return this.#logins.hashOf(password, this.#settings.bcryptCost, this.#node.options(call));
  }
}

/** Throws if bcrypt would ignore a part of a new password. */
export function checkPassword(password: string): void {
  if (Buffer.byteLength(password) <= passwordBytesMax) return;
  throw new EtcdError(Code.unknown, "bcrypt: password length exceeds 72 bytes");
}

/** Rejects with `invalid_options`. */
export async function openCallers(node: CallersDeps, options?: EtcdAuthOptions): Promise<Callers> {
  const settings = authSettingsOf(options);
  return new Callers(node, settings, settings.jwt && (await openJwts(settings.jwt)));
}

function certified(commonName: string | undefined): Caller {
  return commonName === undefined ? anonymous : { user: nameFromWire(commonName), since: 0 };
}

function valid<Value>(found: Value | undefined): Value {
  if (found === undefined) throw etcdError("invalidAuthToken");
  return found;
}

function claimed(access: AccessRules, claims: JwtClaims | undefined, mayBeOld: boolean): Caller {
  const { username, revision } = valid(claims);
  if (revision < 1) return anonymous;
  if (revision < access.revision && !mayBeOld) throw etcdError("authOldRevision");
  const user = nameFromWire(username);
  const since = access.users.get(user)?.revision ?? 0;
  return valid(since <= revision ? { user, since } : undefined);
}

/** Most calls need not wait for anything. */
function then<Value, Next>(
  value: Value | Promise<Value>,
  next: (value: Value) => Next | Promise<Next>,
): Next | Promise<Next> {
  return value instanceof Promise ? value.then(next) : next(value);
}
