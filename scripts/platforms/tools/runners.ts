// Tools that start an application in a process or a thread of their own.
import assert from "node:assert/strict";
import { mkdtempDisposableSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addPackages } from "./packages.ts";
import { addWitness, printedBy, witness, type Witnessed } from "./witness.ts";

/** Runs the tests of threaded.cjs in both pools of Vitest, and an application in TypeScript with tsx. */
export async function tryVitestAndTsx(folder: string): Promise<void> {
  await addPackages(folder, ["vitest@5.1.2", "vite@8.4.6", "tsx@4.23.18"]);
  addWitness(folder);
  const test = { include: ["threaded.vitest.mjs"], testTimeout: 300_000 };
  writeFileSync(join(folder, "vitest.config.mjs"), `export default ${JSON.stringify({ test })};\n`);
  for (const pool of ["forks", "threads"]) {
    const args = ["node_modules/vitest/vitest.mjs", "run", `--pool=${pool}`];
    const [tested] = await witness(folder, [{ args, end: "close" }]);
    const printed = printedBy(tested);
    assert.equal(tested?.status, 0, printed);
    assert.match(printed, /Tests +4 passed/);
    assert.doesNotMatch(printed, /application's thread|prevents|timed out|Timeout/);
  }

  const source = readFileSync(join(folder, "application.mjs"), "utf8");
  for (const name of ["typed.mts", "typed.cts"]) {
    writeFileSync(join(folder, name), `${source}export type Typed = typeof defaultStore;\n`);
  }
  await witness(folder, [
    { args: ["node_modules/tsx/dist/cli.mjs", "typed.mts"], end: "exit", isPlain: true },
    { args: ["node_modules/tsx/dist/cli.mjs", "typed.cts"], end: "throw", isPlain: true },
    { args: ["--import", "tsx", "typed.mts"], end: "reject", isPlain: true },
  ]);
}

/** Lets an application die, and stops another, in each mode of PM2. No daemon outlives that. */
export async function tryPm2(folder: string): Promise<void> {
  await addPackages(folder, ["pm2@7.1.5"]);
  addWitness(folder);
  // It holds sockets, whose paths must be short.
  using homes = mkdtempDisposableSync(join(tmpdir(), "pm2-"));
  const under = (mode: string): Pick<Witnessed, "args" | "env"> => {
    const app = { script: "application.mjs", exec_mode: mode, autorestart: false };
    const apps = [{ ...app, kill_timeout: 120_000 }];
    writeFileSync(join(folder, `${mode}.json`), JSON.stringify({ apps }));
    const home = mkdtempSync(join(homes.path, "home-"));
    // Without this file and the last variable, it would ask its makers for its latest version.
    writeFileSync(join(home, "touch"), "");
    return {
      args: ["node_modules/pm2/bin/pm2-runtime", "start", `${mode}.json`],
      env: { PM2_HOME: home, PM2_DISCRETE_MODE: "true", PM2_DISABLE_VERSION_CHECK: "true" },
    };
  };
  for (const mode of ["fork", "cluster"]) {
    const [died] = await witness(folder, [
      { ...under(mode), end: "throw", freesLead: true },
      { ...under(mode), end: "wait", signal: "SIGINT" },
    ]);
    assert.match(printedBy(died), /thrown on purpose/);
  }
}
