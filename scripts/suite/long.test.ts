import { expect, test } from "vitest";
import { longTestFiles } from "./long.ts";

const importing = (specifier: string): string => `import { a } from "${specifier}";\n`;
const files = Object.entries({
  "fuzz/direct.test.ts": importing("../scripts/suite/effort.ts"),
  "fuzz/seeds.ts": importing("../scripts/suite/effort.ts"),
  "fuzz/swarm.ts": importing("./seeds.ts"),
  "fuzz/test/indirect.test.ts": importing("../swarm.ts"),
  "fuzz/whole.long.test.ts": "",
  "fuzz/quick.test.ts": importing("./other.ts"),
  "bench/elsewhere.long.test.ts": "",
}).map(([path, text]) => ({ path, text }));

test("longTestFiles finds the tests that reach effort.ts or are called long, in the paths alone", () => {
  expect(longTestFiles(["fuzz"], () => files).toSorted()).toEqual([
    "fuzz/direct.test.ts",
    "fuzz/test/indirect.test.ts",
    "fuzz/whole.long.test.ts",
  ]);
  expect(longTestFiles([], () => files)).toEqual([]);
});
