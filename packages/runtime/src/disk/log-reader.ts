import {
  type AppendEntries,
  assert,
  at,
  type Entry,
  entryMemoryBytes,
  idOf,
  isHollow,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  RaftError,
  totalEntryBytes,
} from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import type { CoreOf } from "../api/core.ts";
import type { RoomsWith } from "../base/rooms.ts";
import type { BackgroundTask } from "../api/background.ts";
import { failureOf } from "../api/failure.ts";
import { LogMeter } from "../state/log-meter.ts";
import { LazyMap, LazySet } from "../time/lazy-collections.ts";

type UsedRooms = RoomsWith<"network" | "state" | "snapshots", CoreOf<"disk">>;

/** Work for one follower or for the state machine that waits for the disk, in order. */
interface Lane<Work> {
  /** The first is being read. */
  waiting: Work[];
  /** The entries that the last read gave beyond what was needed. */
  ahead: readonly Entry[];
  /** Whether a read has ended since the last tick. */
  wasUsed: boolean;
}

/** The tail is shortened in steps of this share of it. */
const stepShare = 1 / 4;
/**
 * How many entries from the disk are sent or applied at once. The core hands out tens of thousands of short
 * ones together, and the garbage collector would copy each of them while it waits for the rest to be read.
 */
export const pieceCountMax = 4096;
/** How many calls of `fetch` may wait for the disk. */
export const fetchCountMax = 8;

/**
 * Keeps only the recent end of the log in memory, and reads the rest from the disk when it is needed.
 *
 * The core decides as if it had the whole log, but hands out evicted commands as hollow entries. They are
 * replaced here, on their way to a follower or to the state machine:
 *
 *     appends ────► a lane for each follower ──► sender
 *     committed ──► one lane ──────────────────► apply queue
 *
 * Only committed entries are evicted, so what is read is right whatever has happened meanwhile. To the
 * protocol, an append that waits here is delayed, and one that is dropped here is lost. The core limits the
 * lanes: that of a follower by what may be in flight, and the other by `applyBytesMax`.
 */
export class LogReader {
  readonly #rooms: UsedRooms;
  /** Hears of the reads that are repeated after a transient error. */
  readonly #task: BackgroundTask;
  /** How much memory the applied entries may take. */
  readonly #tailBytes: number;
  /** Measures the memory of the applied entries. */
  readonly #meter: LogMeter;
  readonly #followers = new LazyMap<NodeId, Lane<AppendEntries>>();
  #applying: Lane<readonly Entry[]> = newLane();
  /** The reads under way. None of them rejects. */
  readonly #reads = new LazySet<Promise<void>>();
  /** The reads that met a transient error, and begin again at the next tick. */
  readonly #retries: (() => void)[] = [];
  #fetchCount = 0;
  #isStopped = false;

  constructor(rooms: UsedRooms) {
    const tailBytes = rooms.options.logTailBytes;
    this.#task = rooms.background.task("read-log");
    this.#rooms = rooms;
    this.#tailBytes = tailBytes;
    this.#meter = new LogMeter(Math.ceil((tailBytes * stepShare) / 4), none);
  }

  /** Whether a read waits for the next tick. */
  get needsTicks(): boolean {
    return this.#retries.length > 0;
  }

  /** Whether any entries wait here for the disk. */
  get isReading(): boolean {
    return this.#reads.size > 0 || this.needsTicks;
  }

  /** Counts applied entries, at least one. `evict` follows once the core knows of them. */
  onEntriesApplied(entries: readonly Entry[]): void {
    const bytes = totalEntryBytes(entries) + entries.length * entryMemoryBytes;
    this.#meter.add(at(entries, entries.length - 1).index, bytes);
  }

