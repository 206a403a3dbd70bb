import { RaftError } from "@quorate/core";

/** How many bytes of commands share a buffer. */
const sharedBytes = 64 * 1024;
/** Commands of up to this many bytes share a buffer. */
const commandBytesMax = sharedBytes / 8;

/**
 * Copies commands, since the originals belong to their callers. Small consecutive ones share a buffer: a
 * separate buffer for each would take more memory than the command itself, and they are all needed for about
 * the same time.
 */
export class CommandCopier {
  #buffer: ArrayBuffer | undefined;
  #usedBytes = 0;

  /** A copy of `command`, or the reason why it cannot be copied. */
  copy(command: Uint8Array): Uint8Array | RaftError {
    try {
      // Not `slice`: a Buffer's `slice` shares its memory.
      return command.length > commandBytesMax ? new Uint8Array(command) : this.#share(command);
    } catch (cause) {
      return new RaftError("invalid_argument", "the command cannot be copied", { cause });
    }
  }

  #share(command: Uint8Array): Uint8Array {
    const { length } = command;
    if (this.#buffer === undefined || this.#usedBytes + length > sharedBytes) {
      this.#buffer = new ArrayBuffer(sharedBytes);
      this.#usedBytes = 0;
    }
    const copy = new Uint8Array(this.#buffer, this.#usedBytes, length);
    copy.set(command);
    this.#usedBytes += length;
    return copy;
  }
}
