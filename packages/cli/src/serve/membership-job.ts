import { ApiError, Client, type ClientCredentials } from "@quorate/client";
import { type NodeId, RaftError, shown } from "@quorate/core";
import { NodeClock } from "@quorate/node";
import { type MemberView, type MemberWish, Scope } from "@quorate/runtime";
import type { KvReplica } from "@quorate/server";
import type { Logger } from "pino";

/** What a node wants to be in its group. */
export interface DesiredMembership {
  readonly id: NodeId;
  /** Where the others can reach it. */
  readonly address: string;
  /** The nodes to ask to add this one, if it is not a member; empty for none. */
  readonly endpoints: readonly string[];
  /** The credentials for asking them. */
  readonly credentials?: ClientCredentials;
  readonly as: "voter" | "learner";
  /** The priority that the group should record; undefined to leave it as it is. */
  readonly priority: number | undefined;
}

/** How long one attempt may take, in milliseconds. A new node has to catch up in this time. */
const attemptMs = 120_000;
/** How long to wait before the next attempt, in milliseconds. */
const retryMs = 1_000;

/** Errors for which trying again is no use. */
const final: ReadonlySet<string> = new Set([
  "invalid_change",
  "invalid_argument",
  "removed",
  "wrong_identity",
  "unknown_path",
  "unauthenticated",
  "forbidden",
  "permission_denied",
]);

/**
 * Gives a running node the role that it wants, and tries until it has it or `signal` is aborted. A member of
 * any kind is not added again: somebody may have demoted it on purpose. Resolves with the reason if it is
 * impossible, and otherwise with undefined.
 */
export async function seekMembership(
  replica: KvReplica,
  wish: DesiredMembership,
  log: Logger,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { id, address, endpoints, credentials, as, priority } = wish;
  await untilRead(replica, log, signal);
  if (signal.aborted) return undefined;
  if (endpoints.length > 0 && isMember(replica, id)) {
    warnOfRole(replica, wish, log);
  } else if (endpoints.length > 0) {
    log.info({ endpoints }, "asking to be added");
    const client = new Client({ ...credentials, endpoints, timeoutMs: attemptMs });
    try {
      const add: MemberWish = { kind: "add", id, address, as, priority };
      const ask = async (): Promise<void> => {
        await checkGroup(client, replica.status().clusterId, signal);
        await client.changeMembers(add, { signal });
      };
      const problem = await persist(ask, log, signal);
      if (problem !== undefined) return `it cannot be added: ${problem}`;
    } finally {
      client.close();
    }
  }
  if (priority === undefined) return undefined;
  await untilMember(replica, id, signal);
  if (signal.aborted || memberOf(replica, id)?.priority === priority) return undefined;
  const problem = await persist(
    () => replica.members.update({ id, priority }, { signal, timeoutMs: attemptMs }),
    log,
    signal,
  );
  return problem === undefined ? undefined : `its priority cannot be ${priority}: ${problem}`;
}

/** Warns if a node that was to join is a member already, but probably not as it was meant to be. */
function warnOfRole(replica: KvReplica, { id, as }: DesiredMembership, log: Logger): void {
  if (as === "voter" && memberOf(replica, id)?.role === "learner") {
    // It was demoted, or stopped before it had caught up: only an operator knows which.
    const remedy = `Make it a voter with quorate member promote ${id}, or start it with --learner.`;
    log.warn({ remedy }, "this node is a learner, and does not vote");
  }
  if (replica.members.list().members.length === 1) {
    const remedy = "To join another group, start a node with an empty data directory.";
    log.warn({ remedy }, "--join has no effect: this node is the only member of its own group");
  }
}

/**
 * Throws `wrong_identity` if `client` talks to a group other than `clusterId`. That group would add this
 * node, and then wait for it in vain.
 */
async function checkGroup(client: Client, clusterId: string, signal: AbortSignal): Promise<void> {
  const endpoint = await client.readyEndpoint({ signal });
  const { clusterId: theirs } = await client.status(endpoint, { signal });
  if (theirs === clusterId) return;
  throw new ApiError(
    "wrong_identity",
    `${endpoint} belongs to cluster ${shown(theirs)}, not to ${shown(clusterId)}: ` +
      "correct --join or --cluster-id",
  );
}

/** What `replica` knows about the member `id`; undefined if it is none. */
function memberOf(replica: KvReplica, id: NodeId): MemberView | undefined {
  return replica.members.list().members.find((member) => member.id === id);
}

function isMember(replica: KvReplica, id: NodeId): boolean {
  return memberOf(replica, id) !== undefined;
}

/**
 * Tries `change` until it succeeds. Resolves with the reason if it is impossible; undefined if it was made
 * or given up.
 */
async function persist(
  change: () => Promise<unknown>,
  log: Logger,
  signal: AbortSignal,
): Promise<string | undefined> {
  const scope = new Scope(new NodeClock(), signal);
  while (scope.isRunning) {
    try {
      await change();
      return undefined;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof RaftError)) throw error;
      const reason = error instanceof RaftError ? error.reason : error.message;
      if (final.has(error.code)) return reason;
      if (!signal.aborted) log.warn({ code: error.code, reason }, "no success yet");
    }
    // An abort ends the wait, and with it the loop.
    await scope.sleep(retryMs);
  }
  return undefined;
}

/**
 * Waits until `replica` has applied what its log says is committed, or `signal` is aborted. Until then, it
 * knows its group only as it was at its last snapshot.
 */
async function untilRead(replica: KvReplica, log: Logger, signal: AbortSignal): Promise<void> {
  const { commitIndex: atLeast } = replica.status();
  const options = { consistency: "local", atLeast, timeoutMs: attemptMs, signal } as const;
  await persist(() => replica.read({ key: new Uint8Array(0) }, options), log, signal);
}

/** Waits until `id` is a member, according to this replica, or `signal` is aborted. */
async function untilMember(replica: KvReplica, id: NodeId, signal: AbortSignal): Promise<void> {
  if (isMember(replica, id) || signal.aborted) return;
  await new Promise<void>((resolve) => {
    const unsubscribe = replica.subscribe((event) => {
      if (event.kind === "members-changed" && isMember(replica, id)) finish();
    });
    const finish = (): void => {
      unsubscribe();
      signal.removeEventListener("abort", finish);
      resolve();
    };
    signal.addEventListener("abort", finish);
  });
}
