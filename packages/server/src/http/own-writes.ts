import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { idempotencyOf, sealHeader } from "@quorate/client/internal";
import type { LogIndex } from "@quorate/core";
import { type Admin, type Caller, type Idempotency, restoreOf } from "@quorate/store";

// The group knows a repeated write by its name and a mere checksum, and answers with the first result. So no
// user may use the names of another, and no client a session whose number a restored group has given again.

/** What shows that `caller` has opened `session` since the last restore; undefined if nothing is needed. */
export function sealOf(admin: Admin, { user }: Caller, session: LogIndex): string | undefined {
  const since = restoreOf(admin)?.revision;
  if (user === "") return since?.toString(36);
  const secret = Buffer.from(admin.access.secret, "latin1");
  return sealWith(secret, `${since === undefined ? "" : `${since}/`}${session}`, user);
}

/** What only a holder of `secret` can make, and shows that `user` has opened `session`. */
export function sealWith(secret: Uint8Array, session: LogIndex | string, user: string): string {
  const signer = createHmac("sha256", secret).update(`session ${session} ${user}`);
  return signer.digest("base64url").slice(0, 22);
}

/** Whether `headers` have `seal`. The time that this takes gives nothing away. */
export function hasSeal(headers: IncomingHttpHeaders, seal: string): boolean {
  const [one, other] = [Buffer.from(String(headers[sealHeader])), Buffer.from(seal)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/** The key that the group sees in place of the idempotency key of `user`. */
export function ownKeyOf(user: string, key: string): Buffer {
  return createHash("sha256")
    .update(JSON.stringify([user, key]))
    .digest();
}

/** Throws unless `headers` show that `caller` has opened `session`. Only a user must send a seal. */
export function checkSeal(
  admin: Admin,
  caller: Caller,
  session: LogIndex,
  headers: IncomingHttpHeaders,
): void {
  const given = headers[sealHeader];
  const seal = sealOf(admin, caller, session);
  if (seal === undefined) return;
  if (caller.user === "") {
    if (given === undefined || given === seal) return;
    const reason = "the store was restored or recovered since the session was opened: open another";
    throw new ApiError("session_expired", reason);
  }
  if (given === undefined) {
    const advice = `send the seal of the session in ${sealHeader}, or upgrade the client`;
    throw new ApiError("permission_denied", `the store controls access: ${advice}`);
  }
  if (admin.access.secret !== "" && hasSeal(headers, seal)) return;
  const or = restoreOf(admin) === undefined ? "" : ", or is from before the store was restored";
  throw new ApiError("session_expired", `the session is not one of this user${or}: open another`);
}

/** Like `idempotencyOf`, but each user has idempotency keys and sessions of its own. */
export function ownIdempotencyOf(
  admin: Admin,
  caller: Caller,
  headers: IncomingHttpHeaders,
): Idempotency | undefined {
  const idempotency = idempotencyOf(headers);
  if (idempotency?.kind === "command") checkSeal(admin, caller, idempotency.session, headers);
  if (idempotency?.kind !== "once" || caller.user === "") return idempotency;
  return { kind: "once", key: ownKeyOf(caller.user, idempotency.key).toString("latin1") };
}
