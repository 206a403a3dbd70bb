/** The share of each test file that has been reported, by the id of the file. */
const reported = new Map();

/**
 * A reporter for Vitest that prints `[progress] 0.25` whenever a quarter of a test file, for example, has
 * run. The numbers of each file add up to 1. It also prints a line as soon as a test has failed.
 * `vitest-run.ts` reads these lines.
 */
// oxlint-disable-next-line import/no-default-export -- Vitest loads a reporter by its default export.
export default class ProgressReporter {
  onTestCaseResult(test) {
    const { module, fullName } = test;
    for (const { message } of test.result().state === "failed" ? test.result().errors : []) {
      const line = `[failed] ${module.relativeModuleId}: ${fullName}: ${message}`;
      process.stdout.write(`${line.replaceAll("\n", " ").slice(0, 600)}\n`);
    }
    this.#report(module, 1 / [...module.children.allTests()].length);
  }

  onTestModuleEnd(module) {
    this.#report(module, 1 - (reported.get(module.id) ?? 0));
  }

  #report({ id }, share) {
    reported.set(id, (reported.get(id) ?? 0) + share);
    process.stdout.write(`[progress] ${share}\n`);
  }
}
