import { shown, shownForNumber } from "@quorate/core";
import { refuse } from "@quorate/runtime";
import { durationMsOf } from "../api/duration.ts";
import type { EtcdAuthOptions } from "../api/options.ts";

/** How to sign and check JSON Web Tokens. */
export interface JwtSettings {
  readonly method: string;
  readonly privateKeyFile: string | undefined;
  readonly publicKeyFile: string | undefined;
  readonly ttlMs: number;
}

/**
 * The options of authentication, with their defaults filled in. `jwt` is undefined for simple
 * tokens.
 */
export interface AuthSettings {
  readonly jwt: JwtSettings | undefined;
  readonly tokenTtlMs: number;
  readonly bcryptCost: number;
}

/**
 * Checks the options for logins, and fills in their defaults. Throws `invalid_options` if one is
 * wrong.
 */
export function authSettingsOf(options: EtcdAuthOptions = {}): AuthSettings {
  const { token = "simple", tokenTtlMs = 300_000, bcryptCost = 10 } = options;
  if (!Number.isInteger(tokenTtlMs) || tokenTtlMs < 1 || tokenTtlMs >= 1e15) {
    refuse(`auth.tokenTtlMs must be a whole number above 0: got ${shownForNumber(tokenTtlMs)}`);
  }
  if (!Number.isInteger(bcryptCost) || bcryptCost < 4 || bcryptCost > 31) {
    refuse(
      `auth.bcryptCost must be a whole number from 4 to 31: got ${shownForNumber(bcryptCost)}`,
    );
  }
  return { jwt: parseTokenKind(token), tokenTtlMs, bcryptCost };
}

const methodPattern = /^((HS|RS|PS|ES)(256|384|512)|EdDSA)$/;
const names = ["sign-method", "priv-key", "pub-key", "ttl"];

/**
 * Parses the option `token`. Returns the settings for JSON Web Tokens, or undefined for simple
 * tokens. Throws `invalid_options` if the text is malformed.
 */
export function parseTokenKind(text: string): JwtSettings | undefined {
  const [kind = "", ...pairs] = text.split(",");
  if (kind === "simple") return undefined;
  if (kind !== "jwt") refuse(`the kind of tokens is ${shown(kind)}, must be simple or jwt`);
  const given = new Map<string, string>();
  for (const pair of pairs) {
    const [, name = "", value = ""] = /^([^=]*)=(.*)$/.exec(pair) ?? [];
    if (!names.includes(name) || given.has(name)) {
      refuse(`jwt takes NAME=VALUE, once for each of ${names.join(", ")}: got ${shown(pair)}`);
    }
    given.set(name, value);
  }
  const [method = "", privateKeyFile, publicKeyFile, ttl = "5m"] = names.map(
    (name) => given.get(name) || undefined,
  );
  if (!methodPattern.test(method)) {
    refuse("jwt needs a sign-method: EdDSA, or HS, RS, PS or ES with 256, 384 or 512");
  }
  return { method, privateKeyFile, publicKeyFile, ttlMs: millisecondsIn(ttl) };
}

/** The lifetime of a token is given in units from milliseconds up, and in numbers that stay exact. */
const ttlPattern = /^(\d{1,9}(\.\d{1,9})?(ms|s|m|h))+$/;

function millisecondsIn(ttl: string): number {
  const ms = durationMsOf(ttl) ?? 0;
  if (ms > 0 && ttlPattern.test(ttl)) return ms;
  return refuse(`the ttl of jwt is ${shown(ttl)}, must be a time such as 90s or 1h30m`);
}
