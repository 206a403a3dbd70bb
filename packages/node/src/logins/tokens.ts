import { createHmac, timingSafeEqual } from "node:crypto";
import type { ByteString } from "@quorate/store";

/** What the token of a login says. */
export interface LoginClaims {
  readonly user: ByteString;
  /** The revision of the rules against which the password was checked. */
  readonly revision: number;
  /** When the password was checked, by the wall clock of the member that checked it. */
  readonly atMs: number;
  /** How long the token lasts without being used. */
  readonly ttlMs: number;
}

/** How many tokens in use are remembered. */
const usedCountMax = 65_536;
const tokenPattern = /^([\w-]{1,2048})\.(\d{1,15})\.(\d{1,15})\.(\d{1,15})\.[\w-]{43}$/;

/** The token that says `claims`, signed with `secret`. */
export function signLoginToken(claims: LoginClaims, secret: ByteString): string {
  const { user, revision, atMs, ttlMs } = claims;
  const text = [Buffer.from(user, "latin1").toString("base64url"), revision, atMs, ttlMs].join(".");
  const signer = createHmac("sha256", Buffer.from(secret, "latin1"));
  return `${text}.${signer.update(`token ${text}`).digest("base64url")}`;
}

/**
 * Returns what `token` claims, without verifying it. Returns undefined if `token` is not a login
 * token.
 */
export function parseLoginToken(token: string): LoginClaims | undefined {
  const [, user, revision, atMs, ttlMs] = tokenPattern.exec(token) ?? [];
  if (user === undefined) return undefined;
  return {
    user: Buffer.from(user, "base64url").toString("latin1"),
    revision: Number(revision),
    atMs: Number(atMs),
    ttlMs: Number(ttlMs),
  };
}

interface Use {
  readonly claims: LoginClaims;
  readonly secret: ByteString;
  atMs: number;
}

/** The tokens that are in use here: each use lets a token's time to live begin again. */
export class LoginTokens {
  /** When `#recent` is full, it replaces `#older`. */
  #recent = new Map<string, Use>();
  #older = new Map<string, Use>();

  /** Like `parseLoginToken`, but faster for a token in use. */
  claimsOf(token: string): LoginClaims | undefined {
    return this.#recent.get(token)?.claims ?? parseLoginToken(token);
  }

  /** Whether `token`, which says `claims`, is signed with `secret` and still alive. If so, it is used. */
  use(token: string, claims: LoginClaims, secret: ByteString, nowMs: number): boolean {
    const recent = this.#recent.get(token);
    const use = recent ?? this.#older.get(token) ?? { claims, secret, atMs: claims.atMs };
    if (use.secret !== secret || nowMs - use.atMs > claims.ttlMs) return false;
    if (recent === undefined) {
      if (!isSame(token, signLoginToken(claims, secret))) return false;
      if (this.#recent.size >= usedCountMax / 2) {
        this.#older = this.#recent;
        this.#recent = new Map();
      }
      this.#recent.set(token, use);
    }
    use.atMs = Math.max(use.atMs, nowMs);
    return true;
  }
}

function isSame(one: string, other: string): boolean {
  return one.length === other.length && timingSafeEqual(Buffer.from(one), Buffer.from(other));
}
