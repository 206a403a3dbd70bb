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
} from "@quorate/core";
import { isPassingDiskError } from "@quorate/wal";
import type { CoreOf } from "../api/core.ts";
import type { ComponentsWith } from "../base/components.ts";
import { LogMeter } from "../state/log-meter.ts";
import { LazyMap, LazySet } from "../time/lazy-collections.ts";
import type { BackgroundTask } from "../time/background-task.ts";

type UsedComponents = ComponentsWith<
  "network" | "state" | "snapshots" | "borrower" | "fileWatch",
  CoreOf<"disk">
>;

/** A *lane*: the FIFO queue of work that waits for the disk, for one follower or for the state machine. */
interface Lane<Work> {
  /** The first is being read. */
  waiting: Work[];
  /** The entries that the last read gave beyond what was needed. */
  ahead: readonly Entry[];
  /** Whether a read has ended since the last tick. */
  wasUsed: boolean;
}

/** What becomes of one attempt to replace hollow entries. One of the functions is called in a later event. */
interface Filling {
  /** Whether other members are asked for entries that the disk keeps failing to read. */
  readonly mayBorrow: boolean;
  /** Takes the entries, or undefined if the disk no longer has them all. */
  readonly onRead: (whole: readonly Entry[] | undefined) => void;
  readonly onPassingError: () => void;
}

/**
 * The memory that applied entries may take while no follower lacks them, in bytes. So few entries die before the
 * garbage collector takes them for long-lived, and they still serve a new leader's followers.
 */
export const shortTailBytes: number = 512 * 1024;
/** The tail is shortened in steps of this share of it. */
const stepShare = 1 / 4;
/**
 * How many entries from the disk are sent or applied at once. The core hands out tens of thousands of short
 * ones together, and the garbage collector would copy each of them while it waits for the rest to be read.
 */
export const sliceCountMax = 4096;
/** How many calls of `fetch` may wait for the disk. */
export const fetchCountMax = 8;

/**
 * Keeps only the recent end of the log in memory, and reads the rest from the disk when it is needed.
 *
 * The core decides as if it had the whole log, but hands out evicted commands as *hollow* entries, without their
 * data. They are replaced here, on their way to a follower or to the state machine:
 *
 *     appends ────► a lane for each follower ──► sender
 *     committed ──► one lane ──────────────────► apply queue
 *
 * Only committed entries are evicted, so what is read is right whatever has happened meanwhile. To the
 * protocol, an append that waits here is delayed, and one that is dropped here is lost. The core limits the
 * lanes: that of a follower by what may be in flight, and the other by `applyBytesMax`.
 *
 * A read that fails is repeated. If it keeps failing, as at a bad sector, each further attempt also borrows
 * the entries from another member. If no member has them, a follower is sent a snapshot in their place.
 *
 * One read runs at a time. It takes the batches from one *signpost* (an entry of the log's sparse index) to the next,
 * and what is left of them serves the next append or apply. A start reads and checks the whole log, but evicts as it
 * goes. During a read:
 *
 * - If the leader changes, the appends of the old term are dropped.
 * - If the end of the log is replaced, no evicted entry is affected, and no other entry is kept from a read.
 * - If the log is compacted, segments go only between reads. A follower that needs them is sent a snapshot.
 * - If a snapshot replaces the log, the entries that waited are not applied, since it covers them.
 * - If the read fails, the appends that wait are lost, and the state machine's read is repeated at a tick.
 * - If it finds damage, the replica stops, and its next start repairs the log.
 * - If a segment was deleted, the log is mended without it, or else the replica stops.
 */
export class LogReader {
  readonly #components: UsedComponents;
  /** Hears of the reads that are repeated after a transient error. */
  readonly #task: BackgroundTask;
  /** How much memory the applied entries may take: always, and at a leader whose followers lack them. */
  readonly #tailBytesMin: number;
  readonly #tailBytesMax: number;
  /** Measures the memory of the applied entries. */
  readonly #meter: LogMeter;
  readonly #followers = new LazyMap<NodeId, Lane<AppendEntries>>();
  #applying: Lane<readonly Entry[]> = newLane();
  /** The reads under way. None of them rejects. */
  readonly #reads = new LazySet<Promise<void>>();
  /** The reads that met a transient error, and begin again at the next tick. */
  readonly #retries: (() => void)[] = [];
  /** The entry whose read has failed last. Reads of other entries do not show that the fault is gone. */
  #failedIndex: LogIndex = none;
  #fetchCount = 0;
  #isStopped = false;

