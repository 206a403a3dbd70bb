import { readFileSync } from "node:fs";
import { join } from "node:path";
import { platforms } from "../platforms/stages.ts";
import { readTree, root } from "../tree.ts";
import { conditionalTests } from "./conditions.ts";
import { build, type TierStage, tiersOf } from "./plan.ts";

/** All that the tiers must run. */
export interface Inventory {
  readonly files: readonly string[];
  readonly platforms: readonly string[];
  readonly checks: readonly string[];
}

const testName = /\.(test|spec)\.[cm]?[jt]sx?$|_test\.(go|py)$|(^|\/)(test_|validate-)[^/]*\.py$/;

/** The tests of examples have their own runners. Each is started by this platform or test file. */
const starters: Readonly<Record<string, string>> = {
  "examples/nest/src/invoices.service.spec.ts": "nest",
  "examples/next/lib/jobs.spec.ts": "next-16-build",
  "examples/testing/jest.test.js": "jest-30",
  "examples/testing/node.test.mjs": "packages/app/test/test-group/runners.long.test.ts",
  "examples/testing/vitest.test.mjs": "packages/app/test/test-group/runners.long.test.ts",
};

/** Finds each test of the repository that no stage runs. `checks` are the names of the static checks. */
export function checkTiers(checks: readonly string[]): readonly string[] {
  const tree = readTree(root, (path) => /\.([cm]?[jt]sx?|go|py|rs)$/.test(path));
  const files = tree
    .filter(
      ({ path, text }) =>
        testName.test(path) || (path.endsWith(".rs") && /#\[(\w+::)?test\b/.test(text)),
    )
    .map(({ path }) => path);
  const { first, second, special } = tiersOf(files);
  const callsTier = /^npm run .*test:all -- --first/m.test(
    readFileSync(join(root, ".ci/run"), "utf8"),
  );
  const inventory = { files, checks, platforms: platforms.map(({ name }) => name) };
  return [
    ...outsideOf([...(callsTier ? first : []), build, ...second, ...special], inventory),
    ...tree.flatMap(conditionalTests),
  ];
}

/**
 * Finds what the commands of `stages` leave out. A file of Vitest must be in a stage of long tests, since any
 * file may define one. Such stages take their files from the folders that `npm test` runs.
 */
export function outsideOf(stages: readonly TierStage[], inventory: Inventory): readonly string[] {
  const wordsAfter = (start: string, among = stages): readonly string[] =>
    among.flatMap(({ command }) => (command.join(" ").startsWith(start) ? command : []));
  const longFor = (releases: string): readonly string[] =>
    wordsAfter(
      "env LONG=1 node_modules/.bin/vitest",
      stages.filter(({ env }) => (env?.["RELEASES"] ?? releases) === releases),
    );
  const older = new Set(longFor("older"));
  const run = new Set([
    ...longFor("last").filter((path) => older.has(path)),
    ...wordsAfter("node scripts/platforms.ts"),
    ...wordsAfter("node scripts/check.ts"),
    ...wordsAfter("python3"),
    ...(wordsAfter("npm test").length > 0 ? ["npm test", "types"] : []),
  ]);
  return ["npm test", ...inventory.files, ...inventory.platforms, ...inventory.checks]
    .filter((name) => !run.has(starters[name] ?? name))
    .map((name) => `${name} is in no tier: add it to scripts/tiers/plan.ts`);
}
