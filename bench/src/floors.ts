import { closeSync, fdatasync, fdatasyncSync, openSync, rmSync, writeSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { promisify } from "node:util";
import { ProcessGroup } from "@quorate/scripts/processes";
import type { Floor } from "./figure.ts";
import { Samples } from "./samples.ts";

/** What this machine can do at best, measured next to the product in the same run. */

const dataSync = promisify(fdatasync);

/** The time to overwrite `bytes` of preallocated space and sync them, in milliseconds. */
export async function measureDataSync(dir: string, bytes: number, count: number): Promise<Samples> {
  const path = join(dir, `floor-sync-${bytes}`);
  const fd = openSync(path, "w+");
  const data = Buffer.alloc(bytes, 1);
  const times: number[] = [];
  try {
    writeSync(fd, Buffer.alloc(bytes * count, 2));
    fdatasyncSync(fd);
    for (let i = 0; i < count; i++) {
      const start = performance.now();
      writeSync(fd, data, 0, bytes, i * bytes);
      await dataSync(fd);
      times.push(performance.now() - start);
    }
  } finally {
    closeSync(fd);
    rmSync(path, { force: true });
  }
  return new Samples(times);
}

/**
 * The minimum time for the write of a single client, in milliseconds: a data sync and a loopback round trip.
 */
export async function measureLoneWriteFloor(dir: string): Promise<number> {
  const sync = await measureDataSync(dir, 128, 100);
  const roundTrip = await measureRoundTrip(200);
  return sync.median + roundTrip.median;
}

/** The floor of a lone write, from several results of `measureLoneWriteFloor`. */
export function loneWriteFloorOf(timesMs: readonly number[]): Floor {
  return { name: "data sync + round trip", value: new Samples(timesMs).median };
}

/** A TCP round trip of 64 bytes to another process on loopback, in milliseconds. */
export async function measureRoundTrip(count: number): Promise<Samples> {
  return withEcho(async (socket) => {
    const times: number[] = [];
    const message = Buffer.alloc(64, 1);
    for (let i = 0; i < count; i++) {
      const start = performance.now();
      socket.write(message);
      await received(socket, message.length);
      times.push(performance.now() - start);
    }
    return new Samples(times);
  });
}

function received(socket: Socket, bytes: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = bytes;
    const onData = (chunk: Buffer): void => {
      left -= chunk.length;
      if (left > 0) return;
      socket.off("data", onData);
      socket.off("error", reject);
      resolve();
    };
    socket.on("data", onData);
    socket.once("error", reject);
  });
}

async function withEcho<T>(use: (socket: Socket) => Promise<T>): Promise<T> {
  const program = new URL("echo-process.ts", import.meta.url);
  return ProcessGroup.with(async (processes) => {
    const port = Number(await processes.fork([program]).nextMessage());
    const socket = connect({ port, host: "127.0.0.1", noDelay: true });
    try {
      return await use(socket);
    } finally {
      socket.destroy();
    }
  });
}

/**
 * Echoes everything that it receives on a port that the system chooses, and reports this port to its parent.
 */
export function serveEcho(): void {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => socket.destroy());
    socket.pipe(socket);
  });
  server.listen(0, "127.0.0.1", () => {
    const address = server.address();
    if (typeof address === "object" && address !== null) process.send?.(address.port);
  });
  process.on("disconnect", () => process.exit(0));
}
