import {
  assert,
  type InstallSnapshot,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  sameBytes,
  type Snapshot,
  type Term,
} from "@quorate/core";
import { isPassingDiskError, type StoredSnapshot } from "@quorate/wal";
import {
  encodeFrame,
  encodeSnapshotReceipt,
  type SnapshotChunk,
  type SnapshotOffer,
} from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { SnapshotReceiving } from "../api/status.ts";
import type { Restorable } from "../state/apply-queue.ts";
import type { Timer } from "../api/ports.ts";
import { inboxOf } from "../api/state-machine.ts";
import { InboxStore } from "./inbox-store.ts";
import { IncomingSnapshot } from "./incoming.ts";
import { restorableOf } from "./restore.ts";
import { isStateless } from "./source.ts";
import { Scope } from "../time/scope.ts";
import { LazySet } from "../time/lazy-collections.ts";
import type { CoreOf } from "../api/core.ts";

type UsedComponents = ComponentsWith<never, CoreOf<"snapshots">>;

/** Identifies a stream: who sends it, and its id. */
interface Stream {
  readonly from: NodeId;
  readonly streamId: number;
  /** The term in which the sender leads. */
  readonly term: Term;
}

/** A snapshot that is being received. */
interface Incoming {
  readonly download: IncomingSnapshot;
  /** The stream that currently delivers it. */
  stream: Stream;
  /** The length of the content; 0 if unknown. */
  readonly bytes: number;
  progressAt: number;
}

/** A partial snapshot that nobody continues is kept for this many times `snapshotStallMs`. */
const keptStallCount = 4;

/**
 * Receives snapshots from the leader, one at a time:
 *
 *     offer ──► a file, chunk by chunk ──► verified, durable ──► the core ──► the state machine
 *
 * A state machine with an inbox takes the place of the file: see `InboxStore`.
 *
 * The core learns of a snapshot only once it is durable here. If the connection breaks, or the sender loses
 * its leadership, the part that was received is kept: the next node that offers the same snapshot continues
 * from there. A newer snapshot replaces it. None is accepted while an earlier one still waits for the state
 * machine.
 *
 * The refusals are `not_leader` for a sender with an old term, `busy` for such a second snapshot, `corrupt`
 * for a wrong checksum, and `disk_full` if it does not fit even into the reserve. A snapshot that is not
 * ahead of the commit index changes nothing, and counts as installed. If the log has the snapshot's last
 * entry, the log stays, and nothing is restored.
 */
export class SnapshotReceiver {
  /** Present if the state machine has an inbox. */
  readonly inbox: InboxStore | undefined;
  readonly #components: UsedComponents;
  #incoming: Incoming | undefined;
  /** The snapshot that the core has, but the state machine does not have yet. */
  #installing: StoredSnapshot | undefined;
  /** When that snapshot was received. */
  #installingAt = 0;
  /** The last stored snapshot that the core was given, whether or not it has taken it. */
  #offered: StoredSnapshot | undefined;
  /** Partial files that are being removed. */
  readonly #leaving = new LazySet<Promise<void>>();
  #timer: Timer | undefined;
  /** Ends the pauses of a restore. Created by the first one. */
  #pauses: Scope | undefined;
  #isStopped = false;

  constructor(components: UsedComponents) {
    this.#components = components;
    const inbox = inboxOf(components.options.stateMachine);
    this.inbox = inbox && new InboxStore(inbox, components);
  }

