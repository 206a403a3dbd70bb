import { expect, test } from "vitest";
import { isErrorCode, RaftError, transienceOf } from "../../packages/core/src/errors.ts";
import { findingCodes } from "../../packages/runtime/src/api/finding.ts";
import { sectionOfFinding } from "../../packages/runtime/src/explain/sections.ts";
import { headingsIn } from "../tidy/links.ts";
import { codeIn, rowsIn, type Section, sectionsIn, textOf, under, unwrapped } from "./page.ts";

const troubleshooting = textOf("docs/guides/troubleshooting.md");
const symptoms = headingsIn(troubleshooting).slice(1);

/** Each code of the page has a heading of the third level. It may share its link with its whole section. */
function entriesOf(page: string): readonly Section[] {
  const sections = sectionsIn(textOf(`docs/reference/${page}.md`));
  return sections.flatMap((entry, at) => {
    if (entry.level !== 3) return [];
    if (/^Troubleshooting:/m.test(entry.text)) return entry;
    const shared = sections.slice(0, at).findLast(({ level }) => level === 2)?.text ?? "";
    return { ...entry, text: `${entry.text}\n\n${shared}` };
  });
}

test("the reference has every error code once, and no other", () => {
  const [union = ""] = /type ErrorCode =[^]*?";/.exec(textOf("packages/core/src/errors.ts")) ?? [];
  const codes = union.match(/(?<=\| ")\w+/g) ?? [];
  const listed = entriesOf("errors").map(({ title }) => title);
  expect(listed.toSorted()).toEqual(codes.toSorted());
});

const retries = {
  brief: "helps soon",
  outage: "helps after the outage",
  lasting: "does not help by itself",
};

test("each error code has the outcome and the advice on retries that the code gives it", () => {
  for (const { title, text } of entriesOf("errors")) {
    if (!isErrorCode(title)) throw new Error(`${title} is no error code`);
    const error = new RaftError(title, "");
    const retry = retries[transienceOf(error) ?? "lasting"];
    expect(text.split("\n")[0], title).toBe(
      `**Outcome:** \`${error.outcome}\`. **Retry:** ${retry}.`,
    );
  }
});

test("the reference has every finding once, in the order of the code, with a severity", () => {
  const entries = entriesOf("findings");
  expect(entries.map(({ title }) => title)).toEqual([...findingCodes]);
  for (const { title, text } of entries) {
    expect(text, title).toMatch(/^\*\*Severity:\*\* (error|warning|info)\b/);
  }
});

test.for(["errors", "findings"])("each of the %s leads to a symptom that names it", (page) => {
  for (const { title, text } of entriesOf(page)) {
    const [, explanation = "", ...rest] = text.split("\n\n").map(unwrapped);
    expect(explanation.length, title).toBeGreaterThan(60);
    const link = /^Troubleshooting: \[(.*)\]\(\.\.\/guides\/troubleshooting\.md#(.*)\)\.$/;
    const [, symptom = "", anchor] = link.exec(rest.at(-1) ?? "") ?? [];
    expect(symptoms, title).toContainEqual(expect.objectContaining({ title: symptom, anchor }));
    expect(under(troubleshooting, symptom)).toContain(`(../reference/${page}.md#${title})`);
  }
});

test("the reference leads from a finding to the same symptom as its printed warning does", () => {
  const linked = entriesOf("findings").map(({ text }) => /#([\w-]+)\)\.$/.exec(text)?.[1]);
  expect(linked).toEqual(findingCodes.map((code) => sectionOfFinding(code)));
});

test("each listed warning leads to a symptom, and has only codes that exist", () => {
  const rows = rowsIn(under(textOf("docs/reference/logs.md"), "Warnings in an application"));
  expect(rows).not.toEqual([]);
  for (const [warning = "", , codes = ""] of rows) {
    const [, anchor] = /troubleshooting\.md#([\w-]+)/.exec(warning) ?? [];
    expect(symptoms, warning).toContainEqual(expect.objectContaining({ anchor }));
    expect(codeIn(codes).filter((code) => !isErrorCode(code))).toEqual([]);
  }
});

test("the refusals for lack of memory are quoted as the code words them", () => {
  const source = textOf("packages/runtime/src/admission/memory-guard.ts");
  const section = under(troubleshooting, "The store refuses writes because memory is full");
  const quotes = rowsIn(section).flatMap(([quote = ""]) => codeIn(quote.replace("…", "")));
  expect(quotes).not.toEqual([]);
  expect(quotes.filter((quote) => !source.includes(quote))).toEqual([]);
});

test("the reasons for which an instance waits are quoted as the code words them", () => {
  const sources = ["claim", "loss", "permit"].map((name) =>
    textOf(`packages/forming/src/rules/${name}.ts`),
  );
  const section = under(troubleshooting, "Calls fail because there is no leader");
  const quotes = rowsIn(section).flatMap(([quote = ""]) => codeIn(quote));
  expect(quotes).not.toEqual([]);
  expect(quotes.filter((quote) => !sources.join().includes(quote))).toEqual([]);
});

test("the page on troubleshooting lists all its symptoms at the top", () => {
  const top = sectionsIn(troubleshooting)[0]?.text ?? "";
  const linked = top.match(/(?<=\]\(#)[\w-]+/g) ?? [];
  expect(linked.toSorted()).toEqual(symptoms.map(({ anchor }) => anchor).toSorted());
});
