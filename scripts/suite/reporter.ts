import type { Reporter, TestCase, TestModule, Vitest } from "vitest/node";
import { at, textAt } from "../json.ts";
import { Progress } from "../progress.ts";
import { summary } from "../stage.ts";

/**
 * Shows the progress of a run, and ends it with the line `N passed, N failed`. It also fails the run if a test
 * was skipped, unless the command line has left that test out, or it needs what this system lacks.
 */
export class TallyReporter implements Reporter {
  #config: Vitest["config"] | undefined;
  #progress: Progress | undefined;

  onInit({ config }: Vitest): void {
    this.#config = config;
  }

  onTestRunStart(files: readonly unknown[]): void {
    this.#progress = new Progress("test files", files.length);
  }

  onTestCaseResult(test: TestCase): void {
    if (test.result().state === "failed") this.#progress?.print(`failed: ${nameOf(test)}`);
  }

  onTestModuleEnd(): void {
    this.#progress?.advance();
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]): void {
    this.#progress?.end();
    const failures = errors.map(() => "an error outside of any test");
    let passed = 0;
    for (const module of modules) {
      const tests = [...module.children.allTests()];
      for (const test of tests) {
        const { state } = test.result();
        const lack = textAt(test.meta(), "lacks");
        if (state === "passed") passed += 1;
        else if (lack !== undefined) console.log(`left out, needs ${lack}: ${nameOf(test)}`);
        else if (state === "failed" || this.#isChosen(test)) {
          failures.push(`${nameOf(test)} (${state})`);
        }
      }
      if (!module.ok() && !tests.some((test) => test.result().state === "failed")) {
        failures.push(`${module.relativeModuleId} (failed outside of its tests)`);
      }
    }
    if (passed + failures.length === 0) failures.push("no test has run");
    for (const failure of failures) console.log(`FAIL ${failure}`);
    console.log(summary({ passed, failures }));
    if (failures.length > 0) process.exitCode = 1;
  }

  #isChosen({ fullName, tags }: TestCase): boolean {
    const isLongOnly = String(at(this.#config, "tagsFilter")) === "long";
    const pattern = this.#config?.testNamePattern;
    return (!isLongOnly || tags.includes("long")) && (pattern?.test(fullName) ?? true);
  }
}

function nameOf({ module, fullName }: TestCase): string {
  return `${module.relativeModuleId}: ${fullName}`;
}
