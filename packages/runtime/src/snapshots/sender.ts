import {
  assert,
  ignoreError,
  type InstallSnapshot,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  RaftError,
  type Term,
} from "@quorate/core";
import type { SnapshotStore } from "@quorate/wal";
import {
  encodeFrame,
  encodeSnapshotChunk,
  encodeSnapshotOffer,
  type SnapshotReceipt,
} from "@quorate/wire";
import type { Background } from "../api/background.ts";
import { failureOf } from "../api/failure.ts";
import { Scope } from "../time/scope.ts";
import type { SnapshotSending } from "../api/status.ts";
import type { ExclusiveTask } from "../state/apply-queue.ts";
import type { Clock, Network, Random, Timer } from "../api/ports.ts";
import { orFailed, type Watch } from "./content.ts";
import type { CompleteSnapshotOptions } from "../options/snapshots.ts";
import {
  newSnapshotId,
  PinnedSource,
  type SnapshotSource,
  statelessSource,
  storedSource,
} from "./source.ts";
import { SnapshotStream, type StreamEnding, type StreamPurpose } from "./stream.ts";
import { SnapshotThrottle } from "./throttle.ts";
import type { StateMachine } from "../api/state-machine.ts";
import { LazyMap, LazySet } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";
import { pinWait } from "../api/peer-texts.ts";
import { closeWaitMs } from "../state/close-wait.ts";

/** What snapshots need to know of the witnesses of their group. */
export interface SnapshotWitnesses {
  /** Present if this replica is one. */
  readonly own: { readonly droppableIndex: LogIndex } | undefined;
  readonly keeper: { maySkip(id: NodeId, index: LogIndex): boolean } | undefined;
  isWitness(id: NodeId): boolean;
}

/** What the sender of snapshots works with. */
export interface SnapshotSenderDeps {
  readonly node: CoreOf<"snapshots">;
  readonly clock: Clock;
  readonly background: Background;
  readonly random: Random;
  readonly network: Network;
  readonly store: SnapshotStore;
  readonly stateMachine: Pick<StateMachine<never, unknown>, "snapshots">;
  /** The member table at the applied index, encoded. */
  members(): Uint8Array;
  /** Queues work to be done between applies. */
  interrupt(task: ExclusiveTask): void;
  readonly electionTimeoutMs: number;
  /** For how long nothing has arrived from `peer`, in milliseconds. */
  silentMs(peer: NodeId): number;
  readonly witnesses?: () => SnapshotWitnesses;
  /** A follower has the snapshot, `ms` after it was started. */
  onSent(peer: NodeId, index: LogIndex, ms: number): void;
  /** A snapshot could not be sent; it will be retried. If `error` is `corrupt`, the stored one is damaged. */
  onGivenUp(peer: NodeId, error: RaftError): void;
  /** A stream has ended, however it did, and needs neither its snapshot nor the log after it any more. */
  onReleased(): void;
  /** The core has new work. */
  wake(): void;
  /** Runs `work` as a separate event. */
  resume(work: () => void): void;
}

/**
 * For how many times `snapshotStallMs` the log is kept for a silent follower that was sent a snapshot. A
 * synchronous restore silences its process.
 */
const restoreStallCount = 10;

/** Whether `message` goes to a `SnapshotSender`, and not to the network as it is. */
export function isInstall(message: Message): message is InstallSnapshot {
  return message.kind === "install-snapshot";
}

/**
 * Sends snapshots to followers that need entries from before the start of the log (§7): one stream to each,
 * in pieces, with a limited window per stream and a limited bandwidth for all together.
 *
 * Every `install-snapshot` that the core hands out is answered by one `reportSnapshot`: at once when the
 * follower has it, and after a pause when it was given up, so that a follower that cannot accept one is not
 * tried again and again without a break. If the core asks again before that, whether or not the stream still
 * runs, the one report answers both. Nothing is reported once the leadership is over: it is forgotten.
 */
export class SnapshotSender {
  readonly #options: CompleteSnapshotOptions;
  readonly #deps: SnapshotSenderDeps;
  readonly #throttle: SnapshotThrottle;
  readonly #streams = new LazyMap<NodeId, SnapshotStream>();
  /** Followers whose stream was given up. When the timer fires, the core is told. */
  readonly #pauses = new LazyMap<NodeId, Timer>();
  /** Streams that have ended and are still being cleaned up. */
  readonly #leaving = new LazySet<Promise<void>>();
  /** The last stream that each follower has received in full, and the length of the latest of them. */
  readonly #delivered = new LazyMap<NodeId, StreamPurpose>();
  #deliveredBytes = 0;
  #lastStreamId: number;
  #isStopped = false;

