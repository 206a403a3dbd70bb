import { createHash, randomBytes } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { bytesJson, JsonFields, pageMax, targetOf } from "@quorate/client/internal";
import { shortened } from "@quorate/core";
import { type Idempotency, type LeaseId, newLeaseId, noLease } from "@quorate/store";
import { type HttpAnswer, jsonAnswer } from "./answer.ts";
import { hintIn, pageAnswer, pageDefault, type StoreCall, writtenAnswer } from "./store-calls.ts";

/**
 * The id for a new lease. For a request that may be repeated, every node of every version must choose the
 * same one: otherwise the repetition would be another write.
 */
export function leaseIdFor(idempotency: Idempotency | undefined, purpose: string): LeaseId {
  const name =
    idempotency?.kind === "command"
      ? [idempotency.session, idempotency.sequence]
      : idempotency?.key;
  const bytes =
    name === undefined
      ? randomBytes(8)
      : createHash("sha256")
          .update(JSON.stringify([name, purpose]))
          .digest();
  let drawn = 0;
  return newLeaseId({ uint32: () => bytes.readUInt32BE(4 * drawn++) });
}

/**
 * Creates a lease, and answers with its `id`.
 *
 * With the header `x-quorate-lease: unheld`, the lease only serves to expire data, like a key's time to
 * live. A wrong time of day on the servers can then end it early, so no lock may rely on it.
 */
export async function grant(
  { store, query, body, options }: StoreCall,
  headers: IncomingHttpHeaders,
): Promise<HttpAnswer> {
  query.finish();
  const fields = JsonFields.parse(body);
  const ttlMs = fields.require("ttlMs", fields.integer("ttlMs", 1));
  const id = fields.text("id") ?? leaseIdFor(options.idempotency, "grant");
  fields.finish();
  const isHeld = headers["x-quorate-lease"] !== "unheld";
  return writtenAnswer(await store.grant(id, ttlMs, { ...options, isHeld }), { id, ttlMs });
}

/**
 * Lets a lease begin its time to live again.
 *
 * No lease can be renewed after a restore. If the header `x-quorate-granted` has the `revision` of the
 * lease's creation, such a renewal fails with 410 `compacted` and `"wasRestored": true`.
 */
export async function renew(
  { store, query, options }: StoreCall,
  id: LeaseId,
  { "x-quorate-granted": given }: IncomingHttpHeaders,
): Promise<HttpAnswer> {
  query.finish();
  // A header, since earlier versions refuse a parameter that they do not know.
  const granted = hintIn(given);
  const ttlMs = await store.renew(id, { ...options, granted });
  if (ttlMs === 0) throw leaseNotFound(id);
  return jsonAnswer(200, { id, ttlMs });
}

/** Ends a lease, and deletes its keys. */
export async function revoke(
  { store, query, options }: StoreCall,
  id: LeaseId,
): Promise<HttpAnswer> {
  query.finish();
  return writtenAnswer(await store.revoke(id, options), { id });
}

/** Answers with the time that a lease has left, and on request with its keys. */
export async function getLease(
  { store, query, options }: StoreCall,
  id: LeaseId,
): Promise<HttpAnswer> {
  const keys = query.boolean("keys");
  query.finish();
  const lease = await store.lease(id, { ...options, keys });
  if (lease === undefined) throw leaseNotFound(id);
  return jsonAnswer(200, {
    id,
    ttlMs: lease.ttlMs,
    leftMs: Math.max(0, Math.floor(lease.leftMs)),
    keys: keys === true ? lease.keys.map(bytesJson) : undefined,
  });
}

/** Answers with a page of the ids of leases. */
export async function listLeases({ store, query, options }: StoreCall): Promise<HttpAnswer> {
  const after = query.text("after") ?? noLease;
  const limit = Math.min(query.integer("limit", 1) ?? pageDefault.limit, pageMax.limit);
  query.finish();
  const found = await store.leases(after, limit + 1, options);
  const leases = found.slice(0, limit);
  const more = found.length > limit;
  const next = more ? targetOf("/v1/leases", { after: leases.at(-1), limit }) : undefined;
  return pageAnswer({ more, leases }, next);
}

function leaseNotFound(id: LeaseId): ApiError {
  return new ApiError(
    "lease_not_found",
    `lease ${shortened(id)} is over, or never existed: create another`,
  );
}
