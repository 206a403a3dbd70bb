import { entryMemoryBytes, ignoreError, type LogIndex, none, RaftError } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import { noMemory } from "../api/peer-texts.ts";
import type { MemoryUse } from "../api/status.ts";
import type { Shortening } from "../snapshots/snapshotter.ts";
import { withSubcode } from "../api/subcode.ts";
import { guarded } from "../time/guarded.ts";

type UsedComponents = ComponentsWith<"snapshots">;

/** For each reason why a command may wait for memory, what its error says if the time runs out. */
const waitCauses: Readonly<Record<Shortening | "garbage" | "commands", string>> = {
  snapshot: "snapshots have fallen behind the writes; write more slowly, or allow a longer timeout",
  retry:
    "the last snapshot failed, so the log cannot be compacted; see the leader's findings for why",
  followers:
    "the log is kept for a follower that is behind; write more slowly, or repair or stop that follower",
  garbage: "the process has next to none left; if that lasts, give the nodes more memory",
  commands: "earlier commands are still pending; write fewer at once, or allow a longer timeout",
};

/** `isMemoryFull` is asked at each tick, and also after this many bytes of commands. The value is empirical. */
const askEveryBytes = 1024 * 1024;
/**
 * Memory may be full of garbage, so commands wait for this many ticks before they are refused. The value is
 * empirical. `test/memory-limit.test.ts` fails with four times this value.
 */
const garbageTicks = 10;
/**
 * A follower waits for its snapshot only if the entries since the last one take this share of the limit. The
 * value is empirical.
 */
const behindShare = 1 / 8;
/**
 * Commands for which the state machine keeps a reserve (`mayUseReserve`) wait for a snapshot once the log takes
 * this share of the limit. The value is empirical.
 */
const reservedLogShare = 1 / 8;
/** The same for commands that `fitsWhenFull` accepts. The share is smaller, since these can be large. */
const fullLogShare = 1 / 32;

/**
 * Admission control by memory: it keeps commands from using up the memory of the group. All replicas have the
 * same state, so they would all run out of it at the same moment, and again at every start. `apply` must be
 * deterministic, and so cannot refuse a command for the memory of one process. The leader therefore checks each
 * command before it appends it, as etcd does with its space quota. The *limit* is the option `memoryBytesMax`,
 * which covers the state and the part of the log that is in memory.
 *
 * The next snapshot frees the memory of the log, so a command waits if the log is the cause. No snapshot frees
 * the memory of the state, so a command is refused if the state is the cause.
 *
 * A command that waits is *held* by `Admission`. It is refused when a quarter of its timeout is left, or a second
 * if that is less, so that its caller knows that it had no effect. One that frees memory waits for at most half
 * of its timeout, and then those before it are refused. A store's own entries, which renew and end leases, pass
 * them all.
 *
 * A follower that is over its limit drops appends until its own snapshot is done. If a majority does, commands
 * wait to be committed, which is backpressure on the writers too.
 */
export class MemoryGuard {
  readonly #components: UsedComponents;
  /** The user's functions, which give undefined if they fail. */
  readonly #memoryBytes: () => number | undefined;
  readonly #isMemoryFull: () => boolean | undefined;
  readonly #frees: (command: Uint8Array) => boolean | undefined;
  #stateBytes = 0;
  #logBytes = 0;
  /** The memory that is set aside for commands which arrive later during the current snapshot. */
  #reservedBytes = 0;
  #reservedCount = 0;
  #isExhausted = false;
  /** For how many ticks in a row the process has had no memory left. */
  #exhaustedTicks = 0;
  /** The length of the commands that were checked since the process was asked. */
  #unaskedBytes = 0;
  /** Whether there was no memory for a command since the last tick. */
  #wasShort = false;

  constructor(components: UsedComponents) {
    this.#components = components;
    const { clock, stateMachine, onFunctionError, isMemoryFull } = components.options;
    this.#memoryBytes = guarded(clock, () => stateMachine.memoryBytes?.(), onFunctionError);
    this.#frees = guarded(clock, (command) => stateMachine.frees?.(command), onFunctionError);
    this.#isMemoryFull = guarded(clock, isMemoryFull, onFunctionError);
  }

  /** What is in memory. */
  get use(): MemoryUse {
    try {
      this.measure();
    } catch (error) {
      // The state machine is broken, which stops the replica elsewhere. The status must be able to say so.
      ignoreError(error);
    }
    const { memoryBytesMax } = this.#components.options;
    return {
      stateBytes: this.#stateBytes,
      logBytes: this.#logBytes,
      bytesMax: memoryBytesMax === Infinity ? undefined : memoryBytesMax,
      isExhausted: this.#isExhausted,
    };
  }

