import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { addPackages } from "./packages.ts";
import { copyExample, node, programs } from "./project.ts";
import { addWitness, printedBy, witness } from "./witness.ts";

const runner = "node_modules/jest/bin/jest.js";
const flags = ["--runInBand", "--no-cache", "--testTimeout=300000"];

/** Runs tests in `folder` with this version of Jest: through ts-jest, plainly, and with the store's thread. */
export async function tryJest(folder: string, version: string): Promise<void> {
  // ts-jest calls the JavaScript API of TypeScript, which version 7 lacks.
  await addPackages(folder, [`jest@${version}`, "ts-jest@29.4.16", "typescript@6.0.3"]);

  const compilerOptions = { module: "nodenext", isolatedModules: true };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  copyFileSync(join(programs, "sandbox.cjs"), join(folder, "sandbox.spec.ts"));
  const tested = await node(folder, runner, "--preset=ts-jest", ...flags);
  assert.match(tested, /^Test Suites: 1 passed, 1 total/m);
  assert.doesNotMatch(tested, /did not exit|after the Jest environment|after tests are done/);

  const plain = join(folder, "testing");
  copyExample("testing", plain);
  copyFileSync(join(programs, "fake-timers.cjs"), join(plain, "fakes.jest.test.js"));
  copyFileSync(join(programs, "any-timers.cjs"), join(plain, "any-timers.cjs"));
  assert.match(await node(plain, `../${runner}`, "jest.test.js", ...flags), /^Tests: +4 passed/m);

  addWitness(folder);
  const config = JSON.stringify({ testRegex: "threaded.jest.cjs", transform: {} });
  const args = [runner, "--config", config, ...flags];
  const [threaded] = await witness(folder, [{ args, end: "close" }]);
  assert.match(threaded?.stderr ?? "", /^Tests: +4 passed, 4 total/m);
  assert.doesNotMatch(printedBy(threaded), /application's thread|did not exit/);
}
