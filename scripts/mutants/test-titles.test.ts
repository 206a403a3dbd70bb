import { expect, test } from "vitest";
import { TestTitles } from "./test-titles.ts";

const titles = new TestTitles(`
  test("a vote is stored", () => {});
  // test("a term is stored", () => {});
  describe.each(groups)("with %s", () => {
    longTest.each(disks)("a log (of $size) survives a %s", () => {});
    test(\`seed \${seed} holds\`, check);
  });
  test.each([["a case of a table"]])("%s", () => {});
`);

test.each([
  "a vote is stored",
  "with five voters a log (of 3) survives a power failure",
  "with five voters seed 7 holds",
  "a case of a table",
])("the titles of a file spell the name “%s”", (name) => {
  expect(titles.canSpell(name)).toBe(true);
});

test.each([
  "a vote",
  "a term is stored",
  "with five voters a snapshot survives",
  "a case that the table has lost",
])("the titles of a file do not spell the name “%s”", (name) => {
  expect(titles.canSpell(name)).toBe(false);
});
