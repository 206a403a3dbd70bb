import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { startChild, startProgram, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

test("writes to 400,000 orders of typed state go on while their digest is computed", async () => {
  const args = [await temporaryDirectory(), ...(await freeAddresses(1))];
  const line = await startChild("large-state-child.mjs", args).firstLine();
  // If commands waited for the digest, the first write would end after it.
  expect((JSON.parse(line) as { duringCount: number }).duringCount).toBeGreaterThan(1);
});

test.each([
  ["records", "200001"],
  ["numbers", "1600001"],
])("one call reads or changes %s that take a third of the heap", async (shape, sum) => {
  const path = fileURLToPath(new URL("whole-state-child.mjs", import.meta.url));
  const args = [await temporaryDirectory(), ...(await freeAddresses(1)), shape];
  const child = startProgram(path, args, ["--max-old-space-size=128"]);
  // On a busy machine, warnings come first.
  expect(await child.printed(/^(\d+)\n/m)).toBe(sum);
});
