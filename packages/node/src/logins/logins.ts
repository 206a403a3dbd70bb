import { randomBytes } from "node:crypto";
import {
  type AccessRules,
  anonymous,
  type ByteString,
  type Caller,
  type StoreMember,
} from "@quorate/store";
import { hashToCheck, Passwords } from "./passwords.ts";
import { LoginTokens, signLoginToken } from "./tokens.ts";

/** How long a call may wait, in milliseconds. */
interface Wait {
  readonly timeoutMs: number;
}

/**
 * Authenticates the users of a store, for a server in front of that store. Tokens are signed with
 * the secret of the access rules, so all members accept them, and a login writes nothing to the
 * log. Calls that have to wait reject with a `RaftError` if they fail.
 */
export class Logins {
  readonly #store: Pick<StoreMember, "admin" | "readAdmin" | "administer">;
  readonly #passwords = new Passwords();
  readonly #tokens = new LoginTokens();

  constructor(store: Pick<StoreMember, "admin" | "readAdmin" | "administer">) {
    this.#store = store;
  }

  /**
   * Computes the bcrypt hash of `password`, with a `cost` of 4 to 31. Only the first 72 bytes of
   * the password count.
   */
  hashOf(password: string, cost: number, { timeoutMs }: Wait): Promise<ByteString> {
    return this.#passwords.hashOf(password, cost, timeoutMs);
  }

  /**
   * Resolves with the caller if `password` is the password of `user` in the rules `access`, and
   * with undefined otherwise.
   */
  async withPassword(
    access: AccessRules,
    user: ByteString,
    password: string,
    { timeoutMs }: Wait,
  ): Promise<Caller | undefined> {
    const isRight = await this.#passwords.matches(password, hashToCheck(access, user), timeoutMs);
    const since = access.users.get(user)?.revision;
    return isRight && since !== undefined ? { user, since } : undefined;
  }

  /**
   * Resolves with this member's access rules, after making sure that they have a secret for signing
   * if access control is enabled. An imported store has no secret at first, because any secret that
   * was derived from a backup would be known to whoever has the backup.
   */
  async rulesToSign(wait: Wait): Promise<AccessRules> {
    const { access } = this.#store.admin;
    if (!access.isEnabled || access.secret !== "") return access;
    const secret = randomBytes(32).toString("latin1");
    await this.#store.administer({ kind: "fill-secret", secret }, wait);
    return (await this.#store.readAdmin(wait)).access;
  }

  /**
   * Creates a token for `user`, whose password was checked against the rules `access`. A member
   * accepts the token for `ttlMs` from now, or from its last use at that member. No member accepts
   * it once the user has a new password or is deleted.
   */
  tokenFor(access: AccessRules, user: ByteString, ttlMs: number): string {
    const claims = { user, revision: access.revision, atMs: Date.now(), ttlMs };
    return signLoginToken(claims, keyOf(access, user));
  }

  /**
   * Returns the caller whom `token` identifies, or undefined if the token is not valid. While
   * access control is disabled, every caller is anonymous.
   */
  withToken(token: string, wait: Wait): Caller | undefined | Promise<Caller | undefined> {
    const claims = this.#tokens.claimsOf(token);
    const find = (access: AccessRules): Caller | undefined => {
      if (!access.isEnabled) return anonymous;
      if (claims === undefined || access.secret === "") return undefined;
      const since = access.users.get(claims.user)?.revision ?? Infinity;
      const isValid =
        since <= claims.revision &&
        this.#tokens.use(token, claims, keyOf(access, claims.user), Date.now());
      // The same for all of a user's tokens: a write that is repeated after another login is the same write.
      return isValid ? { user: claims.user, since } : undefined;
    };
    const rules = this.rulesFor(claims?.revision ?? 0, wait);
    return rules instanceof Promise ? rules.then(find) : find(rules);
  }

  /**
   * Returns the rules against which to check a login that was made at `revision` of the rules. If
   * this member may not have those rules yet, it catches up first.
   */
  rulesFor(revision: number, wait: Wait): AccessRules | Promise<AccessRules> {
    const { access } = this.#store.admin;
    // Turning control on takes no revision, nor does filling in the secret; turning it off does.
    const isOn = access.isEnabled && access.secret !== "";
    const isKnown = isOn ? revision <= access.revision : revision < access.revision;
    return isKnown ? access : this.#store.readAdmin(wait).then((admin) => admin.access);
  }
}

/** What signs the tokens of `user`. Revisions alone would not end them: a restored group repeats those. */
function keyOf({ secret, users }: AccessRules, user: ByteString): ByteString {
  return secret + (users.get(user)?.passwordHash ?? "");
}
