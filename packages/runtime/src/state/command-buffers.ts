import type { LogIndex, Message } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { BufferPort } from "../api/buffers.ts";

/** How many bytes of buffers are owned at most. Further ones are left to the garbage collector. */
const ownedBytesMax = 32 * 1024 * 1024;

type UsedComponents = ComponentsWith<"disk">;

/**
 * Owns the buffers of long commands, and frees each as soon as nobody needs it. Left to itself, V8 would
 * collect the whole heap after every few megabytes of them. A buffer that anybody may still hold is given up
 * instead, and so left to the garbage collector.
 *
 * This is why each holder is done with a buffer that is freed:
 *
 * - The core and the state machine: a later entry is applied, and is evicted or compacted. A frame with
 *   other entries than commands is not taken.
 * - The disk: that later entry is durable, and writes end in order.
 * - A pending proposal: a leader's buffer is taken only if each of its commands was appended at once. From
 *   then on, a proposal needs only the length, which it has noted.
 * - The frame sender: buffers are freed only right after it is flushed.
 * - An append or a call that waits for the disk: buffers that become due during a read are given up.
 * - A socket: a buffer that is in a send queue, or is being written, is given up.
 * - A program that has patched the store's `apply`: the store then no longer says `keepsCommands: false`,
 *   and all buffers are given up after each `apply`.
 * - A result: a buffer of which a result is a part is given up.
 * - Listeners, traces and the flight recorder get only the lengths of commands.
 *
 * Tests find a buffer that is freed too soon with `OverwritingBuffers`.
 */
export class CommandBuffers {
  readonly #components: UsedComponents;
  readonly #port: BufferPort;
  /** A buffer is due once the entry at its `index` is applied, and has left the core's memory. */
  #owned: { readonly buffer: ArrayBufferLike; readonly index: LogIndex }[] = [];
  #ownedBytes = 0;
  /** The buffers of which a result is a part, and the latest of them. */
  readonly #inResults = new WeakSet<ArrayBufferLike>();
  #lastInResult: ArrayBufferLike | undefined;

  constructor(components: UsedComponents, port: BufferPort) {
    this.#port = port;
    this.#components = components;
  }

  /** Takes a buffer that holds nothing but `count` commands, which the core has been given. */
  adopt(buffer: ArrayBufferLike, count: number): void {
    const { node } = this.#components;
    const port = this.#port;
    const { byteLength } = buffer;
    if (byteLength < port.bufferBytesMin || byteLength < count * port.commandBytesMin) return;
    if (this.#ownedBytes + byteLength > ownedBytesMax) return;
    this.#ownedBytes += byteLength;
    // Entries in the buffer may be replaced while they still wait for the disk. But the disk writes in order,
    // so all of them have been written once the next entry is applied.
    this.#owned.push({ buffer, index: node.lastIndex + 1 });
  }

  /** Takes the buffer of a frame whose `messages` have added to the log, if nothing else is in it. */
  adoptFrame(payload: Uint8Array, messages: readonly Message[]): void {
    const port = this.#port;
    if (payload.length < port.bufferBytesMin || !port.isAlone(payload)) return;
    let count = 0;
    for (const message of messages) {
      if (message.kind === "heartbeat" && message.context === undefined) continue;
      // The core never evicts other entries than plain commands.
      if (message.kind !== "append-entries") return;
      if (message.entries.some((one) => one.kind !== "command" || one.encoded !== undefined)) {
        return;
      }
      count += message.entries.length;
    }
    this.adopt(payload.buffer, count);
  }

  /** A state machine may return a part of a command, and the result then belongs to a caller. */
  onResults(results: readonly (Uint8Array | undefined)[]): void {
    for (const result of results) {
      // Reading `buffer` of a short array is slow. No command is at offset 0, so such a result is no part of
      // one.
      if (result === undefined || result.byteOffset === 0) continue;
      const { buffer } = result;
      if (buffer !== this.#lastInResult) this.#inResults.add((this.#lastInResult = buffer));
    }
  }

  /** Gives up all buffers. A snapshot that replaces the log says nothing about who still has its entries. */
  giveUp(): void {
    this.#owned = [];
    this.#ownedBytes = 0;
  }

  /** Frees the buffers that are due. The network must have been given all messages of the core. */
  sweep(): void {
    const owned = this.#owned;
    if (owned.length === 0) return;
    const { node } = this.#components;
    const port = this.#port;
    const doneIndex = Math.min(node.appliedIndex, Math.max(node.evictedIndex, node.firstIndex - 1));
    let dueCount = 0;
    while ((owned[dueCount]?.index ?? Infinity) <= doneIndex) dueCount++;
    if (dueCount === 0) return;
    // Among the entries that wait for a read of the log may be some that were still in memory.
    const unsent = this.#components.disk.reader.isReading ? undefined : port.unsent();
    for (const { buffer } of owned.splice(0, dueCount)) {
      this.#ownedBytes -= buffer.byteLength;
      if (unsent?.has(buffer) === false && !this.#inResults.has(buffer)) port.free(buffer);
    }
  }
}
