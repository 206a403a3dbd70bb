import { type Entry, type LogIndex, RaftError } from "@quorate/core";
import { RunWriter } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreView } from "../api/core.ts";

type UsedComponents = ComponentsWith<"disk">;

/** Copies commands, since the originals belong to their callers. */
export class CommandCopies {
  readonly #node: CoreView;
  readonly #writer: RunWriter;
  /**
   * For commands that wait for admission, and may be refused. In a buffer shared with entries, the log would keep
   * them in memory.
   */
  readonly #heldWriter: RunWriter;

  constructor({ node, runs, disk: { buffers } }: UsedComponents) {
    this.#node = node;
    this.#writer = new RunWriter(runs, buffers?.adopt.bind(buffers));
    this.#heldWriter = new RunWriter(runs);
  }

  /** Returns the bytes to keep for a new `command`, or the reason why it cannot be read. */
  keep(command: Uint8Array, isImmutable: boolean, isHeld: boolean): Uint8Array | RaftError {
    const { role, term, lastIndex } = this.#node;
    // A leader copies even immutable bytes, because the copy is also the encoded record of its next entry.
    if (isImmutable && (isHeld || role !== "leader")) return command;
    try {
      return (isHeld ? this.#heldWriter : this.#writer).copy(command, term, lastIndex + 1);
    } catch (cause) {
      return new RaftError("invalid_argument", "the command cannot be copied", { cause });
    }
  }

  /** Copies a command that was held into the record of the next entry. */
  forNextEntry(command: Uint8Array): Uint8Array {
    return this.#writer.copy(command, this.#node.term, this.#node.lastIndex + 1);
  }

  /** `copy` has become the entry at `index`. */
  onAppended(copy: Uint8Array, index: LogIndex): void {
    this.#writer.onAppended(copy, this.#node.term, index);
  }
}

/**
 * `result`, for a caller who may change it. If it shares memory with the command, it is copied: otherwise the
 * caller would change the log, and other nodes could be sent something else than what was applied here.
 */
export function apartFrom({ data }: Entry, result: Uint8Array): Uint8Array {
  // Reading `buffer` of a short array is slow. A record has a header before its data, so a result at offset 0
  // can be a part of `data` only if `data` is at offset 0 too.
  const mayShare = result.length > 0 && (result.byteOffset > 0 || data.byteOffset === 0);
  return mayShare && result.buffer === data.buffer ? new Uint8Array(result) : result;
}
