import type { EtcdServer } from "@quorate/etcd";
import type { Replica } from "@quorate/runtime";
import type { HttpServer } from "@quorate/server";
import type { StoreMember } from "@quorate/store";
import type { Logger } from "pino";
import { exitStatus } from "../shell/exit-status.ts";

/** How long requests in progress have to finish once the node is told to stop, in milliseconds. */
const drainMs = 2_000;

/** What `runNode` needs: a node that serves. */
export interface ServingNode {
  readonly replica: Replica<never, unknown>;
  readonly store?: StoreMember | undefined;
  readonly http?: HttpServer | undefined;
  readonly etcd?: EtcdServer | undefined;
  readonly log: Logger;
  /** Resolves with a reason when the node should stop. */
  readonly stop: Promise<string>;
  /**
   * Gives the node its intended role in its group. Resolves with the reason if that is impossible, and
   * otherwise with undefined.
   */
  readonly membership?: (signal: AbortSignal) => Promise<string | undefined>;
  /** Gives up its place among the voters, before it stops serving. */
  readonly leave?: (() => Promise<void>) | undefined;
}

/** Why a node stops: it was asked to, or it has to. */
interface StopReason {
  readonly kind: "asked" | "failed" | "removed" | "unwanted";
  readonly reason: string;
}

const statusOf: Record<StopReason["kind"], number> = {
  asked: exitStatus.ok,
  failed: exitStatus.failed,
  removed: exitStatus.removed,
  unwanted: exitStatus.failed,
};

/**
 * Waits until the node should stop or has to, and then stops it: no new work is accepted, requests in
 * progress get a moment to finish, it stays while an application needs it for a majority, a leader
 * transfers its leadership, the rest fails, and the log is closed. Resolves with the exit status.
 */
export async function runNode({
  replica,
  store,
  http,
  etcd,
  log,
  stop,
  membership = () => Promise.resolve(undefined),
  leave,
}: ServingNode): Promise<number> {
  const ending = new AbortController();
  const unwanted = new Promise<StopReason>((resolve, reject) => {
    membership(ending.signal).then((reason) => {
      if (reason !== undefined) resolve({ kind: "unwanted", reason });
    }, reject);
  });
  const asked = stop.then((reason): StopReason => ({ kind: "asked", reason }));
  const { kind, reason } = await Promise.race([asked, endOf(replica), unwanted]);
  ending.abort();
  if (kind === "asked") log.info({ reason }, "stopping");
  else log.fatal({ reason }, "stopping");
  if (leave !== undefined) await leave();
  await Promise.all([kind === "failed" ? undefined : http?.drain(drainMs), etcd?.close()]);
  try {
    await store?.close();
    await replica.close();
  } finally {
    await http?.close();
  }
  log.info("stopped");
  return statusOf[kind];
}

/** Resolves once the replica has ended by itself. */
function endOf(replica: ServingNode["replica"]): Promise<StopReason> {
  return new Promise((resolve) => {
    const onFailed = (reason: string): void => resolve({ kind: "failed", reason });
    const onRemoved = (): void => {
      const reason =
        "this node was removed from its group for good; to come back, " +
        "it needs an empty data directory and an id that was never used";
      resolve({ kind: "removed", reason });
    };
    replica.subscribe((event) => {
      if (event.kind === "failed") onFailed(event.error.message);
      else if (event.kind === "removed") onRemoved();
    });
    const { state, failure } = replica.status();
    if (state === "failed") onFailed(failure ?? "the replica failed");
    else if (state === "removed") onRemoved();
  });
}
