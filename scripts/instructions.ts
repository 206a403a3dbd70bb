import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { bundleSource } from "./bundle-source.ts";
import { type Count, count } from "./instructions/callgrind.ts";
import { node24 } from "./platforms/runtimes.ts";
import { root } from "./tree.ts";

// `npm run instructions`: counts the instructions of a call with Valgrind. `bench/README.md` explains it.

/** The release to which the record relates all counts. */
const yardstick = "0.8.0";

/** A ratio that exceeds the recorded one by this factor is beyond chance. */
const riseMax = 1.04;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    release: { type: "string" },
    tree: { type: "string" },
    profile: { type: "boolean", default: false },
    check: { type: "boolean", default: false },
    write: { type: "boolean", default: false },
  },
});

const recordPath = join(root, "scripts/instructions/record.json");
// oxlint-disable-next-line typescript/no-unsafe-assignment -- Only this script writes the file.
const record: Record<string, number> = JSON.parse(readFileSync(recordPath, "utf8"));
const tests = join(root, "packages/app/test");
const node = await node24.program();
const program = await bundleSource(join(tests, "instructions/main.ts"), "instructions", root);
const source = await bundleSource(
  join(tests, "days/build.ts"),
  "source",
  resolve(root, values.tree ?? ""),
);
const judged = values.release ?? pathToFileURL(source).href;

function countOf(version: string, load: string): Promise<Count> {
  return count(node, [program, version, load], values.profile);
}

function figure({ perCall }: Count): string {
  return Math.round(perCall).toLocaleString("en").padStart(10);
}

async function show(load: string): Promise<void> {
  const counted = await countOf(judged, load);
  console.log(`${load.padEnd(14)}${figure(counted)} instructions for a call`);
  if (counted.profile !== undefined) console.log(counted.profile);
}

async function compare(load: string): Promise<void> {
  const [own, released] = await Promise.all([countOf(judged, load), countOf(yardstick, load)]);
  const ratio = own.perCall / released.perCall;
  const recorded = record[load] ?? Infinity;
  const figures = `${figure(own)}, against${figure(released)} in ${yardstick}`;
  console.log(`${load.padEnd(14)}${figures}: ${ratio.toFixed(3)}, recorded as ${recorded}`);
  if (values.write) record[load] = Number(ratio.toFixed(3));
  else if (ratio > riseMax * recorded) {
    console.log(
      `${load} costs more than it did. Find out why: npm run instructions -- ${load} --profile`,
    );
    process.exitCode = 1;
  }
}

for (const load of positionals.length > 0 ? positionals : Object.keys(record)) {
  await (values.check || values.write ? compare(load) : show(load));
}
if (values.write) writeFileSync(recordPath, `${JSON.stringify(record, undefined, 2)}\n`);
