import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { startProgram, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const program = fileURLToPath(new URL("host-memory-child.mjs", import.meta.url));

test("a copy of typed state that was written to keeps little memory", async () => {
  const addresses = await freeAddresses(3);
  const cluster = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const setup = JSON.stringify({ cluster, directory: await temporaryDirectory() });
  const line = await startProgram(program, [setup], ["--expose-gc"]).firstLine;
  const { heapBytes, bufferBytes } = JSON.parse(line) as { heapBytes: number; bufferBytes: number };
  expect(bufferBytes).toBeLessThan(5000);
  expect(heapBytes).toBeLessThan(100_000);
});
