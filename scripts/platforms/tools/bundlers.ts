import assert from "node:assert/strict";
import {
  copyFileSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { programOf, type SizeLimit } from "../../install/sizes.ts";
import { v8Flags } from "../../suite/v8-flags.ts";
import { addPackages } from "./packages.ts";
import { node, programs } from "./project.ts";
import { addWitness, witness } from "./witness.ts";

const bundlers = [
  "esbuild@0.28.2",
  "webpack@5.114.6",
  "rollup@5.2.1",
  "@rollup/plugin-node-resolve@16.1.0",
  "@rollup/plugin-commonjs@29.1.2",
];

/**
 * Bundles an application and the programs of `limits` in `folder` with esbuild, webpack and Rollup, and
 * runs them where nothing is installed.
 */
export async function tryBundlers(folder: string, limits: readonly SizeLimit[]): Promise<void> {
  await addPackages(folder, bundlers);
  for (const name of ["bundle.mjs", "bundled.mjs", "required.cjs"]) {
    copyFileSync(join(programs, name), join(folder, name));
  }
  mkdirSync(join(folder, "small"));
  for (const [at, limit] of limits.entries()) {
    writeFileSync(join(folder, `small/${at}.mjs`), programOf(limit));
  }
  using alone = mkdtempDisposableSync(`${folder}alone`);
  assert.equal(await node(folder, ...v8Flags, "bundle.mjs", alone.path), "", "a bundler warns");
  await checkApplication(join(alone.path, "app"));
  await checkSizes(alone.path, limits);
}

/** Bundles application.mjs in `folder` in every form, and has each witnessed where nothing is installed. */
export async function tryBundledThreads(folder: string): Promise<void> {
  await addPackages(folder, bundlers);
  addWitness(folder);
  copyFileSync(join(programs, "bundle-forms.mjs"), join(folder, "bundle-forms.mjs"));
  using alone = mkdtempDisposableSync(`${folder}alone`);
  assert.equal(await node(folder, "bundle-forms.mjs", alone.path), "", "a bundler warns");
  const files = scriptsIn(alone.path);
  assert.equal(files.length, 14);
  for (const ending of [".cjs", ".mjs"]) {
    const some = files.filter((file) => file.endsWith(ending));
    await witness(
      folder,
      some.map((file) => ({ args: [file], folder: alone.path, end: "exit", isPlain: true })),
    );
  }
}

async function checkApplication(folder: string): Promise<void> {
  const files = scriptsIn(folder);
  assert.deepEqual(files, ["esbuild.cjs", "esbuild.mjs", "rollup.mjs", "webpack.cjs"]);
  for (const file of files) {
    const printed = await node(folder, file);
    assert.match(printed, /^ran, page 200, worker 200, user 200, client 1$/m, file);
    assert.doesNotMatch(printed, /application's thread/, file);
  }
}

async function checkSizes(parent: string, limits: readonly SizeLimit[]): Promise<void> {
  const tooLarge: string[] = [];
  for (const [at, { specifier, name, bytesMax }] of limits.entries()) {
    const folder = join(parent, `${at}.mjs`);
    const files = scriptsIn(folder);
    assert.deepEqual(files, ["esbuild.mjs", "rollup.mjs", "webpack.cjs"]);
    for (const file of files) {
      assert.match(await node(folder, file), /^(function|number|string|symbol)\n$/);
      const { size } = statSync(join(folder, file));
      if (size >= bytesMax) tooLarge.push(`${name} of ${specifier} has ${size} bytes in ${file}`);
    }
  }
  assert.deepEqual(tooLarge, []);
}

function scriptsIn(folder: string): readonly string[] {
  return readdirSync(folder)
    .filter((name) => /\.[cm]js$/.test(name))
    .toSorted();
}
