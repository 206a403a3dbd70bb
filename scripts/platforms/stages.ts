import { cpSync, mkdtempDisposableSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "rolldown";
import { run } from "../child.ts";
import { npms } from "../install/npm.ts";
import { newProject, pack } from "../install/project.ts";
import { sizeLimits } from "../install/sizes.ts";
import {
  installByGitUrl,
  tryNpm,
  tryOlderNode,
  tryPnpm,
  tryUnbuiltClone,
  tryYarn1,
} from "../install/ways.ts";
import { Progress } from "../progress.ts";
import {
  counted,
  runStages,
  type Stage,
  type Tally,
  totalOf,
  type Verdict,
  verdictOn,
} from "../stage.ts";
import { root } from "../tree.ts";
import { linesInBrowser } from "./browser.ts";
import { tryMacosBranches, tryWindows } from "./other-systems.ts";
import { bun, newestRuntimes, offline, ownRuntime, type Runtime } from "./runtimes.ts";
import { tryBundledThreads, tryBundlers } from "./tools/bundlers.ts";
import { tryJest } from "./tools/jest.ts";
import { tryNest } from "./tools/nest.ts";
import { tryNextBuild, tryNextDev } from "./tools/next.ts";
import { tryPm2, tryVitestAndTsx } from "./tools/runners.ts";
import { anywhere, threadTrials, type Trial, trials } from "./trials.ts";

const here = join(root, "scripts/platforms");
const timeoutMs = 300_000;

/** Next.js 15 calls the JavaScript API of TypeScript, which version 7 lacks. */
const next15 = { older: ["next@15.5.31", "typescript@6.0.3"] };
const turbopack = { ...next15, flags: ["--turbopack"] };
const webpack = { flags: ["--webpack"] };

/** Each installs the package outside the repository, and tries it in one place where it should work. */
export const platforms: readonly Stage[] = [
  // These begin by installing, and so come first.
  tool("next-16-build", (folder) => tryNextBuild(folder, {})),
  tool("nest", tryNest),
  tool("bundlers", (folder) => tryBundlers(folder, sizeLimits)),
  tool("next-16-dev", (folder) => tryNextDev(folder, {})),
  ...newestRuntimes.map(inRuntime),
  stage("browser", fromTarball, tryBrowser),
  stage("git", installByGitUrl, (folder) => tryRuntime({ ...ownRuntime, name: "git" }, folder)),
  installation("clone", tryUnbuiltClone),
  ...npms.map((npm) => installation(`npm-${npm.major}`, (folder) => tryNpm(npm, folder))),
  installation("pnpm", tryPnpm),
  installation("yarn-1", tryYarn1),
  tool("older-node", tryOlderNode),
  tool("next-15-dev", (folder) => tryNextDev(folder, next15)),
  tool("next-15-build", (folder) => tryNextBuild(folder, next15)),
  tool("next-15-build-turbopack", (folder) => tryNextBuild(folder, turbopack)),
  tool("next-15-dev-turbopack", (folder) => tryNextDev(folder, turbopack)),
  tool("next-16-build-webpack", (folder) => tryNextBuild(folder, webpack)),
  tool("next-16-dev-webpack", (folder) => tryNextDev(folder, webpack)),
  tool("nest-11", (folder) => tryNest(folder, "11.2.16")),
  tool("jest-30", (folder) => tryJest(folder, "30.5.2")),
  tool("jest-29", (folder) => tryJest(folder, "29.7.0")),
  tool("bundled-threads", tryBundledThreads),
  tool("vitest-and-tsx", tryVitestAndTsx),
  tool("pm2", tryPm2),
  tool("windows", tryWindows),
  tool("macos-branches", tryMacosBranches),
  ...newestRuntimes.map((runtime) =>
    stage(`thread-in-${runtime.name}`, fromTarball, (folder) =>
      tryRuntime(runtime, folder, threadTrials),
    ),
  ),
];

/** Runs `stages` side by side; more than there are processors, since they often wait. */
export async function runPlatforms(
  stages: readonly Stage[],
  print: (line: string) => void,
): Promise<Tally> {
  const progress = new Progress("platforms", stages.length);
  const left = counted(stages, progress).values();
  const lane = (): Promise<Tally> => runStages(left, (line) => progress.print(line, print));
  const tallies = await Promise.all(Array.from({ length: availableParallelism() + 1 }, lane));
  progress.end();
  return totalOf(tallies);
}

let original: Promise<string> | undefined;

/** Makes `folder` a copy of a project that has installed the tarball, so that npm has to do that once. */
async function fromTarball(folder: string): Promise<void> {
  cpSync(await (original ??= installTarball()), folder, {
    recursive: true,
    verbatimSymlinks: true,
  });
}

async function installTarball(): Promise<string> {
  const folder = mkdtempDisposableSync(join(tmpdir(), "quorate installed "));
  process.once("exit", () => folder.remove());
  await newProject(folder.path, await pack(["."], join(folder.path, "tarballs")));
  return folder.path;
}

function inRuntime(runtime: Runtime): Stage {
  return stage(runtime.name, fromTarball, (folder) => tryRuntime(runtime, folder));
}

/** A stage that passes unless `tryIn` rejects. */
function tool(name: string, tryIn: (folder: string) => Promise<void>): Stage {
  return stage(name, fromTarball, (folder) => tryIn(folder).then(() => verdictOn([])));
}

/** A stage that passes unless `install` rejects. */
function installation(name: string, install: (folder: string) => Promise<void>): Stage {
  return stage(name, install, () => Promise.resolve(verdictOn([])));
}

/** A stage with a project of its own, which `install` makes. */
function stage(
  name: string,
  install: (folder: string) => Promise<void>,
  tryIn: (folder: string) => Promise<Verdict>,
): Stage {
  return {
    name,
    async run() {
      using folder = mkdtempDisposableSync(join(tmpdir(), `quorate ${name} `));
      await install(folder.path);
      return await tryIn(folder.path);
    },
  };
}

async function addPrograms(folder: string): Promise<void> {
  cpSync(join(here, "programs"), folder, { recursive: true });
  // The package exports neither of these.
  const sources = {
    "certificates.mjs": "packages/node/test/certificates.ts",
    "process-memory.mjs": "packages/node/src/system/process-memory.ts",
  };
  for (const [name, source] of Object.entries(sources)) {
    await build({
      input: join(root, source),
      platform: "node",
      resolve: { conditionNames: ["@quorate/source", "node", "default"] },
      output: { file: join(folder, name) },
    });
  }
}

async function tryRuntime(
  runtime: Runtime,
  folder: string,
  wanted: readonly Trial[] = trials,
): Promise<Verdict> {
  await addPrograms(folder);
  const program = await runtime.program();
  const fitting = wanted.filter(
    ({ v8Flags }) => v8Flags === undefined || runtime.v8Words !== undefined,
  );
  const [failures, details]: [string[], string[]] = [[], []];
  for (const { file, line, v8Flags, stallsDisk } of fitting) {
    const flags = v8Flags === undefined ? [] : (runtime.v8Words?.(v8Flags) ?? []);
    const start = [program, ...runtime.words, ...flags];
    const around = stallsDisk ? [await bun.program(), join(here, "stall-disk.mjs")] : [];
    const [command = "", ...words] = [...around, ...start, file, ...start];
    const { ok, how, output } = await run(command, words, { folder, timeoutMs, env: offline });
    if (ok && output.split("\n").includes(line)) continue;
    failures.push(`${runtime.name}: ${file}`);
    details.push(`${file} should print "${line}". It ${how}:\n${output}`);
  }
  return { ...verdictOn(details), tests: { passed: fitting.length - failures.length, failures } };
}

async function tryBrowser(folder: string): Promise<Verdict> {
  await addPrograms(folder);
  const wrong = (await linesInBrowser(folder, timeoutMs)).filter((line) => line !== anywhere.line);
  return verdictOn(wrong.map((line) => `${anywhere.file}: ${line}`));
}
