import { assert, joinChunks, RaftError } from "@quorate/core";
import { type Disk, DiskSnapshotStore } from "@quorate/wal";
import type { ComponentsWith } from "../base/components.ts";
import type { CallOptions, SnapshotTaken } from "../api/replica.ts";
import { type DurableSnapshots, type PinnedState, withRestore } from "../api/state-machine.ts";
import { type Capture, captureState, writeSnapshot } from "../snapshots/capture.ts";
import { orFailed } from "../snapshots/content.ts";
import { newSnapshotId } from "../snapshots/source.ts";
import type { CalledMachine } from "../state/apply-queue.ts";
import { Scope } from "../time/scope.ts";
import { StopSignal } from "../time/stop-signal.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import type { BackupOptions } from "../inner/replica.ts";

type UsedComponents = ComponentsWith<"state" | "snapshots" | "calls" | "members">;

/** A state that stays readable until `release`. */
interface HeldState extends Capture {
  release(): Promise<void>;
}

/** The query of a read that only waits for acknowledged writes, and never reaches the state machine. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- No state machine or caller ever sees it.
export const noQuery: never = Symbol("no query") as never;
const timeoutMsDefault = 3_600_000;
const sliceBytes = 256 * 1024;

/** Writes the state of a running replica to another disk, as a snapshot with content, one at a time. */
export class Backups {
  readonly #components: UsedComponents;
  readonly #closing = new StopSignal();
  /** The backup in progress, which outlasts its call if the state machine hangs. Never rejects. */
  #running: Promise<unknown> | undefined;
  /** The scope of the latest backup. */
  #scope: Scope | undefined;
  /** Whether that backup has pinned a durable state. */
  #isPinned = false;
  /** The scope of the latest backup that a restore has ended. */
  #overtaken: Scope | undefined;

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /**
   * Returns `machine` as the apply queue must call it. The read of a backup does not reach `query`, and a
   * restore first ends a backup whose pinned state it could change.
   */
  guard<Query, Answer>(machine: CalledMachine<Query, Answer>): CalledMachine<Query, Answer> {
    const { snapshots } = machine;
    return {
      apply: (entries) => machine.apply(entries),
      query: (query) => (query === noQuery ? noQuery : machine.query(query)),
      snapshots: snapshots?.kind === "durable" ? this.#guardRestore(snapshots) : snapshots,
    };
  }

  /** See `InnerReplica.backUpTo`. */
  async write(disk: Disk, options: BackupOptions): Promise<SnapshotTaken> {
    const refusal = this.#components.loop.refusalOf(options);
    if (refusal !== undefined) throw refusal;
    const hold = async (scope: Scope): Promise<HeldState> =>
      labelled(await this.#holdCurrent(options, scope), options.label);
    return this.#run(disk, options, hold);
  }

  /**
   * Like `write`, for a replica with a state in memory that has withdrawn from its group and takes no more
   * snapshots. It writes what is applied here, and needs neither the other members nor the replica's own disk.
   * A backup in progress is given up, since it may wait for those. `onProgress` is awaited after each slice that is
   * written.
   */
  async writeApplied(disk: Disk, onProgress: () => Promise<void>): Promise<SnapshotTaken> {
    this.#scope?.stop();
    if (this.#running !== undefined) await this.#untilEnded();
    return this.#run(disk, {}, () => this.#inTurn(async () => this.#view()), onProgress);
  }

  async #run(
    disk: Disk,
    options: CallOptions,
    hold: (scope: Scope) => Promise<HeldState>,
    onProgress?: () => Promise<void>,
  ): Promise<SnapshotTaken> {
    const owner = { name: "the replica", signal: this.#closing };
    const scope = Scope.ofCall(this.#components.clock, options, timeoutMsDefault, owner);
    if (this.#running !== undefined) {
      throw new RaftError("busy", "another backup of this replica is in progress: try again later");
    }
    const work = this.#write(disk, hold, scope, onProgress).finally(() => {
      this.#running = undefined;
      this.#isPinned = false;
    });
    const waiting = scope.wait("the backup", work);
    // Damage stops the replica even if the caller has given up. A caller that waits gets the error first.
    this.#running = work.catch((error: unknown) => this.#components.loop.stopIfDamaged(error));
    this.#scope = scope;
    try {
      return await waiting;
    } catch (error) {
      throw this.#overtaken === scope ? overtaken() : error;
    } finally {
      scope.stop();
    }
  }

  /** Ends the backup in progress, and resolves once its state is released, unless the state machine hangs. */
  async stop(): Promise<void> {
    this.#closing.abort();
    if (this.#running !== undefined) await this.#untilEnded();
  }

  #untilEnded(): Promise<unknown> {
    return new Scope(this.#components.clock).within(closeWaitMs, Promise.resolve(this.#running));
  }

  #guardRestore(snapshots: DurableSnapshots): DurableSnapshots {
    return withRestore(snapshots, (restore) => {
      if (!this.#isPinned) return restore();
      // The call fails at once: if its disk waits for a reader, only the caller can end that wait.
      this.#overtaken = this.#scope;
      this.#scope?.stop();
      return this.#untilEnded().then(restore);
    });
  }

  /** Holds a state that has all acknowledged writes. */
  async #holdCurrent({ signal, timeoutMs }: CallOptions, scope: Scope): Promise<HeldState> {
    const { options, calls } = this.#components;
    const { snapshots } = options.stateMachine;
    const read = calls.reads.submit(
      noQuery,
      { signal, timeoutMs },
      timeoutMs ?? options.callTimeoutMs,
    );
    await scope.wait("the backup", read);
    return snapshots?.kind === "durable"
      ? this.#inTurn(() => this.#pinNow(snapshots))
      : this.#store();
  }

  async #write(
    disk: Disk,
    hold: (scope: Scope) => Promise<HeldState>,
    scope: Scope,
    onProgress: (() => Promise<void>) | undefined,
  ): Promise<SnapshotTaken> {
    const { options, clock, node, log } = this.#components;
    const { clusterId } = options;
    const held = await hold(scope);
    const owner = { identity: { clusterId, nodeId: node.id }, incarnation: log.incarnation };
    const target = new DiskSnapshotStore(disk, owner, [], { lend: (work) => work() });
    try {
      scope.checkOpen();
      const pause = async (): Promise<void> => {
        await new Promise<void>((resolve) => clock.defer(resolve));
        scope.checkOpen();
        if (onProgress !== undefined) await onProgress();
      };
      const { snapshot, contentBytes } = await writeSnapshot(
        target,
        held,
        sliceBytes,
        pause,
        (_, step) => step,
      );
      scope.checkOpen();
      return { index: snapshot.index, term: snapshot.term, bytes: contentBytes };
    } finally {
      await held.release();
    }
  }

