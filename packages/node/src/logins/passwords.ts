import { createHash, createHmac, randomBytes } from "node:crypto";
import type { AccessRules, ByteString } from "@quorate/store";
import { PasswordThread } from "./password-thread.ts";

/** One for the process, however many members and listeners it has. */
let thread: PasswordThread | undefined;

/** How many right passwords are remembered. */
const knownCountMax = 1024;
const hashPattern = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;

/**
 * The hash to check a password of `user` against. A name without one gets a hash that nothing matches, with
 * the cost of a real one, so that the time of a refusal does not tell which names exist.
 */
export function hashToCheck({ users }: AccessRules, user: ByteString): ByteString {
  const own = users.get(user)?.passwordHash ?? "";
  if (hashPattern.test(own)) return own;
  for (const { passwordHash = "" } of users.values()) {
    if (!hashPattern.test(passwordHash)) continue;
    // One for each name, or two of them would share a check.
    const digits = createHash("sha256").update(user).digest("hex");
    return passwordHash.slice(0, -53) + digits.slice(0, 53);
  }
  return "";
}

/** Hashes and checks passwords with bcrypt. A password that was right is recognized without it. */
export class Passwords {
  readonly #key = randomBytes(32);
  /** Keyed digests of a hash and its password, oldest first. */
  readonly #known = new Set<string>();
  /** By such a digest. All who present the same password at once share one check, and its deadline. */
  readonly #checks = new Map<string, Promise<unknown>>();

  /** Rejects with `busy` or `unavailable`. */
  async hashOf(password: string, cost: number, timeoutMs: number): Promise<ByteString> {
    thread ??= new PasswordThread();
    return String(await thread.run({ password, cost }, timeoutMs));
  }

  /** Whether `hash` is one of `password`. Rejects with `busy` or `unavailable`. */
  async matches(password: string, hash: ByteString, timeoutMs: number): Promise<boolean> {
    if (!hashPattern.test(hash)) return false;
    const name = createHmac("sha256", this.#key).update(hash).update(password).digest("base64");
    if (this.#known.has(name)) return true;
    let check = this.#checks.get(name);
    if (check === undefined) {
      thread ??= new PasswordThread();
      check = thread.run({ password, hash }, timeoutMs).finally(() => this.#checks.delete(name));
      this.#checks.set(name, check);
    }
    if ((await check) !== true) return false;
    const [oldest = ""] = this.#known.add(name);
    if (this.#known.size > knownCountMax) this.#known.delete(oldest);
    return true;
  }
}
