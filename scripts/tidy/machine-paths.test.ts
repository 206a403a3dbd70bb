import { expect, test } from "vitest";
import { noMachinePaths } from "./machine-paths.ts";

test("noMachinePaths refuses a path of one machine, and no other", () => {
  for (const folder of ["home", "root", "Users"]) {
    const text = `see /${folder}/ann/notes`;
    expect(noMachinePaths({ path: "README.md", text }), folder).toHaveLength(1);
  }
  const text = "GET /v1/kv/home/x, ./home/ann, ~/home/ann, https://x.org/home/ann, `/tmp/x`";
  expect(noMachinePaths({ path: "README.md", text })).toEqual([]);
});
