import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { specifierOf, subpaths } from "../../bundle/subpaths.ts";
import { fetchFresh } from "../../processes/fetch.ts";
import { v8Flags } from "../../suite/v8-flags.ts";
import { addPackages } from "./packages.ts";
import { copyExample, node, programs, withApp } from "./project.ts";
import { checkFailingJob, checkPage, checkRateLimit } from "./visits.ts";
import { addWitness, printedBy, witness } from "./witness.ts";

const runner = "node_modules/jest/bin/jest.js";
const flags = ["--runInBand", "--no-cache", "--testTimeout=300000"];

/** Tests, builds and runs examples/nest in `folder`, with another version of Jest if one is given. */
export async function tryNest(folder: string, jest?: string): Promise<void> {
  const packages = copyExample("nest", folder);
  await addPackages(
    folder,
    packages.map((each) => (each.startsWith("jest@") ? (jest ?? each) : each)),
  );

  copyFileSync(join(programs, "sandbox.cjs"), join(folder, "src/sandbox.spec.ts"));
  const tested = await node(folder, runner, ...flags);
  assert.match(tested, /^Test Suites: 2 passed, 2 total/m);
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

  // Projects that were made before NestJS 11 resolve modules in a way that knows no `exports`.
  const all = subpaths.map((each, at) => `export * as part${at} from "${specifierOf(each)}";\n`);
  writeFileSync(join(folder, "src/sandbox.spec.ts"), all.join(""));
  const older = ["--module", "commonjs", "--moduleResolution", "node10"];
  await node(folder, ...v8Flags, "node_modules/typescript/bin/tsc", ...older);

  const env = { QUORATE_DISCOVER: "local" };
  await withApp({ folder, args: ["dist/main.js"], env }, async (app) => {
    await checkRateLimit(app);
    await checkPage(app);
    await checkFailingJob(app);
    assert.equal((await fetchFresh(`${app.origin}/readyz`)).status, 200);
    await app.stop();
  });
}
