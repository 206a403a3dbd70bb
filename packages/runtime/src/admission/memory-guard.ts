import {
  entryMemoryBytes,
  ignoreError,
  type LogIndex,
  none,
  RaftError,
  type RaftNode,
} from "@quorate/core";
import type { SnapshotStore } from "@quorate/wal";
import { noMemory } from "../api/peer-texts.ts";
import type { MemoryUse } from "../api/status.ts";
import type { CompleteMemoryOptions } from "../options/memory.ts";
import type { Shortening, Snapshotter } from "../snapshots/snapshotter.ts";
import type { StateMachine } from "../api/state-machine.ts";
import type { Clock } from "../api/ports.ts";
import { withSubcode } from "../api/subcode.ts";
import { guarded } from "../time/guarded.ts";

/** The limit on memory, and the state machine that it applies to. */
export interface MemoryGuardOptions extends CompleteMemoryOptions {
  readonly clock: Clock;
  readonly onFunctionError?: ((error: unknown) => void) | undefined;
  readonly stateMachine: Pick<
    StateMachine<never, unknown>,
    "snapshots" | "memoryBytes" | "frees" | "mayUseReserve" | "fitsWhenFull"
  >;
}

/** What is in memory, and what is on disk of it. */
export interface MemoryGuardDeps {
  readonly node: Pick<RaftNode, "firstIndex" | "evictedIndex" | "lastIndex">;
  readonly store: Pick<SnapshotStore, "newest">;
}

/** The part of a replica that measures and shortens the log. */
export interface InstrumentedParts {
  readonly snapshotter: Pick<Snapshotter, "bytesAfter" | "shorten" | "shortening" | "progress">;
}

/** What a command waited for in vain, and what helps. */
const delays: Readonly<Record<Shortening | "garbage" | "commands", string>> = {
  snapshot: "snapshots have fallen behind the writes; write more slowly, or allow a longer timeout",
  retry:
    "the last snapshot failed, so the log cannot be compacted; see the leader's findings for why",
  followers:
    "the log is kept for a follower that is behind; write more slowly, or repair or stop that follower",
  garbage: "the process has next to none left; if that lasts, give the nodes more memory",
  commands: "earlier commands are still pending; write fewer at once, or allow a longer timeout",
};

/** After how many bytes of commands to ask the process again, if no tick has come by then. */
const askEveryBytes = 1024 * 1024;
/** For how many ticks a process without memory may only have garbage to collect. */
const garbageTicks = 10;
/** From which part of the limit on the entries since the last snapshot are worth waiting for the next. */
const behindShare = 1 / 8;
/**
 * How large the log may be, as a part of the limit, before commands that use a reserve wait for a snapshot.
 */
const reservedLogShare = 1 / 8;
/** How large the log may be before commands wait that fit into a full state. These can be large. */
const fullLogShare = 1 / 32;

/**
 * Keeps commands from using up the memory. All replicas have the same state, so they would all run out of it
 * at the same moment, and again at every start.
 *
 * What the log takes comes back with the next snapshot, so a command waits for that. What the state takes
 * does not, so a command is refused.
 */
export class MemoryGuard {
  readonly #options: MemoryGuardOptions;
  readonly #deps: MemoryGuardDeps;
  readonly #parts: InstrumentedParts;
  /** The user's functions, which give undefined if they fail. */
  readonly #memoryBytes: () => number | undefined;
  readonly #isMemoryFull: () => boolean | undefined;
  readonly #frees: (command: Uint8Array) => boolean | undefined;
  #stateBytes = 0;
  #logBytes = 0;
  /** What is kept for the commands that come before the current snapshot is done. */
  #reservedBytes = 0;
  #reservedCount = 0;
  #isExhausted = false;
  /** For how many ticks in a row the process has had no memory left. */
  #exhaustedTicks = 0;
  /** The length of the commands that were checked since the process was asked. */
  #unaskedBytes = 0;
  /** Whether there was no memory for a command since the last tick. */
  #wasShort = false;

  constructor(options: MemoryGuardOptions, deps: MemoryGuardDeps, parts: InstrumentedParts) {
    this.#options = options;
    this.#deps = deps;
    this.#parts = parts;
    const { clock, stateMachine, onFunctionError } = options;
    this.#memoryBytes = guarded(clock, () => stateMachine.memoryBytes?.(), onFunctionError);
    this.#frees = guarded(clock, (command) => stateMachine.frees?.(command), onFunctionError);
    this.#isMemoryFull = guarded(clock, options.isMemoryFull, onFunctionError);
  }

  /** What is in memory. */
  get use(): MemoryUse {
    try {
      this.measure();
    } catch (error) {
      // The state machine is broken, which stops the replica elsewhere. The status must be able to say so.
      ignoreError(error);
    }
    const { memoryBytesMax } = this.#options;
    return {
      stateBytes: this.#stateBytes,
      logBytes: this.#logBytes,
      bytesMax: memoryBytesMax === Infinity ? undefined : memoryBytesMax,
      isExhausted: this.#isExhausted,
    };
  }