  /** Whether a follower should take no more entries until its snapshot is done. */
  get isBehind(): boolean {
    if (this.#components.snapshots.snapshotter.progress === undefined) return false;
    const { memoryBytesMax, logCountMax = Infinity } = this.#components.options;
    const index = this.#components.store.newest?.snapshot.index ?? none;
    if (this.#logCountAfter(index) > logCountMax) return true;
    return (
      this.#stateBytes + this.#logBytes > memoryBytesMax &&
      this.#logBytesAfter(index) > memoryBytesMax * behindShare
    );
  }

  /** Whether memory was short at the last check. The replica then needs ticks to notice when it is freed. */
  get isShort(): boolean {
    return this.#wasShort || this.#isExhausted;
  }

  onTicks(): void {
    // Without new commands, no snapshot would ever be due, and the log would never free its memory.
    if (this.#wasShort) this.#components.snapshots.snapshotter.shorten();
    this.#wasShort = false;
    // The log may have been compacted.
    this.measure();
    this.#askProcess();
    this.#exhaustedTicks = this.#isExhausted ? this.#exhaustedTicks + 1 : 0;
  }

  /** Ticks are suspended, so the next command must ask `isMemoryFull` itself. */
  onTicksHeld(): void {
    this.#unaskedBytes = askEveryBytes;
  }

  /** Notes how much is in memory. Call this when entries were applied. */
  measure(): void {
    this.#logBytes = this.#logBytesAfter(none);
    const { stateMachine, memoryBytesMax, onMemoryUse } = this.#components.options;
    const cacheBytes = stateMachine.cacheBytes?.() ?? 0;
    const countedBytes = countedCacheBytes(cacheBytes, memoryBytesMax);
    this.#stateBytes = this.#sizeOfState() - cacheBytes + countedBytes;
    this.#measureReserve();
    onMemoryUse?.(this.#stateBytes, this.#logBytes, countedBytes);
  }

  /**
   * Why `command` cannot be accepted, or that it must wait; undefined if it can. `pendingBytes` is the length
   * of all pending commands, including this one and the `heldBytes` of others that wait.
   */
  check(
    command: Uint8Array,
    pendingBytes: number,
    heldBytes: number,
  ): RaftError | "wait" | undefined {
    this.#unaskedBytes += command.length;
    if (this.#unaskedBytes >= askEveryBytes) this.#askProcess();
    // A command that is not held will be in the log, and then in the state as well, so it counts twice.
    const commandBytes = 2 * pendingBytes - heldBytes;
    if (this.#fits(commandBytes) && !this.#isLogLong()) return undefined;
    // A snapshot may have advanced since the last measurement, which leaves more free memory.
    this.measure();
    const fits = this.#fits(commandBytes);
    if ((fits && !this.#isLogLong()) || this.frees(command)) return undefined;
    this.#wasShort = true;
    const { stateMachine, memoryBytesMax } = this.#components.options;
    if (stateMachine.mayUseReserve?.(command) === true) return this.#waitForLog(reservedLogShare);
    const earlierBytes = pendingBytes - heldBytes - command.length;
    const fitsState = !fits && (stateMachine.fitsWhenFull?.(command, earlierBytes) ?? false);
    if (fitsState === "wait") return "wait";
    if (fitsState) return this.#waitForLog(fullLogShare);
    // Without `memoryBytes`, the state's size is estimated from the log, and a snapshot may show it smaller.
    const lastingBytes = stateMachine.memoryBytes === undefined ? 0 : this.#stateBytes;
    if (lastingBytes + 2 * command.length > memoryBytesMax) return this.#refusal(pendingBytes);
    if (this.#components.snapshots.snapshotter.shortening() !== undefined) return "wait";
    if (fits) return undefined;
    if (this.#isExhausted && this.#exhaustedTicks < garbageTicks) return "wait";
    // Earlier pending commands may take less memory than was counted for them, so this one waits for them.
    return earlierBytes > 0 ? "wait" : this.#refusal(pendingBytes);
  }

  /** Whether `command` is accepted however little memory there is. */
  frees(command: Uint8Array): boolean {
    return this.#frees(command) === true;
  }

  /** The error `busy` for a command that cannot wait for memory any longer. */
  busyError(): RaftError {
    const shortening = this.#components.snapshots.snapshotter.shortening();
    const cause = waitCauses[shortening ?? (this.#isExhausted ? "garbage" : "commands")];
    return memoryError(`${noMemory} yet: ${this.#sizes()}, and ${cause}`);
  }

  /** Makes a command wait while the log takes more than `share` of the limit, and will become shorter. */
  #waitForLog(share: number): "wait" | undefined {
    const isLong =
      this.#isLogLong() || this.#logBytes > this.#components.options.memoryBytesMax * share;
    const { snapshotter } = this.#components.snapshots;
    return isLong && snapshotter.shortening() !== undefined ? "wait" : undefined;
  }

  #refusal(pendingBytes: number): RaftError {
    const { stateMachine, memoryBytesMax } = this.#components.options;
    const cause = this.#isExhausted
      ? "the process has next to none left"
      : `${this.#sizes()}, pending commands ${pendingBytes}, and the limit is ${memoryBytesMax}`;
    const remedy =
      stateMachine.snapshots === undefined
        ? "give the state machine snapshots, without which the log only grows"
        : "delete data that you no longer need";
    return memoryError(`${noMemory}: ${cause}; ${remedy}, or give the nodes more memory`);
  }

  #sizes(): string {
    return `the state takes ${this.#stateBytes} bytes, the log ${this.#logBytes}`;
  }

  #fits(commandBytes: number): boolean {
    const bytes = this.#stateBytes + this.#logBytes + this.#reservedBytes + commandBytes;
    return bytes <= this.#components.options.memoryBytesMax && !this.#isExhausted;
  }

  #isLogLong(): boolean {
    const { logCountMax } = this.#components.options;
    if (logCountMax === undefined) return false;
    return this.#logCountAfter(none) + this.#reservedCount >= logCountMax;
  }

  #askProcess(): void {
    this.#unaskedBytes = 0;
    this.#isExhausted = this.#isMemoryFull() ?? false;
  }

  /** How many of the entries after `index` are in memory. */
  #logCountAfter(index: LogIndex): number {
    return this.#components.node.lastIndex - this.#inMemoryAfter(index);
  }

  /** Returns `index`, or the index after which the log is in memory if that is later. */
  #inMemoryAfter(index: LogIndex): LogIndex {
    const { firstIndex, evictedIndex } = this.#components.node;
    return Math.max(index, firstIndex - 1, evictedIndex);
  }

  /** How much memory the entries after `index` take. Evicted ones take none. */
  #logBytesAfter(index: LogIndex): number {
    const { node, snapshots } = this.#components;
    const after = this.#inMemoryAfter(index);
    return snapshots.compactor.bytesAfter(after) + (node.lastIndex - after) * entryMemoryBytes;
  }

  /**
   * A snapshot may take minutes, and no command should wait for all of it. So commands may use half of the
   * free memory as soon as a snapshot begins, and the other half is released in step with its writing.
   */
  #measureReserve(): void {
    this.#reservedBytes = 0;
    this.#reservedCount = 0;
    const { progress } = this.#components.snapshots.snapshotter;
    if (progress === undefined) return;
    const expectedBytes = Math.min(this.#stateBytes, this.#sizeOfSnapshotAndLog());
    if (progress.writtenBytes >= expectedBytes) return;
    const done = progress.writtenBytes / expectedBytes;
    // This solves reserved = (1 - done) * (taken + reserved) / 2, as a multiple of what is taken.
    const ratio = (1 - done) / (1 + done);
    this.#reservedBytes = ratio * 2 * this.#logBytesAfter(progress.index);
    this.#reservedCount = ratio * this.#logCountAfter(progress.index);
  }

  #sizeOfState(): number {
    const { stateMachine } = this.#components.options;
    const bytes = stateMachine.memoryBytes && this.#memoryBytes();
    if (bytes !== undefined) return bytes;
    if (stateMachine.snapshots?.kind === "durable") return 0;
    return this.#sizeOfSnapshotAndLog();
  }

  /** The size of the latest snapshot and the commands since. */
  #sizeOfSnapshotAndLog(): number {
    const { newest } = this.#components.store;
    const laterBytes = this.#components.snapshots.compactor.bytesAfter(
      newest?.snapshot.index ?? none,
    );
    return (newest?.contentBytes ?? 0) + laterBytes;
  }
}

/** How much of `cacheBytes` counts towards the limit `bytesMax`. No command frees a cache, so it may not fill that. */
export function countedCacheBytes(cacheBytes: number, bytesMax: number): number {
  return Math.min(cacheBytes, Math.floor(bytesMax / 2));
}

function memoryError(reason: string): RaftError {
  return withSubcode("no_memory", new RaftError("busy", reason));
}
