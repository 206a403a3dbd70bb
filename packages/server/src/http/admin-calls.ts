import type { IncomingMessage } from "node:http";
import { ApiError } from "@quorate/client";
import { membersAnswer, planAnswer } from "@quorate/client/internal";
import { none } from "@quorate/core";
import type { SnapshotArchive } from "@quorate/node";
import type { CallOptions, MembersView, ReadOptions, Replica } from "@quorate/runtime";
import { checkRoot } from "@quorate/store";
import { decodeChange, decodeSnapshotRequest, decodeTransfer } from "./admin-request.ts";
import { errorAnswer, type HttpAnswer, jsonAnswer } from "./answer.ts";
import { withUnreachableVoters } from "./unreachable-voters.ts";
import type { HttpUsers } from "./users.ts";

/** What an operator may do with a replica. It has no way to propose a command or to ask a query. */
export type OperatedReplica = Omit<Replica<never, unknown>, "propose" | "read">;

/** A replica, as requests about its group need it. */
export interface Operated {
  readonly replica: OperatedReplica;
  /** Makes a read that asks nothing. Unless it is local, the node then has all that the group had committed. */
  catchUp(options: ReadOptions): Promise<void>;
  /** Without the users of a store, whoever reaches the server may do everything. */
  readonly users?: HttpUsers | undefined;
}

/** The default timeout for taking a snapshot, in milliseconds. */
const snapshotTimeoutMs = 60_000;

/** Answers with the members, according to this node. */
export function getMembers(replica: OperatedReplica): HttpAnswer {
  return answerWith(replica.members.list(), replica);
}

function answerWith(view: MembersView, replica: OperatedReplica): HttpAnswer {
  const kind = replica.status().forming === undefined ? {} : { isSelfForming: true };
  return jsonAnswer(200, { ...membersAnswer(view), ...kind }, view.index);
}

/** Changes the members, and answers with the result or, for a dry run, with the plan. */
export async function changeMembers(
  { replica, users }: Operated,
  request: IncomingMessage,
  body: Uint8Array,
  options: CallOptions,
): Promise<HttpAnswer> {
  const { wish, ifIndex, dryRun, timeoutMs = options.timeoutMs } = decodeChange(body);
  const condition = ifIndex === undefined ? {} : { ifIndex };
  if (dryRun) {
    const status = replica.status();
    if (status.state === "removed") {
      throw new ApiError(
        "removed",
        `node ${status.id} was removed, and no longer knows its group: ask a member`,
      );
    }
    const { index } = replica.members.list();
    const plan = planAnswer(replica.members.plan(wish, condition), index);
    const steps = plan.steps.map((step) => withUnreachableVoters(step, status));
    return jsonAnswer(200, { ...plan, steps }, index);
  }
  const whole = { ...options, timeoutMs };
  const left = (await users?.latest(request, whole, checkRoot))?.left ?? whole;
  return answerWith(await replica.members.change(wish, { ...left, ...condition }), replica);
}

/** Transfers leadership, and answers with `{leader}`. */
export async function transferLeadership(
  { replica, users }: Operated,
  request: IncomingMessage,
  body: Uint8Array,
  options: CallOptions,
): Promise<HttpAnswer> {
  const { to, timeoutMs = options.timeoutMs } = decodeTransfer(body);
  // A leader that cannot answer reads must still be able to hand over.
  await users?.tryToCatchUp(options);
  await users?.checkRoot(request, options);
  const leader = await replica.transferLeadership(to, { ...options, timeoutMs });
  return jsonAnswer(200, { leader });
}

/**
 * Makes this node forget its leader, and answers with `{forgotten}`. Throws `not_found` if it knows no
 * leader, `is_leader` if it is the leader, and `lease_promised` with lease reads.
 */
export function forgetLeader(replica: OperatedReplica): HttpAnswer {
  const forgotten = replica.forgetLeader();
  if (forgotten === none) throw new ApiError("not_found", "this node knows no leader");
  return jsonAnswer(200, { forgotten });
}

/** Answers with the recent inputs of this node's core. Throws `not_found` if they are not recorded. */
export function copyFlightRecord(replica: OperatedReplica): HttpAnswer {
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
  operated: Operated,
  request: IncomingMessage,
  body: Uint8Array,
  options: CallOptions,
): Promise<HttpAnswer> {
  const { replica, users } = operated;
  const { timeoutMs = options.timeoutMs ?? snapshotTimeoutMs } = decodeSnapshotRequest(body);
  await operated.catchUp({ ...options, timeoutMs });
  await users?.checkRoot(request, options);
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
