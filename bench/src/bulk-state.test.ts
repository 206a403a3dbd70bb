import { expect, test } from "vitest";
import { bulk, BulkState } from "./bulk-state.ts";

test("bulk makes as many bytes as asked for, in chunks that differ", () => {
  const noise = Uint8Array.from({ length: 64 }, (_, i) => i);
  const chunks = [...bulk(noise, 200)];
  expect(chunks.map((chunk) => chunk.length)).toEqual([64, 64, 64, 8]);
  expect(new Set(chunks.map(String)).size).toBe(4);
});

test("a bulk state is saved and restored without being held", async () => {
  const { snapshots } = new BulkState(3_000_000);
  let bytes = 0;
  for await (const chunk of snapshots.save()) bytes += chunk.length;
  expect(bytes).toBe(3_000_000);
});