  /** The snapshot that is being received, if any. */
  get receiving(): SnapshotReceiving | undefined {
    if (this.#incoming === undefined) return undefined;
    const { download, stream, bytes } = this.#incoming;
    const { index } = download.metadata.snapshot;
    return { from: stream.from, index, receivedBytes: download.receivedBytes, bytes };
  }

  /** Handles the offer of a snapshot: a new one, or one to continue. */
  onOffer(from: NodeId, offer: SnapshotOffer): void {
    if (this.#isStopped) return;
    const { streamId, term, snapshot } = offer;
    const stream = { from, streamId, term };
    const incoming = this.#incoming;
    const { options, node } = this.#components;
    if (term < Math.max(node.term, incoming?.stream.term ?? 0)) {
      this.#refuse(stream, deposed(term));
    } else if (snapshot.index <= node.commitIndex) {
      this.#answer(stream, 0, "installed");
    } else if (options.stateMachine.snapshots === undefined) {
      const detail = "the state machine cannot be restored from snapshots";
      this.#refuse(stream, new RaftError("snapshot_failed", detail));
    } else if (isStateless(offer.snapshotId) && options.isWitness !== true) {
      this.#refuse(stream, new RaftError("snapshot_failed", "the snapshot is meant for a witness"));
    } else if (this.#installing !== undefined) {
      const detail = `the snapshot at ${this.#installing.snapshot.index} is still being restored`;
      this.#refuse(stream, new RaftError("busy", detail));
    } else if (!this.#installStored(stream, snapshot)) {
      this.#receive(stream, offer);
    }
  }

  onChunk(from: NodeId, chunk: SnapshotChunk): void {
    const incoming = this.#incoming;
    if (incoming?.stream.streamId !== chunk.streamId || incoming.stream.from !== from) return;
    const { download, stream } = incoming;
    const { node } = this.#components;
    if (stream.term < node.term) {
      // What was received is kept for the next leader, but the rest of this stream is ignored.
      incoming.stream = { ...stream, streamId: none };
      this.#refuse(stream, deposed(stream.term));
    } else if (download.metadata.snapshot.index <= node.commitIndex && !download.isEnding) {
      this.#drop();
      this.#answer(stream, 0, "installed");
    } else {
      download.take(chunk);
    }
  }

  /** The state of the snapshot in a Ready; the snapshot was received earlier. */
  restorable(snapshot: Snapshot): Restorable {
    const { store, node, clock, background } = this.#components;
    return restorableOf(store, snapshot, this.#installing, async (error) => {
      const isWanted = (): boolean => node.appliedIndex < snapshot.index;
      const task = background.task("read-snapshot");
      const pauseMs = task.fail(error, this.#components.options.snapshotRetryMs, isWanted);
      if (!this.#isStopped) await (this.#pauses ??= new Scope(clock)).sleep(pauseMs);
      if (this.#isStopped) throw new RaftError("closed", "the replica was closed during a restore");
    });
  }

  /** The state machine was restored from the snapshot that ends at `index`. `onApplied` follows. */
  onRestored(index: LogIndex): void {
    const ms = this.#components.clock.now() - this.#installingAt;
    this.#components.events.emit({ kind: "snapshot-restored", index, ms });
  }

  /** The state machine has applied everything up to `index`: by commands, if the log held them. */
  onApplied(index: LogIndex): void {
    const installed = this.#installing?.snapshot;
    if (installed !== undefined && installed.index <= index) this.#installing = undefined;
    const download = this.#incoming?.download;
    if (download === undefined || download.isEnding) return;
    // The log has already delivered what the snapshot contains.
    if (download.metadata.snapshot.index <= index) this.#drop();
  }

  /** Accepts nothing more, and drops an incomplete snapshot. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#pauses?.stop();
    this.#drop();
    await Promise.all([...this.#leaving, this.inbox?.stop()]);
  }

  /**
   * Whether a stored snapshot can be used instead: one from a leader that was deposed before the core here
   * could install it. What is committed remains committed in every later term.
   *
   * A state in the inbox is used even if it is older than the offer, since the disk may have no room for another.
   */
  #installStored(stream: Stream, { index }: Snapshot): boolean {
    const { node, store, clock } = this.#components;
    const { newest } = store;
    if (newest === undefined) return false;
    const isEnough = newest.snapshot.index >= index;
    const isUnused = newest.snapshot.index > node.commitIndex && newest !== this.#offered;
    const isUsable =
      this.inbox?.holds(newest) === true ? isEnough || isUnused : isEnough && !newest.external;
    if (isUsable) this.#install(stream, newest, clock.now(), newest.contentBytes);
    return isUsable;
  }

  #receive(stream: Stream, offer: SnapshotOffer): void {
    const incoming = this.#incoming;
    if (incoming !== undefined) {
      if (sameBytes(incoming.download.metadata.id, offer.snapshotId)) {
        incoming.stream = stream;
        // Its sender has not given up, however slow it is.
        incoming.progressAt = this.#components.clock.now();
        if (incoming.download.isOpen) this.#answerMore(incoming);
        return;
      }
      const { from, term, streamId } = incoming.stream;
      const isOvertaken =
        from === stream.from && term === stream.term && streamId > stream.streamId;
      if (isOvertaken) return;
      if (incoming.download.isEnding) {
        this.#refuse(stream, new RaftError("busy", "another snapshot is being written to disk"));
        return;
      }
      this.#drop();
    }
    this.#begin(stream, offer);
  }

  #begin(stream: Stream, { snapshotId, snapshot, members, bytes }: SnapshotOffer): void {
    assert(
      this.#incoming === undefined && this.#timer === undefined,
      "one snapshot is received at a time",
    );
    assert(
      this.#installing === undefined,
      "no snapshot is received while one waits to be restored",
    );
    const { clock, store } = this.#components;
    const beganAt = clock.now();
    // Copied: the bytes of the offer are part of a frame, which would otherwise be kept in memory.
    const id = snapshotId.slice();
    const metadata = { snapshot, members: members.slice(), id, external: isStateless(id) };
    const download = new IncomingSnapshot(this.inbox ?? store, metadata, bytes, {
      windowBytes: this.#components.options.snapshotWindowBytes,
      onOpened: () => this.#answerMore(incoming),
      onWritten: () => {
        incoming.progressAt = clock.now();
        this.#answerMore(incoming);
      },
      onStored: (stored) => {
        assert(this.#incoming === incoming, "a snapshot that was dropped is not installed");
        this.#forget();
        this.#install(incoming.stream, stored, beganAt, download.receivedBytes);
      },
      onFailed: (error) => {
        assert(this.#incoming === incoming, "a snapshot that was dropped reports nothing");
        this.#forget();
        this.#onFailed(incoming.stream, error);
      },
      resume: this.#components.loop.resume,
    });
    const incoming: Incoming = { download, stream, bytes, progressAt: beganAt };
    this.#incoming = incoming;
    this.#armTimer();
  }

  /**
   * Hands a durable snapshot to the core, as a message from its sender. It was first offered at `beganAt`, and its
   * content has `bytes`.
   */
  #install(stream: Stream, stored: StoredSnapshot, beganAt: number, bytes: number): void {
    const { node, clock } = this.#components;
    const { from, term } = stream;
    const { snapshot } = stored;
    if (term < node.term) {
      this.#refuse(stream, deposed(term));
      return;
    }
    this.#offered = stored;
    const message: InstallSnapshot = {
      kind: "install-snapshot",
      from,
      to: node.id,
      term,
      snapshot,
    };
    try {
      node.step(message);
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#refuse(stream, error);
      return;
    }
    if (node.commitIndex < snapshot.index) {
      this.#refuse(stream, new RaftError("snapshot_failed", "the node does not take the snapshot"));
      return;
    }
    if (node.appliedIndex < snapshot.index) this.#installing = stored;
    this.#installingAt = clock.now();
    this.#answer(stream, bytes, "installed");
    this.#components.events.emit({
      kind: "snapshot-received",
      peer: from,
      index: snapshot.index,
      bytes,
      ms: this.#installingAt - beganAt,
    });
    this.#components.loop.wake();
  }

