import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Example } from "../../examples.ts";
import { testProcesses } from "../../processes/of-test.ts";
import { root } from "../../tree.ts";
import { promisedOutput } from "../blocks.ts";
import { runBlock } from "../run.ts";
import { recipes, shipped } from "./shipped.ts";

const files = readdirSync(join(root, recipes)).filter((name) => name.endsWith(".ts"));

/** These never reach their last line. */
const endless = new Set([
  "hand-over-demo.ts",
  "listener-demo.ts",
  "outbox-demo.ts",
  "partitions-demo.ts",
]);

function blockOf(file: string): Example {
  const markers = { file, ...(endless.has(file) && { until: "stopped" }) };
  return { path: recipes, line: 1, language: "ts", code: shipped(file), markers };
}

test.for(files.filter((name) => name.endsWith("-demo.ts")))(
  "examples/recipes/%s prints what it says",
  async (file) => {
    const demo = blockOf(file);
    const beside = files.filter((name) => demo.code.includes(`"./${name}"`)).map(blockOf);
    expect(promisedOutput(demo.code)).not.toEqual([]);
    await expect(runBlock(demo, beside, testProcesses())).resolves.toBeUndefined();
  },
);
