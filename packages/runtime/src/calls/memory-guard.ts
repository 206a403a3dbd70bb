import { entryMemoryBytes, none, RaftError, type RaftNode } from "@quorate/core";
import type { SnapshotStore } from "@quorate/wal";
import type { MemoryUse } from "../api/status.ts";
import type { CompleteMemoryOptions } from "../options/memory.ts";
import type { Proposals } from "./proposals.ts";
import type { Snapshotter } from "../snapshots/snapshotter.ts";
import type { StateMachine } from "../api/state-machine.ts";

/** The limit on memory, and the state machine that it applies to. */
export interface MemoryGuardOptions extends CompleteMemoryOptions {
  readonly stateMachine: Pick<StateMachine<never, unknown>, "snapshots" | "memoryBytes" | "frees">;
}

/** What is in memory, and what is on disk of it. */
export interface MemoryGuardHost {
  readonly node: Pick<RaftNode, "firstIndex" | "lastIndex">;
  readonly store: Pick<SnapshotStore, "newest">;
}

/** The parts of a replica that measure and shorten the log, and that know the commands that will be in it. */
export interface InstrumentedParts {
  readonly snapshotter: Pick<Snapshotter, "bytesAfter" | "shorten">;
  readonly proposals: Pick<Proposals, "bytes">;
}

/**
 * Refuses commands before there is no memory left for their effects. All replicas have the same state, so
 * they would all run out of memory at the same moment, and again at every start.
 */
export class MemoryGuard {
  readonly #options: MemoryGuardOptions;
  readonly #host: MemoryGuardHost;
  readonly #parts: InstrumentedParts;
  #stateBytes = 0;
  #logBytes = 0;
  #isExhausted = false;
  /** Whether a command was refused since the last tick. */
  #hasRefused = false;

  constructor(options: MemoryGuardOptions, host: MemoryGuardHost, parts: InstrumentedParts) {
    this.#options = options;
    this.#host = host;
    this.#parts = parts;
  }

  /** What is in memory. */
  get use(): MemoryUse {
    this.measure();
    const { memoryBytesMax } = this.#options;
    return {
      stateBytes: this.#stateBytes,
      logBytes: this.#logBytes,
      bytesMax: memoryBytesMax === Infinity ? undefined : memoryBytesMax,
      isExhausted: this.#isExhausted,
    };
  }

  onTicks(): void {
    // The log may have been compacted.
    this.measure();
    this.#isExhausted = this.#options.isMemoryFull();
    // Without new commands, no snapshot would ever be due, and the log would keep its part for good.
    if (this.#hasRefused) this.#parts.snapshotter.shorten();
    this.#hasRefused = false;
  }

  /** Notes how much is in memory. Call this when entries were applied. */
  measure(): void {
    const { firstIndex, lastIndex } = this.#host.node;
    this.#logBytes =
      this.#parts.snapshotter.bytesAfter(firstIndex - 1) +
      (lastIndex + 1 - firstIndex) * entryMemoryBytes;
    this.#stateBytes = this.#sizeOfState();
  }

  /** Why `command`, which is already pending, cannot be accepted now; undefined if it can. */
  refusalOf(command: Uint8Array): RaftError | undefined {
    const { memoryBytesMax } = this.#options;
    // A pending command will be in the log, and then in the state as well.
    const bytes = this.#stateBytes + this.#logBytes + 2 * this.#parts.proposals.bytes;
    if (bytes <= memoryBytesMax && !this.#isExhausted) return undefined;
    if (this.#options.stateMachine.frees?.(command) === true) return undefined;
    this.#hasRefused = true;
    return new RaftError(
      "busy",
      `there is no memory for this command: ${
        bytes > memoryBytesMax
          ? `with it, the state and the log would take ${bytes} bytes, and the limit is ${memoryBytesMax}`
          : "the process has next to none left"
      }; delete something, or give the nodes more memory`,
    );
  }

  #sizeOfState(): number {
    const { stateMachine } = this.#options;
    if (stateMachine.memoryBytes !== undefined) return stateMachine.memoryBytes();
    if (stateMachine.snapshots?.kind === "durable") return 0;
    const { newest } = this.#host.store;
    const laterBytes = this.#parts.snapshotter.bytesAfter(newest?.snapshot.index ?? none);
    return (newest?.contentBytes ?? 0) + laterBytes;
  }
}
