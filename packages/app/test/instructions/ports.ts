// Ports that cost next to nothing, and the same for every version of Quorate: they use none of its code.
import type { Clock, Disk, DiskFile, Network, Receiver, Timer } from "@quorate/runtime";
import type { FrameType } from "@quorate/wire";

interface Due extends Timer {
  readonly at: number;
  work: (() => void) | undefined;
}

/** How much virtual time a task takes, in milliseconds. */
const taskMs = 0.03;

/** An event loop in virtual time. It runs until the process ends. */
export class Loop implements Clock {
  #now = 0;
  /** A binary heap, since a store sets and cancels a timer for most calls. */
  readonly #timers: Due[] = [];
  #tasks: (() => void)[] = [];
  #doneCount = 0;
  readonly #resolved = Promise.resolve();

  now(): number {
    return this.#now;
  }

  wall(): number {
    return 1.7e12 + this.#now;
  }

  setTimer(delayMs: number, work: () => void): Timer {
    const timer: Due = { at: this.#now + delayMs, work, cancel: () => (timer.work = undefined) };
    const timers = this.#timers;
    let place = timers.length;
    for (let parent; (parent = timers[(place - 1) >> 1]) && parent.at > timer.at;) {
      timers[place] = parent;
      place = (place - 1) >> 1;
    }
    timers[place] = timer;
    return timer;
  }

  #dropFirstTimer(): void {
    const timers = this.#timers;
    const last = timers.pop();
    if (last === undefined || timers.length === 0) return;
    for (let place = 0; ;) {
      const left = 2 * place + 1;
      const next = (timers[left + 1]?.at ?? Infinity) < (timers[left]?.at ?? 0) ? left + 1 : left;
      const child = timers[next];
      if (child === undefined || child.at >= last.at) return void (timers[place] = last);
      timers[place] = child;
      place = next;
    }
  }

  defer(work: () => void): void {
    this.#tasks.push(work);
  }

  /** Runs one task, and comes back once all promises have reacted to it. */
  readonly step = (): void => {
    const timer = this.#timers[0];
    const task = this.#tasks[this.#doneCount];
    if (task !== undefined && (timer === undefined || timer.at > this.#now)) {
      if (++this.#doneCount === 64) [this.#tasks, this.#doneCount] = [this.#tasks.slice(64), 0];
      this.#now += taskMs;
      task();
    } else if (timer !== undefined) {
      this.#dropFirstTimer();
      this.#now = Math.max(this.#now, timer.at);
      timer.work?.();
    }
    void this.#resolved.then(this.#stepNext);
  };

  readonly #stepNext = (): void => process.nextTick(this.step);
}

/** Nothing reads what is written, so all files lend the same memory. */
const memory = new ArrayBuffer(1024 * 1024);

/** A file that keeps only its length. A group without faults reads nothing back. */
class EmptyFile implements DiskFile {
  readonly #loop: Loop;
  #size = 0;

  constructor(loop: Loop) {
    this.#loop = loop;
  }

  size(): Promise<number> {
    return Promise.resolve(this.#size);
  }

  read(): Promise<Uint8Array> {
    return Promise.reject(new Error("the disk of this benchmark keeps no bytes"));
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    let end = offset;
    for (const { length } of chunks) end += length;
    return this.fillSynced(end, 0);
  }

  writeSynced(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.write(offset, chunks);
  }

  fillSynced(offset: number, length: number): Promise<void> {
    this.#size = Math.max(this.#size, offset + length);
    return this.sync();
  }

  memoryFor(_offset: number, length: number): Uint8Array | undefined {
    return length <= memory.byteLength ? new Uint8Array(memory, 0, length) : undefined;
  }

  sync(): Promise<void> {
    return new Promise((resolve) => this.#loop.defer(resolve));
  }

  truncate(size: number): Promise<void> {
    this.#size = size;
    return this.sync();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** Returns an empty disk, on which a write takes one task. */
export function newDisk(loop: Loop): Disk {
  const files = new Map<string, DiskFile>();
  const fileOf = (name: string): DiskFile => files.get(name) ?? fail(`there is no file ${name}`);
  return {
    opensTwice: true,
    list: async () => [...files.keys()],
    create: async (name) => files.set(name, new EmptyFile(loop)).get(name) ?? fail(name),
    open: async (name) => fileOf(name),
    rename: async (from, to) => void files.set(to, fileOf(from)).delete(from),
    remove: async (name) => void files.delete(name),
    syncDirectory: async () => undefined,
    freeBytes: async () => 2 ** 40,
  };
}

/** The header of a frame, and the types by their codes, as `packages/wire/FORMAT.md` has them. */
const headerBytes = 16;
const typeOffset = 3;
const frameTypes: Readonly<Record<number, FrameType>> = {
  4: "raft",
  5: "forward",
  6: "forward-result",
  10: "call",
  11: "call-result",
  14: "piece",
  15: "piece-receipt",
};

interface Endpoint {
  readonly receiver: Receiver;
  readonly incarnation: Uint8Array;
}

/** Connects all nodes. A frame takes one task, and arrives as a part of a large buffer, as from a socket. */
export class Wires {
  readonly #loop: Loop;
  readonly #endpoints = new Map<number, Endpoint>();
  #buffer = new Uint8Array(0);
  #usedBytes = 0;

  constructor(loop: Loop) {
    this.#loop = loop;
  }

  network(id: number): Network {
    return {
      open: async (receiver, incarnation = new Uint8Array(16)) => {
        const own = { receiver, incarnation };
        for (const [peer, other] of this.#endpoints) {
          this.#introduce(id, own, other);
          this.#introduce(peer, other, own);
        }
        this.#endpoints.set(id, own);
      },
      send: (to, chunks, onSent) => this.#send(id, to, chunks, onSent),
      queuedBytes: () => 0,
      carriesPieces: () => true,
      setPeers() {},
      setRemoved() {},
      close: async () => undefined,
    };
  }

  #introduce(id: number, { incarnation }: Endpoint, { receiver }: Endpoint): void {
    this.#loop.defer(() => {
      receiver.onPeerSeen({ id, address: `node-${id}:1`, incarnation });
      receiver.onConnected(id, incarnation);
    });
  }

  #send(from: number, to: number, chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    const receiver = this.#endpoints.get(to)?.receiver;
    if (receiver === undefined) return false;
    let bytes = 0;
    for (const { length } of chunks) bytes += length;
    if (this.#usedBytes + bytes > this.#buffer.length) {
      [this.#buffer, this.#usedBytes] = [new Uint8Array(Math.max(bytes, 65_536)), 0];
    }
    const buffer = this.#buffer;
    const start = this.#usedBytes;
    for (const chunk of chunks) {
      buffer.set(chunk, this.#usedBytes);
      this.#usedBytes += chunk.length;
    }
    const type = frameTypes[buffer[start + typeOffset] ?? 0] ?? fail("a frame has another type");
    const frame = { type, payload: buffer.subarray(start + headerBytes, start + bytes) };
    this.#loop.defer(() => {
      onSent?.();
      receiver.onFrame(from, frame);
    });
    return true;
  }
}

function fail(message: string): never {
  throw new Error(message);
}
