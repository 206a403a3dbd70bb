import { expect, test } from "vitest";
import {
  decodeSessionRecord,
  encodeSessionRecord,
  readSessionRecords,
  recordKeyOf,
} from "./records.ts";

const kept = { index: 8, digest: 0xaabbccdd, commandBytes: 2, result: Uint8Array.of(1, 0, 0x6f) };
const view = { name: 7, usedAt: 1, ttlMs: 2, floor: 3, results: new Map([[4, kept]]) };
const table = { kind: "table", index: 258, logTime: 1, count: 2 } as const;
const session = { kind: "session", index: 9, session: view } as const;
const [tableBytes, sessionBytes] = [encodeSessionRecord(table), encodeSessionRecord(session)];

test.each([
  [table, "01 00 000000000102 000000000001 000000000002"],
  [
    session,
    "01 01 000000000009 00 000000000007 000000000001 000000000002 000000000003 00000001 " +
      "000000000004 000000000008 aabbccdd 00000002 00000003 01006f",
  ],
])("a record has the bytes that the format specifies: %#", (record, hex) => {
  const bytes = Buffer.from(hex.replaceAll(" ", ""), "hex");
  expect([...encodeSessionRecord(record)]).toEqual([...bytes]);
  const decoded = decodeSessionRecord(bytes);
  // A database may use its buffer again for the next row.
  bytes.fill(0);
  expect(decoded).toEqual(record);
});

test("a record has the key that the format specifies", () => {
  expect([258, "\u0000A\u00ff"].map(recordKeyOf)).toEqual(["s258", "k0041ff"]);
});

test.each([
  ["is 1 instead of 2", [tableBytes, sessionBytes]],
  ["is 1 instead of 0", [sessionBytes]],
  ["occurs twice", [tableBytes, tableBytes]],
  ["cut short", [sessionBytes.subarray(0, -1)]],
  ["bytes follow", [Uint8Array.of(...tableBytes, 0)]],
  ["not a Uint8Array", [{ value: tableBytes } as never]],
  ["upgrade this node", [Uint8Array.of(2)]],
])("records that were not saved as told are refused: %s", async (message, values) => {
  await expect(readSessionRecords(values)).rejects.toThrow(message);
});
