import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { readFile } from "node:fs/promises";
import { ignoreError, messageOf, RaftError } from "@quorate/core";
import { usablePem } from "@quorate/node";
import { errors, jwtVerify, SignJWT } from "jose";
import { Code, EtcdError } from "../api/errors.ts";
import type { JwtSettings } from "./options.ts";

/** What a JSON Web Token says. */
export interface JwtClaims {
  readonly username: string;
  /** The revision of the rules of access at the time when the token was signed. */
  readonly revision: number;
  /** When it expires, in seconds since 1970. */
  readonly exp: number;
}

/** How many tokens are remembered, so that their signature is checked only once. */
const knownCountMax = 4096;

/** Signs and checks JSON Web Tokens with etcd's claims. */
export class Jwts {
  readonly #settings: JwtSettings;
  readonly #signing: KeyObject | undefined;
  readonly #checking: KeyObject;
  readonly #known = new Map<string, JwtClaims>();

  constructor(settings: JwtSettings, signing: KeyObject | undefined, checking: KeyObject) {
    this.#settings = settings;
    this.#signing = signing;
    this.#checking = checking;
  }

  async sign(username: string, revision: number): Promise<string> {
    const { method, ttlMs } = this.#settings;
    if (this.#signing === undefined) {
      throw new EtcdError(Code.unknown, "auth: token signing attempted with verify-only key");
    }
    return new SignJWT({ exp: Math.floor((Date.now() + ttlMs) / 1000), revision, username })
      .setProtectedHeader({ alg: method, typ: "JWT" })
      .sign(this.#signing);
  }

  /** The claims of `token`; undefined unless it is signed with the right key and has not expired. */
  claimsOf(token: string): JwtClaims | undefined | Promise<JwtClaims | undefined> {
    const known = this.#known.get(token);
    if (known === undefined) return this.#check(token);
    return Date.now() < 1000 * known.exp ? known : undefined;
  }

  async #check(token: string): Promise<JwtClaims | undefined> {
    const algorithms = [this.#settings.method];
    const checked = await jwtVerify(token, this.#checking, { algorithms }).catch(ignoreError);
    const { username, revision, exp = Infinity } = checked?.payload ?? { exp: 0 };
    if (typeof username !== "string" || typeof revision !== "number") return undefined;
    const claims = { username, revision, exp };
    const [oldest = ""] = this.#known.set(token, claims).keys();
    if (this.#known.size > knownCountMax) this.#known.delete(oldest);
    return claims;
  }
}

/** Reads the keys. Rejects with `invalid_options` unless they fit the method, and one another. */
export async function openJwts(settings: JwtSettings): Promise<Jwts> {
  const { method, privateKeyFile, publicKeyFile } = settings;
  try {
    const [secret, shown] = await Promise.all(
      [privateKeyFile, publicKeyFile].map(async (file) =>
        file === undefined ? undefined : readFile(file),
      ),
    );
    const [signing, checking] = method.startsWith("HS") ? sharedKey(secret) : pair(secret, shown);
    // Only a key that fits the method gets as far as comparing a signature.
    const header = Buffer.from(JSON.stringify({ alg: method })).toString("base64url");
    await jwtVerify(`${header}.e30.AAAA`, checking).catch((error: unknown) => {
      if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
    });
    return new Jwts(settings, signing, checking);
  } catch (cause) {
    const reason = messageOf(cause);
    const message = `the keys for jwt with ${method} cannot be used: ${reason}`;
    throw new RaftError("invalid_options", message, { cause });
  }
}

type Keys = readonly [signing: KeyObject | undefined, checking: KeyObject];

function sharedKey(secret: Buffer | undefined): Keys {
  if (secret === undefined || secret.length === 0) throw new Error("priv-key must hold a secret");
  const key = createSecretKey(secret);
  return [key, key];
}

function pair(secret: Buffer | undefined, shown: Buffer | undefined): Keys {
  const either = shown ?? secret;
  if (either === undefined) throw new Error("give priv-key, pub-key, or both");
  const checking = createPublicKey(usablePem(either));
  if (secret === undefined) return [undefined, checking];
  const signing = createPrivateKey(usablePem(secret));
  if (!createPublicKey(signing).equals(checking)) {
    throw new Error("pub-key is not that of priv-key");
  }
  return [signing, checking];
}