  constructor(components: UsedComponents) {
    const { logTailBytes } = components.options;
    this.#task = components.background.task("read-log");
    this.#components = components;
    this.#tailBytesMax = logTailBytes;
    this.#tailBytesMin =
      logTailBytes === Infinity ? Infinity : Math.min(logTailBytes, shortTailBytes);
    this.#meter = new LogMeter(Math.ceil((this.#tailBytesMin * stepShare) / 4), none);
  }

  /** Whether a read waits for the next tick. */
  get needsTicks(): boolean {
    return this.#retries.length > 0;
  }

  /** Whether any entries wait here for the disk. */
  get isReading(): boolean {
    return this.#reads.size > 0 || this.needsTicks;
  }

  /** Counts applied entries, at least one, of `bytes` in total. `evict` follows once the core knows of them. */
  onEntriesApplied(entries: readonly Entry[], bytes: number): void {
    const { index } = at(entries, entries.length - 1);
    this.#meter.add(index, bytes + entries.length * entryMemoryBytes);
  }

  /** Evicts the oldest applied entries, if they take too much memory. */
  evict(): void {
    if (this.#meter.bytes <= this.#tailBytesMin) return;
    const { node } = this.#components;
    // Twice as much, so that none of those entries is among the step that is evicted.
    const lackedBytes = 2 * this.#meter.bytesAfter(node.replicatedIndex);
    const tailBytes = Math.min(Math.max(this.#tailBytesMin, lackedBytes), this.#tailBytesMax);
    if (this.#meter.bytes <= tailBytes) return;
    const index = this.#meter.indexLeaving(tailBytes * (1 - stepShare));
    this.#meter.restartAfter(index);
    node.evict(index);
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
    for (const slice of slicesOf(entries)) waiting.push(slice);
    if (wasIdle) this.#applyNext(this.#applying);
    return true;
  }

  /** A snapshot replaces the log, and with it the committed entries that still wait for the disk. */
  onInstall(): void {
    this.#applying = newLane();
  }

  /**
   * Calls `then` with `entries`, none of them hollow, or with undefined if the disk does not give them all.
   * It is not called if that stops the replica. Throws `busy` if too many such calls wait.
   */
  fetch(entries: readonly Entry[], then: (whole: readonly Entry[] | undefined) => void): void {
    if (this.#fetchCount >= fetchCountMax) {
      throw new RaftError("busy", `${this.#fetchCount} calls are waiting for entries of the log`);
    }
    this.#fetchCount++;
    const onRead = (whole?: readonly Entry[]): void => {
      assert(this.#fetchCount > 0, "a fetch that ends was begun");
      this.#fetchCount--;
      then(whole);
    };
    // The caller asks again, or asks another member. To wait here would use up the calls at a bad sector.
    this.#fill(entries, newLane(), { mayBorrow: false, onRead, onPassingError: onRead });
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
    if (first === undefined || first.index > this.#components.node.evictedIndex) return false;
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
    const onRead = (entries: readonly Entry[] | undefined): void => {
      const { node, loop, network, snapshots } = this.#components;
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
    const onPassingError = (): void => {
      const { background, snapshots } = this.#components;
      // The appends are lost, and the core sends them again.
      lane.waiting = [];
      if (!background.keepsFailing("read-log")) return;
      // Only commands are hollow, and the snapshot of a durable state machine ends with a command.
      snapshots.snapshotter.replaceEntries(append.entries.findLast(isHollow)?.index ?? none);
    };
    this.#fill(append.entries, lane, { mayBorrow: true, onRead, onPassingError });
  }

  #applyNext(lane: Lane<readonly Entry[]>): void {
    const [committed] = lane.waiting;
    if (committed === undefined) return;
    const onRead = (entries: readonly Entry[] | undefined): void => {
      if (lane !== this.#applying) return;
      if (entries === undefined) {
        // A snapshot from the leader has replaced these entries. The lane stands still until `onInstall`.
        const { firstIndex } = this.#components.node;
        assert(at(committed, 0).index < firstIndex, "only a snapshot takes what is not applied");
        return;
      }
      assert(lane.waiting[0] === committed, "I5: the state machine has one read at a time");
      assert(entries.length === committed.length, "I5: a read leaves out no entry");
      lane.waiting.shift();
      this.#applyNext(lane);
      this.#components.state.queue.push(entries);
      this.#components.loop.wake();
    };
    const onPassingError = (): void => {
      if (lane === this.#applying) this.#retries.push(() => this.#applyNext(lane));
    };
    this.#fill(committed, lane, { mayBorrow: true, onRead, onPassingError });
  }

  /** Replaces the hollow ones among `entries`. */
  #fill(entries: readonly Entry[], lane: Lane<unknown>, filling: Filling): void {
    const { mayBorrow, onRead, onPassingError } = filling;
    const end = (work: () => void): void => {
      this.#reads.delete(read);
      lane.wasUsed = true;
      if (!this.#isStopped) this.#components.loop.resume(work);
    };
    const read: Promise<void> = this.#filled(entries, lane, mayBorrow).then(
      (whole) => end(() => onRead(whole)),
      (error: unknown) =>
        end(
          isPassingDiskError(error)
            ? onPassingError
            : () => this.#components.loop.onStorageFailed(error),
        ),
    );
    this.#reads.add(read);
  }

  async #filled(
    entries: readonly Entry[],
    lane: Lane<unknown>,
    mayBorrow: boolean,
  ): Promise<Entry[] | undefined> {
    const whole: Entry[] = [];
    for (const entry of entries) {
      if (!isHollow(entry)) {
        whole.push(entry);
        continue;
      }
      if (find(lane.ahead, entry.index) === undefined) {
        if (this.#isStopped) return undefined;
        // What is not evicted yet may still be replaced, so it must not be kept for later.
        const { evictedIndex } = this.#components.node;
        const read = await this.#read(entry.index, mayBorrow ? entries : nothing);
        if (read === undefined) return undefined;
        lane.ahead = read.slice(0, Math.max(1, evictedIndex + 1 - entry.index));
      }
      whole.push(checked(find(lane.ahead, entry.index), entry));
    }
    return whole;
  }

  /** Reads from `index` on. If that keeps failing, borrows the hollow rest of the successive `borrowable`. */
  async #read(
    index: LogIndex,
    borrowable: readonly Entry[],
  ): Promise<readonly Entry[] | undefined> {
    const { log, background, borrower, fileWatch } = this.#components;
    try {
      const read = await log.read(index);
      if (find(read ?? nothing, this.#failedIndex) !== undefined) this.#task.clear();
      return read;
    } catch (error) {
      if (!isPassingDiskError(error)) {
        if (fileWatch === undefined) throw error;
        await fileWatch.checkAtOnce();
        if (index <= log.base.index) return undefined;
        throw error;
      }
      this.#failedIndex = index;
      this.#task.fail(error);
      if (borrowable.length === 0 || !background.keepsFailing("read-log")) throw error;
      const start = index - at(borrowable, 0).index;
      const end = borrowable.findLastIndex(isHollow) + 1;
      const lent = await borrower.borrow(borrowable.slice(start, end));
      if (lent === undefined) throw error;
      return lent;
    }
  }
}

const nothing: readonly Entry[] = [];

function newLane<Work>(): Lane<Work> {
  return { waiting: [], ahead: nothing, wasUsed: false };
}

function slicesOf(entries: readonly Entry[]): Entry[][] {
  const slices: Entry[][] = [];
  for (let start = 0; start < entries.length; start += sliceCountMax) {
    slices.push(entries.slice(start, start + sliceCountMax));
  }
  return slices;
}

/** Successive appends that together carry the entries of `append`. */
function shortAppendsOf(append: AppendEntries): AppendEntries[] {
  const appends: AppendEntries[] = [];
  let { prev } = append;
  for (const entries of slicesOf(append.entries)) {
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

/** Whether `found` has all that is known of the entry at its index, which may be hollow. */
export function isEntryOf({ term, kind, data }: Entry, found: Entry): boolean {
  return found.term === term && found.kind === kind && found.data.length === data.length;
}

/** Returns `read` if it is the entry that `hollow` stands for. Throws `corrupt` otherwise. */
function checked(read: Entry | undefined, hollow: Entry): Entry {
  if (read !== undefined && isEntryOf(hollow, read)) return read;
  const { term, index } = hollow;
  throw new RaftError("corrupt", `the log on the disk has another entry than ${term}/${index}`);
}
