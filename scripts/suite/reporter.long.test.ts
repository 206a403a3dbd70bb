import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runTool } from "../child.ts";
import { scratchFolder } from "../tree.ts";

const config = `
  import { TallyReporter } from "../../scripts/suite/reporter.ts";
  export default { test: { globals: true, tags: [{ name: "long" }], reporters: [new TallyReporter()] } };`;

const long = ["--tags-filter=long"];

test.each([
  ["a pass", 'test("b", () => {})', [], "2 passed, 0 failed"],
  ["a failure", 'test("b", () => expect(1).toBe(2))', [], "1 passed, 1 failed"],
  ["a skipped test", 'test.skip("b", () => {})', [], "1 passed, 1 failed"],
  ["a test that is still to do", 'test.todo("b")', [], "1 passed, 1 failed"],
  [
    "a test that needs what the system lacks",
    'test("b", ({ task, skip }) => { task.meta.lacks = "signals"; skip(); })',
    [],
    "1 passed, 0 failed",
  ],
  ["a file that cannot be loaded", "throw new Error()", [], "0 passed, 1 failed"],
  ["a hook that fails", "afterAll(() => expect(1).toBe(2))", [], "1 passed, 1 failed"],
  ["an unhandled rejection", "void Promise.reject(new Error())", [], "1 passed, 1 failed"],
  ["a test of another name", 'test("b", () => {})', ["-t", "a"], "1 passed, 0 failed"],
  ["a name that no test has", "", ["-t", "b"], "0 passed, 1 failed"],
  ["a test without the tag", 'test("b", () => {})', long, "1 passed, 0 failed"],
  ["a skipped long test", 'test.skip("b", { tags: "long" }, () => {})', long, "1 passed, 1 failed"],
])("the reporter counts %s", async (_, code, args, last) => {
  using folder = mkdtempDisposableSync(join(scratchFolder(), "reporter-"));
  writeFileSync(join(folder.path, "vitest.config.js"), config);
  writeFileSync(join(folder.path, "a.test.js"), `test("a", { tags: "long" }, () => {});\n${code}`);
  const { ok, output } = await runTool("vitest", ["run", ...args], { folder: folder.path });
  expect(output).toContain(`\n${last}\n`);
  expect(ok).toBe(last.endsWith(" 0 failed"));
});
