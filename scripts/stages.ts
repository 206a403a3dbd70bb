import { checkApi } from "./api/check.ts";
import { updateBundle } from "./bundle/update.ts";
import { runTool } from "./child.ts";
import { checkExamples } from "./examples.ts";
import { checkPromise } from "./promise/check.ts";
import { type Stage, type Verdict, verdictOf, verdictOn } from "./stage.ts";
import { format, tidy } from "./tidy.ts";
import { readTree } from "./tree.ts";

/** Everything that `npm run check` checks, in order. None of this changes a file that is tracked by git. */
export const checks: readonly Stage[] = [
  {
    // Tests run what this makes, and examples and the programs of the guides are checked against it.
    name: "build",
    async run() {
      await updateBundle(() => {});
      return compile("tsconfig.build.json");
    },
  },
  {
    name: "types",
    run: () => compile("tsconfig.json"),
  },
  {
    name: "api",
    run: () => Promise.resolve(verdictOn(checkApi())),
  },
  {
    name: "lint",
    async run() {
      return verdictOf([await runTool("oxlint", ["--deny-warnings"])]);
    },
  },
  {
    name: "format",
    async run() {
      return verdictOf([await runTool("oxfmt", ["--check"])]);
    },
  },
  {
    name: "dead-code",
    async run() {
      // The second run finds the source files that only tests import.
      const onlyTested = ["--production", "--include", "files"];
      return verdictOf([await runTool("knip", []), await runTool("knip", onlyTested)]);
    },
  },
  {
    name: "tidy",
    run: () => Promise.resolve(verdictOn(tidy(readTree()).map(format))),
  },
  {
    name: "examples",
    async run() {
      return verdictOn(await checkExamples(readTree()));
    },
  },
  {
    name: "promise",
    async run() {
      return verdictOn(await checkPromise());
    },
  },
  {
    name: "tiers",
    async run() {
      // This is loaded late, since the platforms bring a bundler and the driver of a browser.
      const { checkTiers } = await import("./tiers/coverage.ts");
      return verdictOn(checkTiers(checks.map(({ name }) => name)));
    },
  },
];

async function compile(project: string): Promise<Verdict> {
  const args = ["--build", project, "--checkers", "1", "--pretty", "false"];
  return verdictOf([await runTool("tsc", args)]);
}
