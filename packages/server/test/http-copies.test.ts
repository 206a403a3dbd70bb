import { Client } from "@quorate/client";
import { RaftError } from "@quorate/core";
import type { SnapshotArchive } from "@quorate/node";
import { afterEach, beforeEach, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { until } from "../../node/test/until.ts";
import { errorOf, HttpFixture } from "./http-fixture.ts";
import { confStateOf } from "./memory-replica.ts";

let http: HttpFixture;

beforeEach(async () => {
  http = await HttpFixture.start();
});

afterEach(() => http.close());

/** A snapshot of 64 MiB whose bytes are made as they are read, and what became of it. */
function fakeArchive(failAt = Number.POSITIVE_INFINITY): SnapshotArchive & { closed: boolean } {
  const piece = Buffer.alloc(64 * 1024);
  return {
    path: "fake",
    fileBytes: 1024 * piece.length,
    info: {
      ...{ clusterId: "test", nodeId: 1, id: new Uint8Array(16), index: 5, term: 1 },
      ...{ confState: confStateOf([1]), members: [], removed: [] },
      ...{ contentBytes: 0, checksum: 0, external: false },
    },
    closed: false,
    async *content() {},
    async *fileChunks() {
      for (let count = 0; count < 1024; count++) {
        if (count === failAt) throw new RaftError("storage_failed", "EIO");
        yield piece;
      }
    },
    async close() {
      this.closed = true;
    },
  };
}

longTest("a copy that its client gives up lets go of the snapshot, and of its place", async () => {
  const archive = fakeArchive();
  const defects: Error[] = [];
  await http.restart({
    snapshotCountMax: 1,
    openSnapshot: () => Promise.resolve(archive),
    onDefect: (error) => defects.push(error),
  });
  const connection = http.connect();
  connection.write("GET /v1/snapshot HTTP/1.1\r\nhost: localhost\r\n\r\n");
  await connection.expect("x-quorate-index: 5");
  expect((await http.send("GET", "/v1/snapshot")).status).toBe(429);
  connection.destroy();
  await until("it is closed", () => archive.closed);
  const next = await http.send("GET", "/v1/snapshot");
  expect((await next.arrayBuffer()).byteLength).toBe(archive.fileBytes);
  expect(defects).toEqual([]);
});

test("a copy that cannot be read to its end is cut, never ended", async () => {
  const archive = fakeArchive(3);
  const defects: Error[] = [];
  await http.restart({
    openSnapshot: () => Promise.resolve(archive),
    onDefect: (error) => defects.push(error),
  });
  const client = new Client({ endpoints: [`http://127.0.0.1:${http.port}`] });
  const copy = client.copySnapshot(`http://127.0.0.1:${http.port}`, async () => {});
  await expect(copy).rejects.toMatchObject({ code: "unavailable" });
  client.close();
  expect(archive.closed).toBe(true);
  expect(defects).toMatchObject([{ cause: { code: "storage_failed" } }]);
});

test("so many copies of snapshots are sent at once, and no more", async () => {
  await http.restart({ snapshotCountMax: 0 });
  const busy = await http.send("GET", "/v1/snapshot");
  expect(await errorOf(busy)).toMatchObject({ status: 429, code: "busy" });
  // One that ends badly frees its place for the next.
  const openSnapshot = (): Promise<undefined> => Promise.reject(new RaftError("corrupt", "rotten"));
  await http.restart({ snapshotCountMax: 1, openSnapshot });
  for (let count = 0; count < 3; count++) {
    const corrupt = await http.send("GET", "/v1/snapshot");
    expect(await errorOf(corrupt)).toMatchObject({ code: "corrupt" });
  }
});

test("flight records count as copies", async () => {
  await http.restart({ snapshotCountMax: 0 });
  http.replica.flight = Buffer.from("a record");
  expect((await http.send("GET", "/v1/flight-record")).status).toBe(429);
  await http.restart({ snapshotCountMax: 1 });
  for (let count = 0; count < 3; count++) {
    expect((await http.send("GET", "/v1/flight-record")).status).toBe(200);
  }
});
