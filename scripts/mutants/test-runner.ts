import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createVitest, type TestCase, type TestSuite, type Vitest } from "vitest/node";
import { textAt } from "../json.ts";
import { v8Flags } from "../suite/v8-flags.ts";
import { root } from "../tree.ts";
import { bundleOf } from "./bundle.ts";
import type { Patch } from "./mutant.ts";
import { literalPattern } from "./test-titles.ts";

/** The result of running tests until the first failure. */
export interface TestReport {
  /** The full name of the test that failed; undefined if none did. */
  readonly failed: string | undefined;
  readonly passedCount: number;
}

/** An instance of Vitest, which loads the bundle in `folder` in place of any test file. */
interface Server {
  readonly vitest: Vitest;
  readonly folder: string;
}

/** Vitest leaves the files in this folder to Node.js, and their imports of packages can be resolved. */
const cacheFolder = join(root, "node_modules/.cache");
const bundleName = "tests.mjs";

const testTimeoutMs = 5 * 60_000;
const fileTimeoutMs = 15 * 60_000;

/**
 * Runs tests with patches, at their long size. Vitest stays up from one run to the next. Each test file is
 * bundled with the patches, and runs in a new process.
 */
export class TestRunner {
  /** The servers that no run is using. Concurrent runs have different patches, and need one each. */
  readonly #idle: Server[] = [];

  /**
   * Runs the tests in `files`, or only those whose full name is `name`, until one fails. Rejects if a file
   * fails although none of its tests does, for example because it cannot be loaded.
   */
  async run(
    patches: readonly Patch[],
    files: readonly string[],
    name?: string,
  ): Promise<TestReport> {
    const server = this.#idle.pop() ?? (await startServer());
    try {
      let passedCount = 0;
      for (const file of files) {
        writeFileSync(join(server.folder, bundleName), await bundledTests(file, patches));
        const report = await runFile(server.vitest, file, name);
        passedCount += report.passedCount;
        if (report.failed !== undefined) return { failed: report.failed, passedCount };
      }
      return { failed: undefined, passedCount };
    } finally {
      this.#idle.push(server);
    }
  }

  /** Stops Vitest. All runs must have ended. */
  async close(): Promise<void> {
    for (const { vitest, folder } of this.#idle.splice(0)) {
      await vitest.close();
      rmSync(folder, { recursive: true });
    }
  }
}

async function startServer(): Promise<Server> {
  mkdirSync(cacheFolder, { recursive: true });
  const folder = mkdtempSync(join(cacheFolder, "quorate-mutant-"));
  const conditions = ["@quorate/source"];
  const importer = `import ${JSON.stringify(join(folder, bundleName))};`;
  const load = (id: string): string | undefined => (id.endsWith(".test.ts") ? importer : undefined);
  const vitest = await createVitest(
    { root, config: false, watch: false },
    {
      plugins: [{ name: "bundled-tests", enforce: "pre", load }],
      resolve: { conditions },
      ssr: { resolve: { conditions, externalConditions: conditions } },
      test: {
        env: { LONG: "1", NODE_EXTRA_CA_CERTS: "" },
        setupFiles: [join(root, "scripts/suite/setup.ts")],
        tags: [{ name: "long" }],
        pool: "forks",
        execArgv: [...v8Flags],
        testTimeout: testTimeoutMs,
        hookTimeout: testTimeoutMs,
        bail: 1,
        cache: false,
        // With that cache, one instance would load the test file of another, and so run its bundle.
        fsModuleCache: false,
        reporters: [{}],
      },
    },
  );
  return { vitest, folder };
}

async function bundledTests(file: string, patches: readonly Patch[]): Promise<string> {
  const code = await bundleOf(file, patches);
  // Such a test would fail with any patch or none, and so seem to catch every mutant.
  if (/\bvi\.(mock|doMock)\(/.test(code)) {
    throw new Error(`${file} replaces a module, which is not possible in a bundle`);
  }
  return code;
}

async function runFile(
  vitest: Vitest,
  file: string,
  name: string | undefined,
): Promise<TestReport> {
  const project = vitest.getRootProject();
  const filter =
    name === undefined ? {} : { testNamePattern: new RegExp(`^${literalPattern(name)}$`) };
  const specification = project.createSpecification(moduleIdOf(file), filter);
  // If the process dies early, the results of an earlier run must not stand in for those of this one.
  vitest.state.clearFiles(project, [specification.moduleId]);
  // A test in an endless loop never times out. Vitest kills its process at the second request to cancel.
  const timer = setTimeout(() => {
    void vitest.cancelCurrentRun("keyboard-input");
    void vitest.cancelCurrentRun("keyboard-input");
  }, fileTimeoutMs);
  const { testModules, unhandledErrors } = await vitest
    .runTestSpecifications([specification])
    .finally(() => clearTimeout(timer));

  const module = testModules.find(({ moduleId }) => moduleId === specification.moduleId);
  if (module === undefined) throw new Error(`${file} was not run`);
  const passedCount = [...module.children.allTests("passed")].length;
  const [failed] = module.children.allTests("failed");
  if (failed !== undefined) return { failed: fullNameOf(failed), passedCount };
  const [error] = [...module.errors(), ...unhandledErrors];
  if (error !== undefined || !["passed", "skipped"].includes(module.state())) {
    const reason = error instanceof Error ? error.message : textAt(error, "message");
    throw new Error(`${file} failed outside of any test: ${reason ?? "it did not finish"}`);
  }
  return { failed: undefined, passedCount };
}

/** The name that Vitest matches patterns against: those of the groups and the test, joined by spaces. */
function fullNameOf({ parent, name }: TestCase | TestSuite): string {
  return parent.type === "module" ? name : `${fullNameOf(parent)} ${name}`;
}

function moduleIdOf(path: string): string {
  return join(root, path).replaceAll("\\", "/");
}
