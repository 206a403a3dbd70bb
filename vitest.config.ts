import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { defaultExclude, defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { bindImports } from "./scripts/suite/bound-imports.ts";
import { needsOwnProcess, pureFolders, realFolders } from "./scripts/suite/projects.ts";

// Tests run from source: no build stands between an edit and its test.
const conditions = ["@quorate/source"];

/** How many test files run at a time. By itself Vitest would leave one of two processors idle. */
const workerCount = 2;
/** The same where tests use processes: these tests often wait, for elections, retries and exits. */
const realWorkerCount = 3;

/** Time limits are there to end what hangs, not to judge what is slow. */
const timeoutMs = process.env["THOROUGH"] === "1" ? 0 : 600_000;

const include = ["src/**/*.test.ts", "test/**/*.test.ts"];

const dashboardSetup = new URL("./packages/dashboard/test/setup.ts", import.meta.url);

function pureProject(root: string): TestProjectInlineConfiguration {
  return {
    extends: true,
    test: {
      name: basename(root),
      root,
      include: root === "scripts" ? ["**/*.test.ts"] : include,
      isolate: false,
      pool: "threads",
      maxWorkers: workerCount,
    },
  };
}

function realProjects(root: string): TestProjectInlineConfiguration[] {
  const name = basename(root);
  const test = {
    name,
    root,
    include,
    pool: "forks",
    setupFiles: name === "dashboard" ? [fileURLToPath(dashboardSetup)] : [],
    // Tests bring their own authorities. To read the machine's doubles the time in which Node.js starts.
    env: { NODE_EXTRA_CA_CERTS: "" },
    maxWorkers: realWorkerCount,
    sequence: { groupOrder: 1 },
  };
  // Benchmarks and fuzzers measure the process that they run in.
  if (!root.startsWith("packages/")) return [{ extends: true, test }];
  // Other files share processes if they can: to load the packages takes longer than most of them run.
  const folder = join(import.meta.dirname, root);
  const alone = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /^(src|test)\/.*\.test\.ts$/.test(path))
    .filter((path) => needsOwnProcess(readFileSync(join(folder, path), "utf8")));
  const shared = { isolate: false, restoreMocks: true, exclude: [...defaultExclude, ...alone] };
  return [
    { extends: true, test: { ...test, ...shared } },
    { extends: true, test: { ...test, name: `${name}-alone`, include: alone } },
  ];
}

export default defineConfig({
  plugins: [
    {
      name: "bind-imports",
      enforce: "post",
      transform: (code, path) =>
        path.endsWith(".test.ts") ? undefined : { code: bindImports(code), map: null },
    },
  ],
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: conditions } },
  test: {
    setupFiles: [fileURLToPath(new URL("./scripts/suite/setup.ts", import.meta.url))],
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    teardownTimeout: 30_000,
    projects: [...pureFolders.map(pureProject), ...realFolders.flatMap(realProjects)],
  },
});