  /** Evicts the oldest applied entries, if they take too much memory. */
  evict(): void {
    if (this.#meter.bytesAfter(none) <= this.#tailBytes) return;
    const index = this.#meter.indexLeaving(this.#tailBytes * (1 - stepShare));
    this.#meter.restartAfter(index);
    this.#rooms.node.evict(index);
  }

  /** Returns those of `messages` that can be sent now. The others are sent later, or dropped. */
  sendable(messages: readonly Message[]): readonly Message[] {
    if (this.#followers.size === 0 && !messages.some(this.#needsDisk)) return messages;
    return messages
      .flatMap<Message>((message) => (this.#needsDisk(message) ? shortAppendsOf(message) : message))
      .filter((message) => message.kind !== "append-entries" || !this.#holds(message));
  }

  /** Whether the committed `entries` have to wait for the disk. They are then applied later. */
  holdsCommitted(entries: readonly Entry[]): boolean {
    const { waiting } = this.#applying;
    if (entries.length === 0 || (waiting.length === 0 && !this.#hasHollow(entries))) return false;
    const wasIdle = waiting.length === 0;
    for (const piece of piecesOf(entries)) waiting.push(piece);
    if (wasIdle) this.#applyNext(this.#applying);
    return true;
  }

  /** A snapshot replaces the log, and with it the committed entries that still wait for the disk. */
  onInstall(): void {
    this.#applying = newLane();
  }

  /**
   * Calls `then` with `entries`, none of them hollow, or with undefined if the disk no longer has them all.
   * It is not called if the disk fails. Throws `busy` if too many such calls wait.
   */
  fetch(entries: readonly Entry[], then: (whole: readonly Entry[] | undefined) => void): void {
    if (this.#fetchCount >= fetchCountMax) {
      throw new RaftError("busy", `${this.#fetchCount} calls are waiting for entries of the log`);
    }
    this.#fetchCount++;
    this.#fill(entries, newLane(), (whole) => {
      this.#fetchCount--;
      then(whole);
    });
  }

  /** Repeats the reads that met a transient error, and drops what was read ahead for lanes that are idle. */
  onTicks(): void {
    if (this.needsTicks) for (const retry of this.#retries.splice(0)) retry();
    if (!isInUse(this.#applying)) this.#applying.ahead = nothing;
    if (this.#followers.size === 0) return;
    for (const [peer, lane] of this.#followers) {
      if (!isInUse(lane)) this.#followers.delete(peer);
    }
  }

  /** Reads nothing more. Resolves when the reads under way are over. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#reads);
  }

  readonly #needsDisk = (message: Message): message is AppendEntries =>
    message.kind === "append-entries" && this.#hasHollow(message.entries);

  #hasHollow(entries: readonly Entry[]): boolean {
    const first = entries[0];
    if (first === undefined || first.index > this.#rooms.node.evictedIndex) return false;
    return entries.some(isHollow);
  }

  /** Whether `append` cannot be sent now: it lacks data, or would overtake one that does. */
  #holds(append: AppendEntries): boolean {
    const lane = this.#followers.get(append.to) ?? newLane();
    const { waiting } = lane;
    const [first] = waiting;
    if (first === undefined) {
      if (!this.#hasHollow(append.entries)) return false;
      this.#followers.set(append.to, lane);
      waiting.push(append);
      this.#sendNext(lane);
      return true;
    }
    const last = at(waiting, waiting.length - 1);
    if (append.term !== last.term || append.prev.index !== endOf(last)) {
      // The core has restarted from an earlier index or in a new term, so the waiting appends are dropped.
      // The read under way goes on: if each probe restarted it, a slow disk would never finish one.
      waiting.length = 1;
      const isRepeated = append.term === first.term && append.prev.index === first.prev.index;
      if (!isRepeated || endOf(append) !== endOf(first)) waiting.push(append);
    } else if (append.entries.length > 0) {
      waiting.push(append);
    }
    return true;
  }

  #sendNext(lane: Lane<AppendEntries>): void {
    const [append] = lane.waiting;
    if (append === undefined) return;
    const send = (entries: readonly Entry[] | undefined): void => {
      const { node, loop, network, snapshots } = this.#rooms;
      const { role, term } = node;
      lane.waiting.shift();
      if (entries === undefined) {
        lane.waiting = [];
        // The disk no longer has entries that the core may still count on.
        snapshots.compactor.followDisk();
        loop.wake();
      } else if (role === "leader" && term === append.term) {
        network.frameSender.add([{ ...append, entries }]);
        loop.wake();
      }
      if (role !== "leader") lane.waiting = [];
      this.#sendNext(lane);
    };
    // After a transient error, the appends are lost, and the core sends them again.
    this.#fill(append.entries, lane, send, () => (lane.waiting = []));
  }

  #applyNext(lane: Lane<readonly Entry[]>): void {
    const [committed] = lane.waiting;
    if (committed === undefined) return;
    this.#fill(committed, lane, (entries) => {
      if (lane !== this.#applying) return;
      if (entries === undefined) {
        // A snapshot from the leader has replaced these entries. The lane stands still until `onInstall`.
        const { firstIndex } = this.#rooms.node;
        assert(at(committed, 0).index < firstIndex, "only a snapshot takes what is not applied");
        return;
      }
      lane.waiting.shift();
      this.#applyNext(lane);
      this.#rooms.state.queue.push(entries);
      this.#rooms.loop.wake();
    });
  }

  /**
   * Replaces the hollow ones among `entries`, and calls `then` in a later event. After a transient error, it
   * calls `onPassingError` instead, which by default tries again at the next tick.
   */
  #fill(
    entries: readonly Entry[],
    lane: Lane<unknown>,
    then: (whole: readonly Entry[] | undefined) => void,
    onPassingError = (): void => void this.#retries.push(() => this.#fill(entries, lane, then)),
  ): void {
    const end = (work: () => void): void => {
      this.#reads.delete(read);
      lane.wasUsed = true;
      if (!this.#isStopped) this.#rooms.loop.resume(work);
    };
    const read: Promise<void> = this.#filled(entries, lane).then(
      (whole) => {
        this.#task.clear();
        end(() => then(whole));
      },
      (error: unknown) => {
        this.#task.fail(failureOf("storage_failed", error));
        end(
          isPassingDiskError(error)
            ? onPassingError
            : () => this.#rooms.loop.onStorageFailed(error),
        );
      },
    );
    this.#reads.add(read);
  }

  async #filled(entries: readonly Entry[], lane: Lane<unknown>): Promise<Entry[] | undefined> {
    const whole: Entry[] = [];
    for (const entry of entries) {
      if (!isHollow(entry)) {
        whole.push(entry);
        continue;
      }
      if (find(lane.ahead, entry.index) === undefined) {
        if (this.#isStopped) return undefined;
        // What is not evicted yet may still be replaced, so it must not be kept for later.
        const { evictedIndex } = this.#rooms.node;
        const read = await this.#rooms.log.read(entry.index);
        if (read === undefined) return undefined;
        lane.ahead = read.slice(0, Math.max(1, evictedIndex + 1 - entry.index));
      }
      whole.push(checked(find(lane.ahead, entry.index), entry));
    }
    return whole;
  }
}

const nothing: readonly Entry[] = [];

function newLane<Work>(): Lane<Work> {
  return { waiting: [], ahead: nothing, wasUsed: false };
}

function piecesOf(entries: readonly Entry[]): Entry[][] {
  const pieces: Entry[][] = [];
  for (let start = 0; start < entries.length; start += pieceCountMax) {
    pieces.push(entries.slice(start, start + pieceCountMax));
  }
  return pieces;
}

/** Successive appends that together carry the entries of `append`. */
function shortAppendsOf(append: AppendEntries): AppendEntries[] {
  const appends: AppendEntries[] = [];
  let { prev } = append;
  for (const entries of piecesOf(append.entries)) {
    appends.push({ ...append, prev, entries });
    prev = idOf(at(entries, entries.length - 1));
  }
  return appends;
}

/** Whether `lane` has work, or had some since the last call. */
function isInUse(lane: Lane<unknown>): boolean {
  const { wasUsed } = lane;
  lane.wasUsed = false;
  return wasUsed || lane.waiting.length > 0;
}

function endOf({ prev, entries }: AppendEntries): LogIndex {
  return prev.index + entries.length;
}

/** The one of the successive `entries` that has `index`, if there is one. */
function find(entries: readonly Entry[], index: LogIndex): Entry | undefined {
  return entries[index - (entries[0]?.index ?? index)];
}

/** Returns `read` if it is the entry that `hollow` stands for. Throws `corrupt` otherwise. */
function checked(read: Entry | undefined, hollow: Entry): Entry {
  const { term, index, data } = hollow;
  const isSame = read?.term === term && read.kind === "command" && read.data.length === data.length;
  if (isSame) return read;
  throw new RaftError("corrupt", `the log on the disk has another entry than ${term}/${index}`);
}
