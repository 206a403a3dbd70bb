// @module-tag long
import { expect, test } from "vitest";
import { longTest } from "../suite/effort.ts";
import type { Break } from "./breaks.ts";
import { compileErrors, wrongEntries } from "./check.ts";
import type { Docs } from "./docs.ts";
import { programsOf } from "./programs.ts";

const page = [
  "<!-- file: lib.ts -->",
  "```ts",
  'import { Gone } from "quorate";',
  "export const node = new Gone(1, [1]);",
  "```",
  "```ts",
  'import "./lib.ts";',
  "```",
  "```ts",
  'import "@quorate/core";',
  "```",
];
const docs: Docs = { version: "1.0.0", files: [{ path: "page.md", text: page.join("\n") }] };
const renamed: Break = { program: "page.md:4", changelog: "Use B.", edit: ["Gone", "RaftNode"] };
const changelog = "## Unreleased\n\nUse\n  B.\n\n## 1.0.0 (2027-01-02)\n\nUse A.\n";

longTest(
  "a missing export and a workspace's name fail, until upgrade steps mend them",
  async () => {
    expect(await compileErrors(programsOf(docs))).toEqual([
      "page.md:10: no package @quorate/… is published",
      expect.stringMatching(/^page\.md:3: .*no exported member 'Gone'/),
    ]);
    const alias: Break = { program: "page.md:10", changelog: "", edit: ["@", ""] };
    expect(await compileErrors(programsOf(docs, [renamed, alias]))).toEqual([]);
  },
);

test("an entry without a step gives up its program, and those that import it", () => {
  const programs = programsOf(docs, [{ program: "page.md:3", changelog: "" }]);
  expect(programs.map(({ name }) => name)).toEqual(["page.md:10"]);
});

test("an entry may quote the unreleased changes, also while they are being released", () => {
  const dated = changelog.replace("\n", "\n\n## 1.1.0 (2027-02-03)\n");
  expect(wrongEntries([renamed], docs, changelog, "1.1.0")).toEqual([]);
  expect(wrongEntries([renamed], docs, dated, "1.1.0")).toEqual([]);
  expect(wrongEntries([], docs, dated, "1.2.0").join()).toContain("not the changelog's last");
});

test.for<[Partial<Break>, string]>([
  [{ program: "page.md:5" }, "no program has this line"],
  [{ edit: ["Other", ""] }, "does not contain: Other"],
  [{ changelog: "Use A." }, "does not say: Use A."],
  [{ changelog: " " }, "does not say"],
])("an entry with %j is wrong", ([change, fault]) => {
  const entry = { ...renamed, ...change };
  expect(wrongEntries([entry], docs, changelog, "1.1.0").join()).toContain(fault);
});
