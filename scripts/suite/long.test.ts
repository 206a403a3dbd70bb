import { expect, test } from "vitest";
import { longTestFiles } from "./long.ts";

const importing = (specifier: string): string => `import { a } from "${specifier}";\n`;
const longTestImport = 'import { longTest } from "../scripts/suite/effort.ts";\n';
const files = Object.entries({
  "fuzz/direct.test.ts": importing("../scripts/suite/effort.ts"),
  "fuzz/seeds.ts": importing("../scripts/suite/effort.ts"),
  "fuzz/swarm.ts": importing("./seeds.ts"),
  "fuzz/test/indirect.test.ts": importing("../swarm.ts"),
  "fuzz/whole.long.test.ts": "",
  "fuzz/adds.test.ts": longTestImport,
  "fuzz/adds-and-grows.test.ts": longTestImport + importing("./seeds.ts"),
  "fuzz/suite.ts": longTestImport,
  "fuzz/uses-suite.test.ts": importing("./suite.ts"),
  "fuzz/quick.test.ts": importing("./other.ts"),
  "bench/elsewhere.long.test.ts": "",
}).map(([path, text]) => ({ path, text }));

test("longTestFiles finds the tests that reach effort.ts or are called long, in the paths alone", () => {
  expect(longTestFiles(["fuzz"], () => files).whole.toSorted()).toEqual([
    "fuzz/adds-and-grows.test.ts",
    "fuzz/direct.test.ts",
    "fuzz/test/indirect.test.ts",
    "fuzz/whole.long.test.ts",
  ]);
  expect(longTestFiles([], () => files)).toEqual({ whole: [], partly: [] });
});

test("longTestFiles sets apart the files that use nothing of effort.ts but longTest", () => {
  const { partly } = longTestFiles(["fuzz"], () => files);
  expect(partly).toEqual(["fuzz/adds.test.ts", "fuzz/uses-suite.test.ts"]);
});
