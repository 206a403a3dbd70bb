import { assert, RaftError } from "@quorate/core";
import { type Disk, DiskSnapshotStore, type SnapshotStore, type StoreOwner } from "@quorate/wal";
import type { Clock, Random } from "../api/ports.ts";
import type { CallOptions, Replica, SnapshotTaken } from "../api/replica.ts";
import {
  type DurableSnapshots,
  type PinnedState,
  type StateMachine,
  withRestore,
} from "../api/state-machine.ts";
import { type Capture, writeSnapshot } from "../snapshots/capture.ts";
import { orFailed } from "../snapshots/content.ts";
import { newSnapshotId } from "../snapshots/source.ts";
import type { ExclusiveTask } from "../state/apply-queue.ts";
import { Scope } from "../time/scope.ts";
import { StopSignal } from "../time/stop-signal.ts";
import { allEnded } from "../time/all-ended.ts";
import type { CoreView } from "../api/core.ts";
import { closeWaitMs } from "../state/close-wait.ts";

/** What the backups of a replica work with. */
export interface BackupsDeps {
  readonly node: CoreView;
  readonly clock: Clock;
  readonly random: Random;
  readonly store: SnapshotStore;
  readonly owner: StoreOwner;
  readonly snapshots: StateMachine<never, unknown>["snapshots"];
  /** The member table at the applied index, encoded. */
  members(): Uint8Array;
  /** Queues work to be done between applies. */
  interrupt(task: ExclusiveTask): void;
  /** Why the replica accepts no call with these options now; undefined if it does. */
  refusalOf(options: CallOptions): RaftError | undefined;
  /** Does a linearizable read. */
  read(query: never, options: CallOptions): Promise<unknown>;
  /** Puts a snapshot of all that is applied into `store`. */
  takeSnapshot(): Promise<unknown>;
}

/** A state that stays readable until `release`. */
interface HeldState extends Capture {
  release(): Promise<void>;
}

type Used<Query, Answer> = Pick<StateMachine<Query, Answer>, "apply" | "query" | "snapshots">;

/** The query of a read that only waits for all acknowledged writes, and the answer to that query. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- No state machine or caller ever sees it.
const noQuery = Symbol("no query") as never;
const timeoutMsDefault = 3_600_000;
const pieceBytes = 256 * 1024;

/** Writes the state of a running replica to another disk, as a snapshot with content, one at a time. */
export class Backups {
  readonly #deps: BackupsDeps;
  readonly #closing = new StopSignal();
  /** The backup in progress, which outlasts its call if the state machine hangs. Never rejects. */
  #running: Promise<unknown> | undefined;
  /** Whether that backup has pinned a durable state, and whether a restore is replacing that state. */
  #pin: "none" | "held" | "overtaken" = "none";

  constructor(deps: BackupsDeps) {
    this.#deps = deps;
  }

  /**
   * Returns `machine` as the apply queue must call it. The read of a backup does not reach `query`, and a
   * restore first ends a backup whose pinned state it could change.
   */
  guard<Query, Answer>(machine: Used<Query, Answer>): Used<Query, Answer> {
    const { snapshots } = machine;
    return {
      apply: (entries) => machine.apply(entries),
      query: (query) => (query === noQuery ? noQuery : machine.query(query)),
      snapshots: snapshots?.kind === "durable" ? this.#guardRestore(snapshots) : snapshots,
    };
  }

