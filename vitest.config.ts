import { hash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { bindImportsPlugin } from "./scripts/suite/bound-imports.ts";
import {
  foldersOf,
  needsOwnProcess,
  type Project,
  testFolders,
  turnOf,
} from "./scripts/suite/projects.ts";
import { TallyReporter } from "./scripts/suite/reporter.ts";
import { v8Flags } from "./scripts/suite/v8-flags.ts";

const root = import.meta.dirname;

// Tests run from source: no build stands between an edit and its test.
const conditions = ["@quorate/source"];

/** Time limits are there to end what hangs, not to judge what is slow. */
const timeoutMs = process.env["THOROUGH"] === "1" ? 0 : 600_000;

/** Files that are long as a whole are left to `npm run test:all`. */
const isLong = process.env["LONG"] === "1" || process.env["THOROUGH"] === "1";
const exclude = [...defaultExclude, ...(isLong ? [] : ["**/*.long.test.ts"])];

/** Those of the real tests that cannot share a process. */
const loners = foldersOf("real")
  .flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((path) =>
      `${folder}/${path}`.replaceAll("\\", "/"),
    ),
  )
  .filter((path) => path.endsWith(".test.ts"))
  .filter((path) => needsOwnProcess(readFileSync(join(root, path), "utf8")));

function filesOf(project: Project): string[] {
  return foldersOf(project).map((folder) => `${folder}/**/*.test.ts`);
}

type Options = NonNullable<TestProjectInlineConfiguration["test"]>;

/** Tests bring their own authorities. To read the machine's doubles the time in which Node.js starts. */
const childEnv = { NODE_EXTRA_CA_CERTS: "" };

/**
 * These save processor time. Long tests run without the flags, which a thread inherits from its process. The
 * tests that run alone may measure, and get neither.
 */
const savings: Options = {
  execArgv: isLong ? [] : [...v8Flags],
  env: { ...childEnv, NODE_COMPILE_CACHE: join(root, "node_modules/.cache/compiled") },
};

const withProcesses: Options = {
  pool: "forks",
  env: childEnv,
  // These tests often wait, for elections, retries and exits, and the long ones more. Further workers
  // would only make each test last longer, and its nodes use the processors for as long as it lasts.
  maxWorkers: (availableParallelism() > 2 ? 3 : 2) + (isLong ? 1 : 0),
  sequence: { groupOrder: 1 },
};

/** They are few: each loads the packages anew, which takes longer than most files run. */
const projects: readonly Options[] = [
  {
    name: "pure",
    include: filesOf("pure"),
    pool: "forks",
    execArgv: [...v8Flags],
    isolate: false,
    // The second tier runs these at a low priority, at which they can take ten times as long.
    testTimeout: timeoutMs * (isLong ? 5 : 1),
    maxWorkers: availableParallelism(),
  },
  {
    ...withProcesses,
    name: "real",
    include: filesOf("real"),
    exclude: loners,
    ...savings,
    isolate: false,
    restoreMocks: true,
    setupFiles: [fileURLToPath(new URL("./packages/dashboard/test/setup.ts", import.meta.url))],
  },
  { ...withProcesses, name: "alone", include: loners },
];

/** Besides this file, manifests and the options of the compiler decide what becomes of a source file. */
function transpilerSettings(): string {
  const paths = ["", ...testFolders].flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => /^(package|tsconfig.*)\.json$/.test(name))
      .map((name) => join(root, folder, name)),
  );
  return hash("sha256", paths.map((path) => readFileSync(path, "utf8")).join());
}

/** Runs the files of a project folder by folder. */
class Sequencer extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const turn = ({ moduleId }: TestSpecification): number =>
      turnOf(relative(root, moduleId).replaceAll("\\", "/"));
    return (await super.sort(files)).toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || turn(a) - turn(b),
    );
  }
}

export default defineConfig({
  plugins: [
    bindImportsPlugin,
    {
      name: "transpiler-settings",
      configureVitest({ defineCacheKeyGenerator: addToKey }) {
        const settings = transpilerSettings();
        addToKey(() => settings);
      },
    },
    {
      // If `-t` chooses the tests, a file that would define only a sample has to define all.
      name: "tests-by-name",
      configureVitest({ vitest, project }) {
        if (vitest.config.testNamePattern === undefined) return;
        project.config.env = { ...project.config.env, CHOSEN_BY_NAME: "1" };
      },
    },
  ],
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: conditions } },
  test: {
    exclude,
    allowOnly: false,
    reporters: ["minimal", new TallyReporter()],
    tags: [
      { name: "long", description: "`npm test` lacks the test, or runs it at a smaller size." },
    ],
    setupFiles: [fileURLToPath(new URL("./scripts/suite/setup.ts", import.meta.url))],
    // Tests cause trouble on purpose. Those that are about warnings take them with `onError`.
    onConsoleLog: (text) => !text.startsWith("quorate: "),
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    teardownTimeout: 30_000,
    sequence: { sequencer: Sequencer },
    // Projects and runs share what is transpiled, in node_modules.
    fsModuleCache: true,
    // The bundle needs no transpiling.
    server: { deps: { external: [/\/dist\/[^/]+\.c?js$/] } },
    projects: projects.map((test) => ({ extends: true, test })),
  },
});
