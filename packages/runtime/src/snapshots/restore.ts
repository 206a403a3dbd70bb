import {
  assert,
  ignoreError,
  isSafe,
  type LogIndex,
  none,
  RaftError,
  type Snapshot,
  shown,
} from "@quorate/core";
import { isPassingDiskError, type SnapshotStore, type StoredSnapshot } from "@quorate/wal";
import type { Restorable } from "../state/apply-queue.ts";
import type { Scope } from "../time/scope.ts";
import { inboxOf, type StateMachine } from "../api/state-machine.ts";
import { withSubcode } from "../api/subcode.ts";
import { failed } from "./capture.ts";
import type { Watch } from "./content.ts";

/** Resolves when a read that has met a transient error may be tried again. */
type UntilRetry = (error: RaftError) => Promise<void>;

/** The state of `snapshot`, with the content of `stored`. */
export function restorableOf(
  store: SnapshotStore,
  snapshot: Snapshot,
  stored: StoredSnapshot | undefined,
  untilRetry: UntilRetry,
): Restorable {
  assert(
    stored?.snapshot.index === snapshot.index && stored.snapshot.term === snapshot.term,
    "what is to be restored was stored before",
  );
  return {
    snapshot,
    members: stored.members,
    isInInbox: stored.external,
    chunks: () => retriedChunksOf(store, stored, untilRetry),
  };
}

/**
 * Like `chunksOf`, but hides transient errors from the state machine, which cannot begin its restore again.
 * Each attempt reads from the start, so that the checksum of the whole content is still verified.
 */
async function* retriedChunksOf(
  store: SnapshotStore,
  stored: StoredSnapshot,
  untilRetry: UntilRetry,
): AsyncGenerator<Uint8Array, void> {
  for (let givenCount = 0; ;) {
    try {
      let readCount = 0;
      for await (const chunk of chunksOf(store, stored)) {
        if (++readCount <= givenCount) continue;
        givenCount = readCount;
        yield chunk;
      }
      return;
    } catch (error) {
      if (!isPassingDiskError(error)) throw error;
      await untilRetry(error);
    }
  }
}

/**
 * The content of a stored snapshot, verified. Keeps its file open until the end, or until the reader stops.
 */
async function* chunksOf(
  store: SnapshotStore,
  stored: StoredSnapshot,
): AsyncGenerator<Uint8Array, void> {
  const reader = await store.read(stored);
  try {
    yield* reader.chunks();
  } finally {
    await reader.close();
  }
}

/**
 * Restores a newly started state machine to the start of the log. Resolves with the index of what it has
 * applied, which the core must be given. Whatever the log holds after that is applied to it again.
 *
 * Rejects with `snapshot_failed` if the log no longer holds what the state machine lacks, with `corrupt` if
 * the snapshot is damaged, with `state_machine_failed` if the index is invalid, or with the error of the
 * state machine. The end of `scope` ends any wait but that for a restore.
 */
export async function restoreAtStart(
  stateMachine: Pick<StateMachine<never, unknown>, "snapshots">,
  store: SnapshotStore,
  scope?: Scope,
): Promise<LogIndex> {
  const wait: Watch = (what, step) => scope?.wait(what, step) ?? step;
  const index = await restoreNewest(stateMachine, store, wait);
  const inbox = inboxOf(stateMachine);
  // What cannot be removed now goes before the next transfer.
  if (inbox !== undefined) await wait("the inbox", inbox.keepOnly(none).catch(ignoreError));
  return index;
}

async function restoreNewest(
  stateMachine: Pick<StateMachine<never, unknown>, "snapshots">,
  store: SnapshotStore,
  wait: Watch,
): Promise<LogIndex> {
  const { snapshots } = stateMachine;
  const { newest } = store;
  const index = newest?.snapshot.index ?? none;
  let appliedIndex: LogIndex = none;
  if (snapshots?.kind === "durable") {
    appliedIndex = await wait("appliedIndex", Promise.resolve(snapshots.appliedIndex()));
  }
  if (!isSafe(appliedIndex)) {
    const detail = `appliedIndex must give an index: got ${shown(appliedIndex)}`;
    throw new RaftError("state_machine_failed", detail);
  }
  if (newest === undefined || appliedIndex >= index) return appliedIndex;
  if (snapshots === undefined) {
    throw failed(
      `the log begins after entry ${index}, but the state machine cannot restore snapshots`,
    );
  }
  if (newest.external) {
    const inbox = inboxOf(stateMachine);
    if (inbox !== undefined && (await wait("the inbox", inbox.has(index)))) {
      await inbox.restore(index);
      return index;
    }
    const trouble =
      snapshots.kind === "durable"
        ? `has ${appliedIndex}: the state was lost. Check the path of its database. If the database is ` +
          "gone, replace this node by one with a new id, an empty data directory and an empty database"
        : "stores nothing itself: the state was lost";
    throw withSubcode(
      snapshots.kind === "durable" ? "state_lost" : undefined,
      failed(`the state machine must store the state up to entry ${index} itself, but ${trouble}`),
    );
  }
  const chunks = chunksOf(store, newest);
  await snapshots.restore(chunks, index);
  // It may know where the state ends, and not ask whether there is more.
  await chunks.return();
  return index;
}
