// What Node.js itself allows: three processes that frame, checksum, sync and acknowledge commands, with a
// promise for each, and without any Raft.
import { once } from "node:events";
import { constants, mkdirSync, openSync, writeFileSync, writev } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { assert, at } from "@quorate/core";

/** A frame begins with its length, the number of its last command, and the checksum of the rest. */
const headBytes = 12;
const journalBytes = 256 << 20;

/** Appends to a file that was filled ahead. What arrives during a write is the next batch. */
class Journal {
  readonly #fd: number;
  readonly #onDurable: (last: number) => void;
  #waiting: Buffer[] = [];
  #offset = 0;
  #isWriting = false;

  constructor(dir: string, onDurable: (last: number) => void) {
    const path = join(dir, "journal");
    mkdirSync(dir, { recursive: true });
    writeFileSync(path, Buffer.alloc(journalBytes), { flush: true });
    this.#fd = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
    this.#onDurable = onDurable;
  }

  append(frame: Buffer): void {
    this.#waiting.push(frame);
    if (!this.#isWriting) this.#write();
  }

  #write(): void {
    const frames = this.#waiting;
    const length = frames.reduce((sum, frame) => sum + frame.length, 0);
    this.#waiting = [];
    this.#isWriting = true;
    if (this.#offset + length > journalBytes) this.#offset = 0;
    writev(this.#fd, frames, this.#offset, (error) => {
      if (error) throw error;
      this.#isWriting = false;
      if (this.#waiting.length > 0) this.#write();
      this.#onDurable(at(frames, frames.length - 1).readUInt32LE(4));
    });
    this.#offset += length;
  }
}

/** Resolves once a follower listens. */
export async function followSkeleton(dir: string, port: number): Promise<void> {
  let leader: Socket | undefined;
  const journal = new Journal(dir, (last) => {
    const answer = Buffer.allocUnsafe(4);
    answer.writeUInt32LE(last);
    leader?.write(answer);
  });
  let parts: Buffer[] = [];
  let bytes = 0;
  const onData = (chunk: Buffer): void => {
    parts.push(chunk);
    for (bytes += chunk.length; bytes >= headBytes;) {
      if (at(parts, 0).length < headBytes) parts = [Buffer.concat(parts)];
      const length = at(parts, 0).readUInt32LE(0);
      if (bytes < length) return;
      const all = parts.length === 1 ? at(parts, 0) : Buffer.concat(parts);
      const frame = all.subarray(0, length);
      bytes -= length;
      parts = bytes > 0 ? [all.subarray(length)] : [];
      assert(crc32(frame.subarray(headBytes)) === frame.readUInt32LE(8), "a frame is intact");
      journal.append(frame);
    }
  };
  const server = createServer({ noDelay: true }, (socket) => {
    leader = socket.on("data", onData);
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
}

/** Leads the two followers at `ports`. A command is done once it is here and at one of them. */
export function leadSkeleton(dir: string, ports: readonly number[]): Propose {
  const durable = [0, 0, 0];
  const callers: ((index: number) => void)[] = [];
  let [committed, last] = [0, 0];
  const onDurable = (place: number, upTo: number): void => {
    durable[place] = upTo;
    const reached = Math.min(at(durable, 0), Math.max(at(durable, 1), at(durable, 2)));
    for (const resolve of callers.splice(0, reached - committed)) resolve(++committed);
  };
  const journal = new Journal(dir, (upTo) => onDurable(0, upTo));
  const sockets = ports.map((port, place) =>
    connect({ port, host: "127.0.0.1", noDelay: true }).on("data", (answers) =>
      onDurable(place + 1, answers.readUInt32LE(answers.length - 4)),
    ),
  );
  let batch: Uint8Array[] = [];
  const flush = (): void => {
    const frame = frameOf(batch, last);
    batch = [];
    for (const socket of sockets) socket.write(frame);
    journal.append(frame);
  };
  return (command) =>
    new Promise((resolve) => {
      last += 1;
      callers.push(resolve);
      if (batch.push(command) === 1) setImmediate(flush);
    });
}

/** Resolves once `command` is committed. */
export type Propose = (command: Uint8Array) => Promise<unknown>;

function frameOf(commands: readonly Uint8Array[], last: number): Buffer {
  const length = commands.reduce((sum, command) => sum + 4 + command.length, headBytes);
  const frame = Buffer.allocUnsafe(length);
  let offset = headBytes;
  for (const command of commands) {
    frame.set(command, frame.writeUInt32LE(command.length, offset));
    offset += 4 + command.length;
  }
  frame.writeUInt32LE(length, 0);
  frame.writeUInt32LE(last, 4);
  frame.writeUInt32LE(crc32(frame.subarray(headBytes)), 8);
  return frame;
}
