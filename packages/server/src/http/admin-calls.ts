import { ApiError } from "@quorate/client";
import { membersAnswer, planAnswer } from "@quorate/client/internal";
import { none } from "@quorate/core";
import type { SnapshotArchive } from "@quorate/node";
import type { CallOptions, MembersView } from "@quorate/runtime";
import { checkRoot } from "@quorate/store";
import { decodeChange, decodeSnapshotRequest, decodeTransfer } from "./admin-request.ts";
import { errorAnswer, type HttpAnswer, jsonAnswer } from "./answer.ts";
import { catchUp, type KvReplica } from "./kv-calls.ts";
import { withUnreachableVoters } from "./unreachable-voters.ts";
import type { Requester } from "./users.ts";

/** The default timeout for taking a snapshot, in milliseconds. */
const snapshotTimeoutMs = 60_000;

/** Answers with the members, according to this node. */
export function getMembers(replica: KvReplica): HttpAnswer {
  return answerWith(replica.members.list(), replica);
}

function answerWith(view: MembersView, replica: KvReplica): HttpAnswer {
  const kind = replica.status().forming === undefined ? {} : { isSelfForming: true };
  return jsonAnswer(200, { ...membersAnswer(view), ...kind }, view.index);
}

/** Changes the members, and answers with the result or, for a dry run, with the plan. */
export async function changeMembers(
  replica: KvReplica,
  body: Uint8Array,
  options: CallOptions,
  { request, users }: Requester,
): Promise<HttpAnswer> {
  const { wish, ifIndex, dryRun, timeoutMs = options.timeoutMs } = decodeChange(body);
  if (dryRun) {
    const { index } = replica.members.list();
    const plan = planAnswer(replica.members.plan(wish, { ifIndex }), index);
    const status = replica.status();
    const steps = plan.steps.map((step) => withUnreachableVoters(step, status));
    return jsonAnswer(200, { ...plan, steps }, index);
  }
  const { left } = await users.latest(request, { ...options, timeoutMs }, checkRoot);
  return answerWith(await replica.members.change(wish, { ...left, ifIndex }), replica);
}

/** Transfers leadership, and answers with `{leader}`. */
export async function transferLeadership(
  replica: KvReplica,
  body: Uint8Array,
  options: CallOptions,
  { request, users }: Requester,
): Promise<HttpAnswer> {
  const { to, timeoutMs = options.timeoutMs } = decodeTransfer(body);
  // A leader that cannot answer reads must still be able to hand over.
  await users.tryToCatchUp(options);
  await users.checkRoot(request, options);
  const leader = await replica.transferLeadership(to, { ...options, timeoutMs });
  return jsonAnswer(200, { leader });
}

/**
 * Makes this node forget its leader, and answers with `{forgotten}`. Throws `not_found` if it knows no
 * leader, `is_leader` if it is the leader, and `lease_promised` with lease reads.
 */
export function forgetLeader(replica: KvReplica): HttpAnswer {
  const forgotten = replica.forgetLeader();
  if (forgotten === none) throw new ApiError("not_found", "this node knows no leader");
  return jsonAnswer(200, { forgotten });
}

/** Answers with the recent inputs of this node's core. Throws `not_found` if they are not recorded. */
export function copyFlightRecord(replica: KvReplica): HttpAnswer {
  const body = replica.flightRecord();
  if (body === undefined) throw new ApiError("not_found", "this node keeps no flight record");
  const contentType = "application/octet-stream";
  return { status: 200, index: undefined, headers: {}, contentType, body };
}

/**
 * Takes a snapshot on this node, and answers with `{index, term, bytes}`. The node first catches up, so the
 * snapshot contains everything that was acknowledged anywhere before the request.
 */
export async function takeSnapshot(
  replica: KvReplica,
  body: Uint8Array,
  options: CallOptions,
  { request, users }: Requester,
): Promise<HttpAnswer> {
  const { timeoutMs = options.timeoutMs ?? snapshotTimeoutMs } = decodeSnapshotRequest(body);
  await catchUp(replica, { ...options, timeoutMs });
  await users.checkRoot(request, options);
  const { index, term, bytes } = await replica.snapshot({ ...options, timeoutMs });
  return jsonAnswer(200, { index, term, bytes }, index);
}

/** Answers with the file of the latest snapshot. */
export async function sendSnapshot(
  open: () => Promise<SnapshotArchive | undefined>,
): Promise<HttpAnswer> {
  const archive = await open();
  if (archive === undefined || archive.info.index === 0) {
    await archive?.close();
    return errorAnswer(new ApiError("not_found", "this node has taken no snapshot yet"));
  }
  return {
    status: 200,
    index: archive.info.index,
    headers: {},
    contentType: "application/octet-stream",
    body: {
      bytes: archive.fileBytes,
      chunks: archive.fileChunks(),
      close: () => archive.close(),
    },
  };
}