  /** See `Replica.backUpTo`. */
  async write(disk: Disk, options: CallOptions): Promise<SnapshotTaken> {
    const refusal = this.#deps.refusalOf(options);
    if (refusal !== undefined) throw refusal;
    const owner = { name: "the replica", signal: this.#closing };
    const scope = Scope.ofCall(this.#deps.clock, options, timeoutMsDefault, owner);
    if (this.#running !== undefined) {
      throw new RaftError("busy", "another backup of this replica is in progress: try again later");
    }
    const work = this.#write(disk, options, scope).finally(() => {
      this.#running = undefined;
      this.#pin = "none";
    });
    this.#running = allEnded([work]);
    try {
      return await scope.wait("the backup", work);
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
    return new Scope(this.#deps.clock).within(closeWaitMs, Promise.resolve(this.#running));
  }

  #guardRestore(snapshots: DurableSnapshots): DurableSnapshots {
    return withRestore(snapshots, (chunks, index) => {
      if (this.#pin === "none") return snapshots.restore(chunks, index);
      this.#pin = "overtaken";
      return this.#untilEnded().then(() => snapshots.restore(chunks, index));
    });
  }

  async #write(
    disk: Disk,
    { signal, timeoutMs }: CallOptions,
    scope: Scope,
  ): Promise<SnapshotTaken> {
    const { clock, owner, snapshots } = this.#deps;
    await this.#deps.read(noQuery, { signal, timeoutMs });
    const held = await (snapshots?.kind === "durable" ? this.#pinInTurn(snapshots) : this.#store());
    const target = new DiskSnapshotStore(disk, owner, [], { lend: (work) => work() });
    try {
      this.#checkWanted(scope);
      const pause = async (): Promise<void> => {
        await new Promise<void>((resolve) => clock.defer(resolve));
        this.#checkWanted(scope);
      };
      const { snapshot, contentBytes } = await writeSnapshot(
        target,
        held,
        pieceBytes,
        pause,
        (_, step) => step,
      );
      this.#checkWanted(scope);
      return { index: snapshot.index, term: snapshot.term, bytes: contentBytes };
    } finally {
      await held.release();
    }
  }

  #checkWanted(scope: Scope): void {
    scope.checkOpen();
    if (this.#pin !== "overtaken") return;
    const reason = "the leader's snapshot replaced the state during the backup: try again";
    throw new RaftError("snapshot_failed", reason);
  }

  /** A state in memory goes through a stored snapshot, since two calls of `save` never overlap. */
  async #store(): Promise<HeldState> {
    const { store } = this.#deps;
    await this.#deps.takeSnapshot();
    const metadata = store.newest;
    assert(metadata !== undefined, "a snapshot was just stored");
    const reader = await store.read(metadata);
    return { metadata, chunks: reader.chunks(), release: () => reader.close() };
  }

  #pinInTurn(snapshots: DurableSnapshots): Promise<HeldState> {
    return new Promise((resolve, reject) => {
      this.#deps.interrupt({
        run: () => this.#pinNow(snapshots).then(resolve, reject),
        onStopped: () => reject(new RaftError("closed", "the replica is closed")),
      });
    });
  }

  async #pinNow(snapshots: DurableSnapshots): Promise<HeldState> {
    const { node, random } = this.#deps;
    const metadata = {
      snapshot: node.snapshotPoint(),
      members: this.#deps.members(),
      id: newSnapshotId(random),
      external: false,
    };
    const pinned = await orFailed(() => snapshots.pin());
    this.#pin = "held";
    return { metadata, chunks: chunksOf(pinned), release: () => orFailed(() => pinned.release()) };
  }
}

/** Calls `chunks` only when the state is read, so that the state is released even if that call throws. */
async function* chunksOf(pinned: PinnedState): AsyncGenerator<Uint8Array, void> {
  yield* pinned.chunks();
}

/** Calls `replica.backUpTo`. Rejects with `invalid_argument` if `replica` has no such method. */
export async function backUpTo(
  replica: Pick<Replica<never, unknown>, "backUpTo">,
  disk: Disk,
  options: CallOptions,
): Promise<SnapshotTaken> {
  if (typeof replica?.backUpTo === "function") return replica.backUpTo(disk, options);
  throw new RaftError(
    "invalid_argument",
    "a backup needs a replica of startReplica, of openReplica or of a host; " +
      "for a store, run quorate snapshot save",
  );
}
