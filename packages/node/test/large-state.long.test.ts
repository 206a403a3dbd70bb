import { expect, test } from "vitest";
import { startChild, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

test("writes to 400,000 orders of typed state go on while their digest is computed", async () => {
  const args = [await temporaryDirectory(), ...(await freeAddresses(1))];
  const line = await startChild("large-state-child.mjs", args).firstLine();
  // If commands waited for the digest, the first write would end after it.
  expect((JSON.parse(line) as { duringCount: number }).duringCount).toBeGreaterThan(1);
});
