import { ApiError } from "@quorate/client";
import { JsonFields } from "@quorate/client/internal";
import type { LogIndex } from "@quorate/core";
import {
  type CallOptions,
  decodeSessionResult,
  encodeSessionCommand,
  stampOf,
} from "@quorate/runtime";
import { checkCaller } from "@quorate/store";
import { type HttpAnswer, jsonAnswer } from "./answer.ts";
import type { KvReplica } from "./kv-calls.ts";
import { checkSeal, sealOf } from "./own-writes.ts";
import type { Requester } from "./users.ts";

/** The default time for which a session is remembered after its last use, in milliseconds. */
const ttlMsDefault = 3_600_000;
/** The longest time that can be requested, in milliseconds: a week. */
const ttlMsMax = 7 * 24 * 60 * 60 * 1000;

/**
 * Opens a session, and answers with `{session, ttlMs}`, and for a user or after a restore with its `seal`.
 * It is harmless to repeat: that opens another one.
 */
export async function openSession(
  replica: KvReplica,
  body: Uint8Array,
  options: CallOptions,
  { request, users }: Requester,
): Promise<HttpAnswer> {
  const fields = JsonFields.parse(body);
  const ttlMs = fields.integer("ttlMs", 1) ?? ttlMsDefault;
  fields.finish();
  if (ttlMs > ttlMsMax) {
    throw new ApiError("invalid_argument", `ttlMs must be at most ${ttlMsMax}`);
  }
  const { caller, left } = await users.latest(request, options, checkCaller);
  const access = (await users.rulesToSeal(caller, left)) ?? users.access;
  const command = encodeSessionCommand({ kind: "open", stamp: stampOf(Date.now()), ttlMs });
  const index = await propose(replica, command, left);
  const seal = sealOf({ ...users.admin, access }, caller, index);
  return jsonAnswer(200, { session: index, ttlMs, seal }, index);
}

/** Forgets a session, whether or not it existed, and answers with `{session}`. */
export async function closeSession(
  replica: KvReplica,
  session: LogIndex,
  options: CallOptions,
  { request, users }: Requester,
): Promise<HttpAnswer> {
  const { caller, left } = await users.latest(request, options, checkCaller);
  checkSeal(users.admin, caller, session, request.headers);
  const command = encodeSessionCommand({ kind: "close", stamp: stampOf(Date.now()), session });
  return jsonAnswer(200, { session }, await propose(replica, command, left));
}

async function propose(
  replica: KvReplica,
  command: Uint8Array,
  options: CallOptions,
): Promise<LogIndex> {
  const { index, result } = await replica.propose(command, options);
  if (decodeSessionResult(result)?.kind === "done") return index;
  throw new ApiError("internal", `the result of the entry at ${index} has an unknown version`);
}