  constructor(options: CompleteSnapshotOptions, deps: SnapshotSenderDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#throttle = new SnapshotThrottle(deps.clock, options.snapshotBytesPerSecond, (work) =>
      deps.resume(work),
    );
    // Ids start anywhere in [0, 2^52), so that a receipt for an earlier run matches nothing.
    this.#lastStreamId = deps.random.uint32() * 2 ** 20 + (deps.random.uint32() >>> 12);
  }

  /** The snapshots that are being sent. */
  get sending(): readonly SnapshotSending[] {
    const sending = Array.from(this.#streams.values(), (stream) => ({
      peer: stream.purpose.peer,
      index: stream.index,
      ackedBytes: stream.ackedBytes,
      bytes: stream.bytes,
    }));
    return sending.sort((a, b) => a.peer - b.peer);
  }

  /** Some follower needs the log after this index, or else another snapshot; `Infinity` if none does. */
  get neededIndex(): LogIndex {
    const { node, electionTimeoutMs } = this.#deps;
    let needed = Number.POSITIVE_INFINITY;
    // A pinned state is newer than the snapshot that the core asked for, but the core continues from
    // the latter.
    for (const { purpose } of this.#streams.values()) needed = Math.min(needed, purpose.index);
    for (const { id, kind, recentlyActive, matchIndex } of node.status().progress) {
      if (kind === "snapshot") continue;
      const silentMs = this.#deps.silentMs(id);
      const delivered = this.#delivered.get(id);
      const mayRestore = silentMs < restoreStallCount * this.#options.snapshotStallMs;
      if (delivered?.term === node.term && mayRestore) {
        needed = Math.min(needed, Math.max(matchIndex, delivered.index));
      } else if (recentlyActive || silentMs < electionTimeoutMs) {
        // The core clears `recentlyActive` at each check of its quorum, however well the follower answers.
        needed = Math.min(needed, matchIndex);
      }
    }
    return needed;
  }

  /** How large the state is at least, by the snapshots that were sent, in bytes. */
  get sentBytes(): number {
    return Math.max(this.#deliveredBytes, ...this.sending.map(({ ackedBytes }) => ackedBytes));
  }

  /** The index of the last snapshot that `peer` has received in full in this term, or `none`. */
  deliveredIndex(peer: NodeId): LogIndex {
    const delivered = this.#delivered.get(peer);
    return delivered?.term === this.#deps.node.term ? delivered.index : none;
  }

  /** Handles each `install-snapshot` among the `messages` of a Ready, and returns the others. */
  sendInstalls(messages: readonly Message[]): readonly Message[] {
    for (const message of messages) if (isInstall(message)) this.send(message);
    return messages.filter((message) => !isInstall(message));
  }

  /** Handles an `install-snapshot` from a Ready: sends the state that belongs to it. */
  send(message: InstallSnapshot): void {
    // The follower waits for a leader with state, to which a witness hands over as soon as it can.
    if (this.#isStopped || this.#deps.witnesses?.().own !== undefined) return;
    const { to: peer, term, snapshot } = message;
    this.#pauses.get(peer)?.cancel();
    this.#pauses.delete(peer);
    const before = this.#streams.get(peer);
    // An older snapshot will do, as long as the log continues from its end.
    const { firstIndex } = this.#deps.node.status();
    if (before?.purpose.term === term && before.index + 1 >= firstIndex) return;
    if (before !== undefined) this.#cancel(before);
    const streamId = ++this.#lastStreamId;
    const stream = new SnapshotStream(
      { peer, streamId, term, index: snapshot.index },
      {
        clock: this.#deps.clock,
        options: this.#options,
        throttle: this.#throttle,
        open: () => this.#open(peer, () => this.#streams.get(peer)?.purpose.streamId === streamId),
        close: (source) => this.#close(source),
        hasQueued: (to) => (this.#deps.network.queuedBytes?.(to) ?? 0) > 0,
        sendOffer: (to, offer) =>
          this.#deps.network.send(to, encodeFrame("snapshot-offer", encodeSnapshotOffer(offer))),
        sendChunk: (to, chunk, onSent) =>
          this.#deps.network.send(
            to,
            encodeFrame("snapshot-chunk", encodeSnapshotChunk(chunk)),
            onSent,
          ),
        onEnded: (ended, ending) => this.#onEnded(ended, ending),
        resume: (work) => this.#deps.resume(work),
      },
    );
    this.#streams.set(peer, stream);
  }

  /** Handles what `peer` reports about a stream. */
  onReceipt(peer: NodeId, receipt: SnapshotReceipt): void {
    const stream = this.#streams.get(peer);
    if (stream?.purpose.streamId === receipt.streamId) stream.onReceipt(receipt);
  }

  onConnected(peer: NodeId): void {
    this.#streams.get(peer)?.onConnected();
  }

  onDisconnected(peer: NodeId): void {
    this.#streams.get(peer)?.onDisconnected();
  }

  /** Ends the streams of a leadership that is over. Call this before asking the core for a Ready. */
  observe(): void {
    if (this.#streams.size === 0) return;
    const { term, role } = this.#deps.node;
    for (const stream of [...this.#streams.values()]) {
      if (role !== "leader" || stream.purpose.term !== term) this.#cancel(stream);
    }
  }

  /** Stops sending to a node that is no longer a member. */
  forget(peer: NodeId): void {
    this.#delivered.delete(peer);
    const stream = this.#streams.get(peer);
    if (stream !== undefined) this.#cancel(stream);
    this.#pauses.get(peer)?.cancel();
    this.#pauses.delete(peer);
  }

  /**
   * Ends all streams without reporting anything. Resolves when nothing is left running but a call of
   * the state machine that hangs.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const pause of this.#pauses.values()) pause.cancel();
    this.#pauses.clear();
    for (const stream of [...this.#streams.values()]) this.#cancel(stream);
    if (this.#leaving.size === 0) return;
    await new Scope(this.#deps.clock).within(closeWaitMs, Promise.all(this.#leaving));
  }

  #onEnded(stream: SnapshotStream, ending: StreamEnding): void {
    const { peer, term } = stream.purpose;
    const { index } = stream;
    this.#cancel(stream);
    const task = this.#deps.background.task("send-snapshot", peer);
    if (ending.kind === "installed") {
      task.clear();
      this.#delivered.set(peer, stream.purpose);
      // A follower that already had the snapshot has acknowledged none of it.
      if (stream.ackedBytes > 0) this.#deliveredBytes = stream.ackedBytes;
      this.#report(peer, term, true);
      this.#deps.onSent(peer, index, this.#deps.clock.now() - stream.beganAt);
      return;
    }
    const failure = asFailure(ending.error);
    const pauseMs = task.fail(failure, this.#options.snapshotRetryMs, () =>
      this.#needsSnapshot(peer),
    );
    const pause = this.#deps.clock.setTimer(pauseMs, () =>
      this.#deps.resume(() => {
        this.#pauses.delete(peer);
        this.#report(peer, term, false);
      }),
    );
    this.#pauses.set(peer, pause);
    this.#deps.onGivenUp(peer, failure);
  }

  #needsSnapshot(peer: NodeId): boolean {
    const { progress, firstIndex } = this.#deps.node.status();
    return progress.some(({ id, matchIndex }) => id === peer && matchIndex + 1 < firstIndex);
  }

  async #close(source: SnapshotSource): Promise<void> {
    // A file that was only read has nothing to lose.
    if (!(source instanceof PinnedSource)) return source.close().catch(ignoreError);
    const task = this.#deps.background.task("release-state");
    try {
      const what = "`chunks` to end and `release` to return";
      await task.watch(what, this.#options.snapshotStallMs, source.close());
      task.clear();
    } catch (error) {
      task.fail(asFailure(error));
    }
  }

  #report(peer: NodeId, term: Term, ok: boolean): void {
    if (this.#deps.node.term !== term) return;
    this.#deps.node.reportSnapshot(peer, ok);
    this.#deps.wake();
  }

  #cancel(stream: SnapshotStream): void {
    this.#streams.delete(stream.purpose.peer);
    const leaving = stream.cancel().then(() => {
      this.#leaving.delete(leaving);
      if (!this.#isStopped) this.#deps.resume(() => this.#deps.onReleased());
    });
    this.#leaving.add(leaving);
  }

  /**
   * The newest snapshot: the stored one, or the current state if the state machine keeps it itself.
   * `isWanted` says whether its stream still runs.
   */
  async #open(peer: NodeId, isWanted: () => boolean): Promise<SnapshotSource> {
    const { newest } = this.#deps.store;
    assert(newest !== undefined, "who has forgotten a part of the log has a snapshot of it");
    const witnesses = this.#deps.witnesses?.();
    if (witnesses?.isWitness(peer) === true) {
      if (witnesses.keeper?.maySkip(peer, newest.snapshot.index) === true) {
        return statelessSource(newest, this.#deps.random);
      }
      const reason =
        "the witness must wait until the new voters have the entries that it would skip";
      throw new RaftError("unavailable", reason);
    }
    if (!newest.external) return storedSource(await this.#deps.store.read(newest));
    return new Promise((resolve, reject) => {
      this.#deps.interrupt({
        run: () => this.#pin(peer, isWanted).then(resolve, reject),
        onStopped: () => reject(new RaftError("closed", "the replica was closed")),
      });
    });
  }

  /** Called between applies, and none begins before this ends, so the state is that at the current index. */
  async #pin(peer: NodeId, isWanted: () => boolean): Promise<SnapshotSource> {
    const { snapshots } = this.#deps.stateMachine;
    if (snapshots?.kind !== "durable") {
      throw new RaftError("snapshot_failed", "the stored snapshot has no content");
    }
    const snapshot = this.#deps.node.snapshotPoint();
    const members = this.#deps.members();
    const id = newSnapshotId(this.#deps.random);
    const task = this.#deps.background.task("send-snapshot", peer);
    const watch: Watch = (what, step) => task.watch(what, this.#options.snapshotStallMs, step);
    const pinning = orFailed(() => snapshots.pin());
    const pinned = await watch(pinWait, pinning);
    const pause = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#deps.clock.defer(resolve));
      if (!isWanted()) throw new RaftError("closed", "the snapshot is no longer being sent");
    };
    return new PinnedSource({ snapshot, members, id }, pinned, pause, watch);
  }
}

function asFailure(error: unknown): RaftError {
  return error instanceof RaftError ? error : failureOf("snapshot_failed", error);
}
