import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { startProgram, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const program = fileURLToPath(new URL("host-memory-child.mjs", import.meta.url));

/** Without these, the result would depend on when V8's other threads compile code and free buffers. */
const flags = ["--expose-gc", "--no-opt", "--no-flush-bytecode", "--single-threaded-gc"];

/** A copy takes 80,000 to 82,500 bytes, and the limit is 9 % above that. */
const heapBytesLimit = 90_000;

test("a copy of typed state that was written to keeps little memory", async () => {
  const addresses = await freeAddresses(3);
  const cluster = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const setup = JSON.stringify({ cluster, directory: await temporaryDirectory() });
  const line = await startProgram(program, [setup], flags).firstLine();
  const { heapBytes, bufferBytes } = JSON.parse(line) as { heapBytes: number; bufferBytes: number };
  expect(bufferBytes).toBeLessThan(7000);
  expect(heapBytes).toBeLessThan(heapBytesLimit);
});
