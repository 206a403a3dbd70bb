import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { freeRange } from "../src/addresses/free-ports.ts";
import { startProgram } from "./processes.ts";

const root = resolve(import.meta.dirname, "..", "..", "..");
const program = join(root, "examples", "counter", "counter.ts");

test("the counter example counts on three replicas and ends by itself", async () => {
  const counter = startProgram(program, [String(await freeRange(3))]);
  expect((await counter.exited).status, counter.output).toBe(0);
  expect(counter.output.replaceAll(/, entry \d+/g, "")).toBe(
    "node 1: the counter is 1\nnode 2: the counter is 2\nnode 3: the counter is 3\n" +
      "node 1: reads 3\nnode 2: reads 3\nnode 3: reads 3\n",
  );
});
