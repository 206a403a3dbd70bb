import { at, confStateOf } from "@quorate/core";
import { openWal } from "@quorate/wal";
import { MemoryDisk } from "@quorate/wal/testing";
import { crc32c, type SnapshotChunk } from "@quorate/wire";
import { expect, test } from "vitest";
import { promiseJobsDone } from "../../test/promise-jobs.ts";
import { IncomingSnapshot } from "./incoming.ts";

const content = Uint8Array.from({ length: 2000 }, (_, offset) => offset % 251);

function piece(offset: number, end: number): SnapshotChunk {
  return { streamId: 1, offset, data: content.subarray(offset, end), last: false };
}

/** What becomes of chunks that arrive in this order: "stored", an error, or how many bytes were written. */
async function receive(windowBytes: number, chunks: readonly SnapshotChunk[]): Promise<unknown> {
  const { snapshots } = await openWal(new MemoryDisk(), {
    identity: { clusterId: "test", nodeId: 1 },
    incarnation: new Uint8Array(16),
    segmentBytes: 2048,
  });
  const snapshot = { index: 5, term: 1, confState: confStateOf([1]) };
  const metadata = { snapshot, members: Uint8Array.of(1), id: new Uint8Array(16), external: false };
  const endings: unknown[] = [];
  const download = new IncomingSnapshot(snapshots, metadata, 0, {
    windowBytes,
    onOpened: () => {},
    onWritten: () => {},
    onStored: () => endings.push("stored"),
    onFailed: (error) => endings.push(error),
    resume: (work) => work(),
  });
  await promiseJobsDone();
  for (const chunk of chunks) {
    download.take(chunk);
    await promiseJobsDone();
  }
  return endings[0] ?? download.receivedBytes;
}

test.for(["0123", "3210", "1032", "2130", "11223310"])(
  "IncomingSnapshot needs each chunk of a window only once, in the order %s",
  async (order) => {
    const end = { ...piece(12, 12), last: true, checksum: crc32c(content.subarray(0, 12)) };
    const chunks = [piece(0, 4), piece(4, 8), piece(8, 12), end];
    const arriving = Array.from(order, (place) => at(chunks, Number(place)));
    expect(await receive(16, arriving)).toBe("stored");
  },
);

test("IncomingSnapshot joins early chunks to those of a sender that cuts them differently", async () => {
  expect(await receive(16, [piece(4, 8), piece(8, 12), piece(0, 10)])).toBe(12);
});

test("IncomingSnapshot keeps no chunk from beyond the window", async () => {
  expect(await receive(8, [piece(8, 12), piece(0, 4), piece(4, 8)])).toBe(8);
});

test("IncomingSnapshot keeps no byte twice", async () => {
  expect(await receive(16, [piece(4, 8), piece(5, 12), piece(0, 4)])).toBe(8);
});

test("IncomingSnapshot keeps a limited number of early chunks, however small", async () => {
  const early = Array.from({ length: 300 }, (_, place) => piece(place + 1, place + 2));
  expect(await receive(2000, [...early, piece(0, 1)])).toBe(257);
});
