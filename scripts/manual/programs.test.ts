// @module-tag long
import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { sampled } from "../suite/effort.ts";
import { blocksOf, isRunnable, manualPages, untested } from "./blocks.ts";
import { runBlock } from "./run.ts";

const pages = manualPages().map((path) => ({ path, blocks: blocksOf(path) }));

for (const { path, blocks } of pages.filter((page) => page.blocks.length > 0)) {
  test(`${path} has no program that no test runs`, () => {
    expect(untested(blocks)).toEqual([]);
  });
}

const programs = pages.flatMap(({ blocks }) =>
  blocks.filter(isRunnable).map((block) => ({ block, blocks })),
);

/** Two programs run at a time: more would starve each other, and warn of it. */
const lanes: Promise<unknown>[] = [Promise.resolve(), Promise.resolve()];

const chosen = process.env["CHOSEN_BY_NAME"] === "1" ? programs : sampled(programs, 1);

for (const { block, blocks } of chosen) {
  test.concurrent(`${block.path}:${block.line} runs`, async (context) => {
    const before = lanes.shift();
    const run = Promise.resolve(before).then(() => runBlock(block, blocks, testProcesses(context)));
    lanes.push(run.catch(() => {}));
    await run;
  });
}
