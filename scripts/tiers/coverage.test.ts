import { expect, test } from "vitest";
import { services } from "../../packages/cli/src/campaigns/settings.ts";
import { conditionalTests } from "./conditions.ts";
import { outsideOf } from "./coverage.ts";
import { tiersOf } from "./plan.ts";

const upgrade = "packages/cli/test/e2e/upgrade.long.test.ts";

test("files, platforms and checks that no stage runs are found", () => {
  const strays = ["examples/a.test.ts", "bench/a_test.go", "packages/wal/a.test.tsx"];
  const files = [...strays, upgrade, "packages/wal/a.test.ts"];
  const found = outsideOf(Object.values(tiersOf(files)).flat(), {
    files,
    platforms: ["bun", "bsd"],
    checks: ["lint", "spelling"],
  });
  expect(found.map((line) => line.split(" ")[0])).toEqual([...strays, "bsd", "spelling"]);
});

test("an upgrade must run from the older releases too", () => {
  const files = [upgrade];
  expect(outsideOf(tiersOf(files).first, { files, platforms: [], checks: [] })).toHaveLength(1);
});

test("every service of the simulator gets new seeds in the second tier", () => {
  const swarms = tiersOf([]).second.filter(({ command }) => command[1]?.endsWith("/swarm.ts"));
  const args = swarms.flatMap(({ command }) => command);
  expect(services.filter((name) => !args.includes(name))).toEqual([]);
});

test.each([
  ['if (a) test("x", f);', 1],
  ['a && longTest("x", f);', 1],
  ['describe("x", () => { test("y", f); if (a) return; test("z", f); });', 1],
  ['test.for(a ? cases : [])("x", f);', 1],
  ['test.runIf(a)("x", f);', 1],
  ["const a = sized(false, false, true);", 1],
  ['test("x", () => { if (a) return; f(sized(1, 2, 3)); });', 0],
])("%s has %i conditional tests", (code, count) => {
  const text = `import { test } from "vitest";\n${code}`;
  expect(conditionalTests({ path: "a.test.ts", text })).toHaveLength(count);
});