  #onFailed(stream: Stream, error: unknown): void {
    const isHarmless =
      isPassingDiskError(error) || (error instanceof RaftError && harmlessCodes.has(error.code));
    if (isHarmless) this.#refuse(stream, error);
    else this.#components.loop.onStorageFailed(error);
  }

  /** Gives up on the snapshot that is being received, if any, and removes its file. */
  #drop(): void {
    const incoming = this.#incoming;
    if (incoming === undefined) return;
    this.#forget();
    const leaving = incoming.download.discard().then(
      () => {
        this.#leaving.delete(leaving);
      },
      (error: unknown) => {
        this.#leaving.delete(leaving);
        const { loop } = this.#components;
        if (!this.#isStopped) loop.resume(() => loop.onStorageFailed(error));
      },
    );
    this.#leaving.add(leaving);
  }

  #forget(): void {
    this.#incoming = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Starts the timer after which a partial snapshot that nobody continues is removed. */
  #armTimer(): void {
    const incoming = this.#incoming;
    if (incoming === undefined) return;
    const { options, clock, loop } = this.#components;
    const leftMs = incoming.progressAt + keptStallCount * options.snapshotStallMs - clock.now();
    if (leftMs <= 0 && !incoming.download.isEnding) {
      this.#drop();
      return;
    }
    this.#timer = loop.after(Math.max(leftMs, options.snapshotStallMs), () => this.#armTimer());
  }

  #answerMore({ stream, download }: Incoming): void {
    this.#answer(stream, download.receivedBytes, "more");
  }

  #answer({ from, streamId }: Stream, received: number, state: "more" | "installed"): void {
    // A write was in progress when its leader was deposed: nobody waits for the result.
    if (streamId === none) return;
    const receipt = encodeSnapshotReceipt({ streamId, received, state });
    this.#components.options.network.send(from, encodeFrame("snapshot-receipt", receipt));
  }

  #refuse({ from, streamId }: Stream, error: RaftError): void {
    const { code, reason: message } = error;
    const receipt = { streamId, received: 0, state: "refused", code, message } as const;
    if (streamId !== none) {
      const payload = encodeSnapshotReceipt(receipt);
      this.#components.options.network.send(from, encodeFrame("snapshot-receipt", payload));
    }
    if (error.code !== "busy" && error.code !== "not_leader") {
      const { node, background } = this.#components;
      const { commitIndex } = node;
      // A node that has moved on has got a snapshot, or has done without.
      background.task("receive-snapshot").fail(error, 0, () => node.commitIndex === commitIndex);
    }
    this.#components.events.refuse(from, error);
  }
}

/** What can go wrong with a single snapshot although the disk is sound. */
const harmlessCodes: ReadonlySet<string> = new Set([
  "disk_full",
  "corrupt",
  "snapshot_failed",
  "invalid_argument",
  "closed",
]);

function deposed(term: Term): RaftError {
  return new RaftError("not_leader", `the leader of term ${term} was deposed`);
}
