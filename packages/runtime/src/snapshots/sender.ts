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
import { isPassingDiskError } from "@quorate/wal";
import type { SnapshotReceipt } from "@quorate/wire";
import { randomUint52 } from "../base/random.ts";
import type { ComponentsWith } from "../base/components.ts";
import { failureOf } from "../api/failure.ts";
import { Scope } from "../time/scope.ts";
import type { SnapshotSending } from "../api/status.ts";
import type { Timer } from "../api/ports.ts";
import { orFailed, type Watch } from "./content.ts";
import {
  newSnapshotId,
  PinnedSource,
  type SnapshotSource,
  statelessSource,
  storedSource,
} from "./source.ts";
import { SnapshotStream, type StreamEnding, type StreamPurpose } from "./stream.ts";
import { SnapshotThrottle } from "./throttle.ts";
import { LazyMap, LazySet } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";
import { pinWait } from "../api/peer-texts.ts";
import { closeWaitMs } from "../state/close-wait.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "members" | "witnesses",
  CoreOf<"snapshots">
>;

/**
 * For how many times `snapshotStallMs` the log is kept for a silent follower that was sent a snapshot. A
 * synchronous restore silences its process.
 */
const restoreStallCount = 10;

/**
 * Sends snapshots to followers that need entries from before the start of the log (§7): one stream to each,
 * in chunks, with a limited window per stream and a limited bandwidth for all together.
 *
 * Every `install-snapshot` that the core hands out is answered by one `reportSnapshot`: at once when the
 * follower has it, and after a pause when it was given up, so that a follower that cannot accept one is not
 * tried again and again without a break. If the core asks again before that, whether or not the stream still
 * runs, the one report answers both. Nothing is reported once the leadership is over: it is forgotten.
 *
 * A stream is given up after a refusal, or after `snapshotStallMs` without progress, not counting the time
 * to pin and read the state. If the core asks again, a stream continues as long as the log reaches back to
 * its snapshot. Otherwise the newest snapshot replaces it.
 */
export class SnapshotSender {
  readonly #components: UsedComponents;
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

