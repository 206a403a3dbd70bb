import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { bundleSource } from "./bundle-source.ts";
import { v8Flags } from "./suite/v8-flags.ts";
import { root } from "./tree.ts";

// `npm run days`: bundles the check of ordinary and bad days with the source that it judges, and runs it.

const folder = join(root, "packages/app/test/days");

/** All other files can change what a release makes of a given day, so its results are kept until one does. */
const apartFromHarness =
  /^(calibration|check|describe|draw|judge|keys|main|named|replays|run|sum)\b|\.test\.ts$/;

const { values } = parseArgs({ options: { tree: { type: "string" } }, strict: false });
const tree = typeof values.tree === "string" ? resolve(values.tree) : root;

const file = await bundleSource(join(folder, "main.ts"), "days", tree);

const harness = readdirSync(folder).filter((name) => !apartFromHarness.test(name));
const texts = harness.toSorted().map((name) => readFileSync(join(folder, name), "utf8"));
const cache = join(root, "node_modules/.cache/days", hash("sha1", texts.join()));
mkdirSync(cache, { recursive: true });
const { status } = spawnSync(process.execPath, [...v8Flags, file, ...process.argv.slice(2)], {
  stdio: "inherit",
  env: { ...process.env, DAYS_CACHE: cache },
});
process.exitCode = status ?? 1;