  /** A state in memory goes through a stored snapshot, since two calls of `save` never overlap. */
  async #store(): Promise<HeldState> {
    const { store } = this.#components;
    await this.#components.snapshots.snapshotter.takeReadable();
    const metadata = store.newest;
    assert(metadata !== undefined, "a snapshot was just stored");
    const reader = await store.read(metadata);
    return { metadata, chunks: reader.chunks(), release: () => reader.close() };
  }

  /** Takes the view of a state in memory. */
  #view(): HeldState {
    const { node, snapshots, members } = this.#components;
    if (snapshots.snapshotter.isBusy) {
      throw new RaftError("snapshot_failed", "an earlier call of `save` has not finished");
    }
    return {
      ...captureState(
        { ...node.snapshotPoint(), table: members.membership.table },
        this.#components,
      ),
      release: () => Promise.resolve(),
    };
  }

  /** Calls `hold` while the state machine applies nothing. */
  #inTurn(hold: () => Promise<HeldState>): Promise<HeldState> {
    return new Promise((resolve, reject) => {
      this.#components.state.interrupt({
        run: () => hold().then(resolve, reject),
        onStopped: () => reject(new RaftError("closed", "the replica is closed")),
      });
    });
  }

  async #pinNow(snapshots: DurableSnapshots): Promise<HeldState> {
    const { node, options } = this.#components;
    const metadata = {
      snapshot: node.snapshotPoint(),
      members: this.#components.members.encodedTable(),
      id: newSnapshotId(options.random),
      external: false,
    };
    const pinned = await orFailed(() => snapshots.pinForBackup?.() ?? snapshots.pin());
    this.#isPinned = true;
    return { metadata, chunks: chunksOf(pinned), release: () => orFailed(() => pinned.release()) };
  }
}

function overtaken(): RaftError {
  const reason = "the leader's snapshot replaced the state during the backup: try again";
  return new RaftError("snapshot_failed", reason);
}

function labelled(held: HeldState, label: Uint8Array | undefined): HeldState {
  if (label === undefined) return held;
  const members = joinChunks([held.metadata.members, label]);
  return { ...held, metadata: { ...held.metadata, members } };
}

/** Calls `chunks` only when the state is read, so that the state is released even if that call throws. */
async function* chunksOf(pinned: PinnedState): AsyncGenerator<Uint8Array, void> {
  yield* pinned.chunks();
}
