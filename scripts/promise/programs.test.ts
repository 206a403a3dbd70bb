// @module-tag long
// Runs the programs of the last release. check.ts describes the whole check.
import { expect, test } from "vitest";
import type { Example } from "../examples.ts";
import { manualPages } from "../manual/blocks.ts";
import { driven } from "../manual/drivers.ts";
import { runBlock } from "../manual/run.ts";
import { testProcesses } from "../processes/of-test.ts";
import { longTest, sampled, sized } from "../suite/effort.ts";
import { root } from "../tree.ts";
import { breaks } from "./breaks.ts";
import { compileErrors } from "./check.ts";
import { docsIn, releasedDocs } from "./docs.ts";
import { blocksIn, isAbout, partsOf, type Program, programsOf } from "./programs.ts";

const released = releasedDocs();
const today = docsIn(root);

function canRun({ main }: Program): boolean {
  return driven(main) !== undefined;
}

function run({ main, files }: Program, waitMs?: number): Promise<void> {
  // A program that was written for a compiler may import `a.ts` as `./a.js`, which Node.js does not find.
  const forNode = (block: Example): Example => ({
    ...block,
    path: main.path,
    code: block.code.replaceAll(/(?<="\.\/[\w-]+)\.js"/g, '.ts"'),
  });
  const beside = [...files.values()].map(forNode);
  return runBlock(forNode(driven(main) ?? main), beside, testProcesses(), waitMs);
}

function textOf(program: Program): string {
  return JSON.stringify(partsOf(program).map(({ path, code, markers }) => [path, code, markers]));
}

// Today's docs are the next to be released, so they must not lack a driver either.
test.for([released, today])("every program of $version that uses Quorate can be run", (docs) => {
  const programs = programsOf(docs);
  const reached = new Set(programs.filter(canRun).flatMap(partsOf));
  const others = programs.filter(({ main }) => !reached.has(main) && /"quorate\b/.test(main.code));
  expect(others.map(({ name }) => `${name} needs an entry in manual/drivers.ts`)).toEqual([]);
});

/** No other test runs the programs in the READMEs of packages and examples. */
const pages = manualPages();
const testedToday = new Set(
  programsOf(today)
    .filter(({ main }) => pages.includes(main.path) || !main.path.endsWith(".md"))
    .map(textOf),
);

const all = programsOf(released, breaks).filter(canRun);
const untested = all.filter((program) => !testedToday.has(textOf(program)));

for (const program of sized(sampled(untested, 1), untested, all)) {
  test(`${program.name} of ${released.version} runs`, async () => {
    await expect(run(program)).resolves.toBeUndefined();
  });
}

for (const entry of breaks) {
  longTest(`${entry.program} still needs its entry "${entry.changelog}"`, async () => {
    const others = breaks.filter((other) => other !== entry);
    const named = blocksIn(released).find((block) => isAbout(entry, block));
    const programs = programsOf(released, others).filter((program) =>
      partsOf(program).some(({ path, line }) => path === named?.path && line === named.line),
    );
    const tryAll = async (): Promise<void> => {
      expect(await compileErrors(programs)).toEqual([]);
      // A program that prints something else fails only at the deadline, so this one is short.
      for (const program of programs.filter(canRun)) await run(program, 30_000);
    };
    await expect(tryAll(), "remove the entry from breaks.ts").rejects.toBeInstanceOf(Error);
  });
}
