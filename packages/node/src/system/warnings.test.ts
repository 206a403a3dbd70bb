import { readFileSync } from "node:fs";
import { format } from "node:util";
import { inSection, RaftError } from "@quorate/core";
import { findingCodes, sectionOfFinding } from "@quorate/runtime";
import { expect, test, vi } from "vitest";
import { printWarning } from "./warnings.ts";

function read(path: string): string {
  return readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
}

function printed(...warning: Parameters<typeof printWarning>): string {
  using spy = vi.spyOn(console, "error").mockImplementation(() => {});
  printWarning(...warning);
  return spy.mock.calls.map((call: unknown[]) => format(...call)).join("\n");
}

const see = "See quorate/docs/guides/troubleshooting.md";

test("a printed warning ends with the section that its source, its job or its code leads to", () => {
  const tagged = inSection("backups-fail", new RaftError("disk_full", "no room"));
  expect(printed(tagged)).toBe(`quorate: disk_full: no room. ${see}#backups-fail`);
  expect(printed(new RaftError("disk_full", "No room."))).toBe(
    `quorate: disk_full: No room. ${see}#the-disk-is-full`,
  );
  expect(printed(new RaftError("unavailable", "why?"))).toBe(`quorate: unavailable: why? ${see}`);
  const lastLine = (slot: number | undefined): string | undefined =>
    printed(new Error("oops"), { name: "report", slot }).split("\n").at(-1);
  expect(lastLine(0)).toBe(`${see}#a-job-fails-or-hangs`);
  expect(lastLine(undefined)).toBe(`${see}#a-job-did-not-run`);
});

test("an error with a section is still equal to one without", () => {
  const tagged = inSection("backups-fail", new RaftError("busy", "later"));
  expect(tagged).toStrictEqual(new RaftError("busy", "later"));
});

test("every section that the source can point to is a heading of the page", () => {
  // The compiler sees to it that every pointer is a member of this type.
  const [, type = ""] =
    /type Section =([^;]*);/.exec(read("packages/core/src/presentation.ts")) ?? [];
  const sections = Array.from(type.matchAll(/"(.*?)"/g), ([, section]) => section);
  const anchors = Array.from(
    read("docs/guides/troubleshooting.md").matchAll(/^#+ (.*)/gm),
    ([, title = ""]) =>
      title
        .toLowerCase()
        .replaceAll(/[^\w -]/g, "")
        .replaceAll(" ", "-"),
  );
  expect(sections).toContain("a-job-did-not-run");
  expect(sections.filter((section) => !anchors.includes(section ?? ""))).toEqual([]);
});

test("every finding points to the same section as its entry in the reference", () => {
  const [, findings] = read("docs/reference/codes.md").split("\n## Findings\n");
  for (const code of findingCodes) {
    const link = `../guides/troubleshooting.md#${sectionOfFinding(code) ?? "none"}`;
    expect(findings, code).toContain(`| [\`${code}\`](${link}) |`);
  }
});
