import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { idempotencyOf, sealHeader } from "@quorate/client/internal";
import type { LogIndex } from "@quorate/core";
import { encodeSessionCommand } from "@quorate/runtime";
import type { AccessRules, Caller, Idempotency } from "@quorate/store";

/** How long a key is remembered after its last use, in milliseconds: a day. */
const onceTtlMs = 24 * 60 * 60 * 1000;

// The group knows a repeated write by its name and a mere checksum, and answers with the first result. So no
// user may use the names of another.

/** What shows that `caller` has opened `session`, whose number anybody can guess. */
export function sealOf({ secret }: AccessRules, { user }: Caller, session: LogIndex): string {
  const signer = createHmac("sha256", Buffer.from(secret, "latin1"));
  return signer.update(`session ${session} ${user}`).digest("base64url").slice(0, 22);
}

/** Throws unless `headers` show that `caller` has opened `session`. */
export function checkSeal(
  access: AccessRules,
  caller: Caller,
  session: LogIndex,
  headers: IncomingHttpHeaders,
): void {
  const given = headers[sealHeader];
  if (given === undefined) {
    const advice = `send the seal of the session in ${sealHeader}, or upgrade the client`;
    throw new ApiError("permission_denied", `the store controls access: ${advice}`);
  }
  const [one, other] = [Buffer.from(String(given)), Buffer.from(sealOf(access, caller, session))];
  if (access.secret !== "" && one.length === other.length && timingSafeEqual(one, other)) return;
  throw new ApiError("session_expired", "the session is not one of this user: open another");
}

/** Like `idempotencyOf`, but each user has idempotency keys and sessions of its own. */
export function ownIdempotencyOf(
  access: AccessRules,
  caller: Caller,
  headers: IncomingHttpHeaders,
): Idempotency | undefined {
  const idempotency = idempotencyOf(headers);
  if (idempotency === undefined || caller.user === "") return idempotency;
  if (idempotency.kind === "command") {
    checkSeal(access, caller, idempotency.session, headers);
    return idempotency;
  }
  const hash = createHash("sha256").update(JSON.stringify([caller.user, idempotency.key]));
  return { kind: "once", key: hash.digest().toString("latin1") };
}

/** Encodes `command` for proposing, so that it is applied only once for the same `idempotency`. */
export function encodeOnce(command: Uint8Array, idempotency: Idempotency): Uint8Array {
  const stamp = stampNow();
  if (idempotency.kind === "command") {
    return encodeSessionCommand({ ...idempotency, stamp, command });
  }
  const key = Buffer.from(idempotency.key, "latin1");
  return encodeSessionCommand({ kind: "once", stamp, ttlMs: onceTtlMs, key, command });
}

/** The time of day for stamping session commands. */
export function stampNow(): number {
  return Math.max(0, Date.now());
}
