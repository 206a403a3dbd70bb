import { expect, test, TestRunner } from "vitest";

test("a test in a long file has the tag", ({ task }) => {
  expect(task.tags).toEqual(["long"]);
});

// Without the tag, `test:all` would leave that test out. So the file must also fail while it is loaded.
const [defined] = TestRunner.getCurrentSuite().tasks;
if (defined?.type !== "test" || defined.tags?.includes("long") !== true) {
  throw new Error("the tests of long files lack their tag");
}