  /** Whether a follower should take no more entries until its snapshot is done. */
  get isBehind(): boolean {
    if (this.#parts.snapshotter.progress === undefined) return false;
    const { memoryBytesMax, logCountMax = Infinity } = this.#options;
    const index = this.#deps.store.newest?.snapshot.index ?? none;
    if (this.#logCountAfter(index) > logCountMax) return true;
    return (
      this.#stateBytes + this.#logBytes > memoryBytesMax &&
      this.#logBytesAfter(index) > memoryBytesMax * behindShare
    );
  }

  /** Whether memory was short at the last look, so that it takes ticks to find more. */
  get isShort(): boolean {
    return this.#wasShort || this.#isExhausted;
  }

  onTicks(): void {
    // Without new commands, no snapshot would ever be due, and the log would keep its part for good.
    if (this.#wasShort) this.#parts.snapshotter.shorten();
    this.#wasShort = false;
    // The log may have been compacted.
    this.measure();
    this.#askProcess();
    this.#exhaustedTicks = this.#isExhausted ? this.#exhaustedTicks + 1 : 0;
  }

  /** No tick may come before the next command, so that one asks the process itself. */
  onTicksHeld(): void {
    this.#unaskedBytes = askEveryBytes;
  }

  /** Notes how much is in memory. Call this when entries were applied. */
  measure(): void {
    this.#logBytes = this.#logBytesAfter(none);
    this.#stateBytes = this.#sizeOfState();
    this.#measureReserve();
    this.#options.onMemoryUse?.(this.#stateBytes, this.#logBytes);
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
    // A command that is not held will be in the log, and then in the state as well.
    const commandBytes = 2 * pendingBytes - heldBytes;
    if (this.#fits(commandBytes) && !this.#isLogLong()) return undefined;
    // A snapshot may have come further.
    this.measure();
    const fits = this.#fits(commandBytes);
    if ((fits && !this.#isLogLong()) || this.frees(command)) return undefined;
    this.#wasShort = true;
    const { stateMachine, memoryBytesMax } = this.#options;
    if (stateMachine.mayUseReserve?.(command) === true) return this.#waitForLog(reservedLogShare);
    const earlierBytes = pendingBytes - heldBytes - command.length;
    const fitsState = !fits && (stateMachine.fitsWhenFull?.(command, earlierBytes) ?? false);
    if (fitsState === "wait") return "wait";
    if (fitsState) return this.#waitForLog(fullLogShare);
    // A size that is estimated from the log may shrink with it.
    const lastingBytes = stateMachine.memoryBytes === undefined ? 0 : this.#stateBytes;
    if (lastingBytes + 2 * command.length > memoryBytesMax) return this.#refusal(pendingBytes);
    if (this.#parts.snapshotter.shortening() !== undefined) return "wait";
    if (fits) return undefined;
    if (this.#isExhausted && this.#exhaustedTicks < garbageTicks) return "wait";
    // The commands before it may take less than they are counted for.
    return earlierBytes > 0 ? "wait" : this.#refusal(pendingBytes);
  }

  /** Whether `command` is accepted however little memory there is. */
  frees(command: Uint8Array): boolean {
    return this.#frees(command) === true;
  }

  /** The error for a command that cannot wait any longer. */
  delay(): RaftError {
    const shortening = this.#parts.snapshotter.shortening();
    const cause = delays[shortening ?? (this.#isExhausted ? "garbage" : "commands")];
    return memoryError(`${noMemory} yet: ${this.#sizes()}, and ${cause}`);
  }

  /** Holds a command back while the log takes more than `share` of the limit, and will become shorter. */
  #waitForLog(share: number): "wait" | undefined {
    const isLong = this.#isLogLong() || this.#logBytes > this.#options.memoryBytesMax * share;
    return isLong && this.#parts.snapshotter.shortening() !== undefined ? "wait" : undefined;
  }

  #refusal(pendingBytes: number): RaftError {
    const { stateMachine, memoryBytesMax } = this.#options;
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
    return bytes <= this.#options.memoryBytesMax && !this.#isExhausted;
  }

  #isLogLong(): boolean {
    const { logCountMax = Infinity } = this.#options;
    return this.#logCountAfter(none) + this.#reservedCount >= logCountMax;
  }

  #askProcess(): void {
    this.#unaskedBytes = 0;
    this.#isExhausted = this.#isMemoryFull() ?? false;
  }

  /** How many of the entries after `index` are in memory. */
  #logCountAfter(index: LogIndex): number {
    return this.#deps.node.lastIndex - this.#inMemoryAfter(index);
  }

  /** Returns `index`, or the index after which the log is in memory if that is later. */
  #inMemoryAfter(index: LogIndex): LogIndex {
    const { firstIndex, evictedIndex } = this.#deps.node;
    return Math.max(index, firstIndex - 1, evictedIndex);
  }

  /** How much memory the entries after `index` take. Evicted ones take none. */
  #logBytesAfter(index: LogIndex): number {
    const bytes = this.#parts.snapshotter.bytesAfter(this.#inMemoryAfter(index));
    return bytes + this.#logCountAfter(index) * entryMemoryBytes;
  }

  /**
   * Commands may take half of the room that there was when a snapshot began at once, and the other half in
   * step with its writing. So many wait briefly, and none for the whole snapshot, which may take minutes.
   */
  #measureReserve(): void {
    this.#reservedBytes = 0;
    this.#reservedCount = 0;
    const { progress } = this.#parts.snapshotter;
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
    const { stateMachine } = this.#options;
    const bytes = stateMachine.memoryBytes && this.#memoryBytes();
    if (bytes !== undefined) return bytes;
    if (stateMachine.snapshots?.kind === "durable") return 0;
    return this.#sizeOfSnapshotAndLog();
  }

  /** The size of the latest snapshot and the commands since. */
  #sizeOfSnapshotAndLog(): number {
    const { newest } = this.#deps.store;
    const laterBytes = this.#parts.snapshotter.bytesAfter(newest?.snapshot.index ?? none);
    return (newest?.contentBytes ?? 0) + laterBytes;
  }
}

function memoryError(reason: string): RaftError {
  return withSubcode("no_memory", new RaftError("busy", reason));
}