  constructor(components: UsedComponents) {
    const { options } = components;
    this.#components = components;
    this.#throttle = new SnapshotThrottle(
      components.clock,
      options.snapshotBytesPerSecond,
      components.loop.resume,
    );
    // Ids start anywhere in [0, 2^52), so that a receipt for an earlier run matches nothing.
    this.#lastStreamId = randomUint52(options.random);
  }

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
    const { node, network } = this.#components;
    const { electionTimeoutMs } = this.#components.options;
    let needed = Number.POSITIVE_INFINITY;
    // A pinned state is newer than the snapshot that the core asked for, but the core continues from
    // the latter.
    for (const { purpose } of this.#streams.values()) needed = Math.min(needed, purpose.index);
    for (const { id, kind, recentlyActive, matchIndex } of node.status().progress) {
      if (kind === "snapshot") continue;
      const silentMs = network.contacts.silentMs(id);
      const delivered = this.#delivered.get(id);
      const mayRestore = silentMs < restoreStallCount * this.#components.options.snapshotStallMs;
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
    return delivered?.term === this.#components.node.term ? delivered.index : none;
  }

  /** Handles each `install-snapshot` among the `messages` of a Ready, and returns the others. */
  sendInstalls(messages: readonly Message[]): readonly Message[] {
    if (!messages.some(isInstall)) return messages;
    for (const message of messages) if (isInstall(message)) this.send(message);
    return messages.filter((message) => !isInstall(message));
  }

  /** Handles an `install-snapshot` from a Ready: sends the state that belongs to it. */
  send(message: InstallSnapshot): void {
    // The follower waits for a leader with state, to which a witness hands over as soon as it can.
    if (this.#isStopped || this.#components.witnesses.own !== undefined) return;
    const { to: peer, term, snapshot } = message;
    assert(
      snapshot.index <= this.#components.node.commitIndex,
      "I14: only what is committed is sent as a snapshot",
    );
    this.#pauses.get(peer)?.cancel();
    this.#pauses.delete(peer);
    const before = this.#streams.get(peer);
    // An older snapshot will do, as long as the log continues from its end.
    const { firstIndex } = this.#components.node.status();
    if (before?.purpose.term === term && before.index + 1 >= firstIndex) return;
    if (before !== undefined) this.#cancel(before);
    this.#begin(peer, term, snapshot.index);
  }

  /**
   * Sends the witness `peer` a snapshot of what is applied, although the log has the entries that it lacks.
   * Returns false if another one is on its way, or has just failed.
   */
  skip(peer: NodeId): boolean {
    if (this.#isStopped || this.#streams.has(peer) || this.#pauses.has(peer)) return false;
    const { term, appliedIndex } = this.#components.node;
    this.#begin(peer, term, appliedIndex);
    return true;
  }

  isSending(peer: NodeId): boolean {
    return this.#streams.has(peer);
  }

  #begin(peer: NodeId, term: Term, index: LogIndex): void {
    assert(!this.#streams.has(peer), "a follower has one stream at a time");
    assert(!this.#pauses.has(peer), "no stream begins during a pause");
    const streamId = ++this.#lastStreamId;
    const purpose = { peer, streamId, term, index };
    const stream = new SnapshotStream(purpose, this.#components, {
      throttle: this.#throttle,
      open: () => this.#open(peer, () => this.#streams.get(peer)?.purpose.streamId === streamId),
      close: (source) => this.#close(source),
      onEnded: (ended, ending) => this.#onEnded(ended, ending),
    });
    this.#streams.set(peer, stream);
  }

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
    const { term, role } = this.#components.node;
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
    await new Scope(this.#components.clock).within(closeWaitMs, Promise.all(this.#leaving));
  }

  #onEnded(stream: SnapshotStream, ending: StreamEnding): void {
    const { peer, term } = stream.purpose;
    assert(this.#streams.get(peer) === stream, "a stream that was replaced reports nothing");
    const { index } = stream;
    this.#cancel(stream);
    const task = this.#components.background.task("send-snapshot", peer);
    if (ending.kind === "installed") {
      task.clear();
      this.#delivered.set(peer, stream.purpose);
      // A follower that already had the snapshot has acknowledged none of it.
      if (stream.ackedBytes > 0) this.#deliveredBytes = stream.ackedBytes;
      this.#report(peer, term, true);
      const ms = this.#components.clock.now() - stream.beganAt;
      this.#components.events.emit({ kind: "snapshot-sent", peer, index, ms });
      return;
    }
    const failure = asFailure(ending.error);
    this.#components.loop.stopIfDamaged(failure);
    if (this.#isStopped) return;
    const pauseMs = task.fail(failure, this.#components.options.snapshotRetryMs, () =>
      this.#needsSnapshot(peer),
    );
    const pause = this.#components.loop.after(pauseMs, () => {
      this.#pauses.delete(peer);
      this.#report(peer, term, false);
    });
    this.#pauses.set(peer, pause);
    // A damaged or unreadable snapshot is of no use to anybody, so a new one is taken to replace it.
    const { snapshotter } = this.#components.snapshots;
    const isUnreadable =
      ending.kind === "given-up" &&
      isPassingDiskError(failure) &&
      this.#components.background.keepsFailing("send-snapshot", peer);
    if (failure.code === "corrupt" || (isUnreadable && !snapshotter.isBusy)) snapshotter.need();
    this.#components.events.emit({ kind: "snapshot-given-up", peer, error: failure });
  }

  #needsSnapshot(peer: NodeId): boolean {
    const { progress, firstIndex } = this.#components.node.status();
    return progress.some(({ id, matchIndex }) => id === peer && matchIndex + 1 < firstIndex);
  }

  async #close(source: SnapshotSource): Promise<void> {
    // A file that was only read has nothing to lose.
    if (!(source instanceof PinnedSource)) return source.close().catch(ignoreError);
    const task = this.#components.background.task("release-state");
    try {
      const what = "`chunks` to end and `release` to return";
      await task.watch(what, this.#components.options.snapshotStallMs, source.close());
      task.clear();
    } catch (error) {
      task.fail(asFailure(error));
      this.#components.loop.stopIfDamaged(error);
    }
  }

  #report(peer: NodeId, term: Term, ok: boolean): void {
    if (this.#components.node.term !== term) return;
    this.#components.node.reportSnapshot(peer, ok);
    this.#components.loop.wake();
  }

  #cancel(stream: SnapshotStream): void {
    this.#streams.delete(stream.purpose.peer);
    const leaving = stream.cancel().then(() => {
      this.#leaving.delete(leaving);
      // The stream needs neither its snapshot nor the log after it any more.
      const { loop, snapshots } = this.#components;
      if (!this.#isStopped) loop.resume(() => snapshots.compactor.compact());
    });
    this.#leaving.add(leaving);
  }

  /**
   * The newest snapshot: the stored one, or the current state if the state machine keeps it itself.
   * `isWanted` says whether its stream still runs.
   */
  async #open(peer: NodeId, isWanted: () => boolean): Promise<SnapshotSource> {
    if (this.#components.members.isWitness(peer)) return this.#openStateless(peer);
    const { newest } = this.#components.store;
    assert(newest !== undefined, "who has forgotten a part of the log has a snapshot of it");
    if (!newest.external) return storedSource(await this.#components.store.read(newest));
    return new Promise((resolve, reject) => {
      this.#components.state.interrupt({
        run: () => this.#pin(peer, isWanted).then(resolve, reject),
        onStopped: () => reject(new RaftError("closed", "the replica was closed")),
      });
    });
  }

  /** A witness needs no state, so it can skip all that is applied, or else what the stored snapshot covers. */
  #openStateless(peer: NodeId): SnapshotSource {
    const { node, store, members, witnesses, options } = this.#components;
    const applied = { snapshot: node.snapshotPoint(), members: members.encodedTable() };
    const allowed = [applied, store.newest].find(
      (one) => one !== undefined && witnesses.keeper?.maySkip(peer, one.snapshot.index) === true,
    );
    if (allowed !== undefined) return statelessSource(allowed, options.random);
    const reason = "the witness must wait until the new voters have the entries that it would skip";
    throw new RaftError("unavailable", reason);
  }

  /** Called between applies, and none begins before this ends, so the state is that at the current index. */
  async #pin(peer: NodeId, isWanted: () => boolean): Promise<SnapshotSource> {
    const { snapshots } = this.#components.options.stateMachine;
    if (snapshots?.kind !== "durable") {
      throw new RaftError("snapshot_failed", "the stored snapshot has no content");
    }
    const snapshot = this.#components.node.snapshotPoint();
    const members = this.#components.members.encodedTable();
    const id = newSnapshotId(this.#components.options.random);
    const task = this.#components.background.task("send-snapshot", peer);
    const watch: Watch = (what, step) =>
      task.watch(what, this.#components.options.snapshotStallMs, step);
    const pinning = orFailed(() => snapshots.pin());
    const pinned = await watch(pinWait, pinning);
    const pause = async (): Promise<void> => {
      await new Promise<void>((resolve) => this.#components.clock.defer(resolve));
      if (!isWanted()) throw new RaftError("closed", "the snapshot is no longer being sent");
    };
    return new PinnedSource({ snapshot, members, id }, pinned, pause, watch);
  }
}

function asFailure(error: unknown): RaftError {
  return error instanceof RaftError ? error : failureOf("snapshot_failed", error);
}

function isInstall(message: Message): message is InstallSnapshot {
  return message.kind === "install-snapshot";
}
