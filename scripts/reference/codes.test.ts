import { expect, test } from "vitest";
import { isErrorCode, RaftError, transienceOf } from "../../packages/core/src/errors.ts";
import { findingCodes } from "../../packages/runtime/src/api/finding.ts";
import { sectionOfFinding } from "../../packages/runtime/src/explain/sections.ts";
import { headingsIn } from "../tidy/links.ts";
import { codeIn, rowsIn, textOf, under } from "./page.ts";

const troubleshooting = textOf("docs/guides/troubleshooting.md");
const symptoms = headingsIn(troubleshooting).slice(1);

/** A row of the reference. Its first cell is the code, as a link to a symptom. */
interface Entry {
  readonly code: string;
  readonly anchor: string;
  readonly cells: readonly string[];
}

function entriesOf(part: string, page = "docs/reference/codes.md"): readonly Entry[] {
  const link = /^\[`(\w+)`\]\(\.\.\/guides\/troubleshooting\.md#([\w-]+)\)$/;
  return rowsIn(under(textOf(page), part)).map(([first = "", ...cells]) => {
    const [, code = first, anchor = ""] = link.exec(first) ?? [];
    return { code, anchor, cells };
  });
}

test("the reference has every error code once, and no other", () => {
  const [union = ""] = /type ErrorCode =[^]*?";/.exec(textOf("packages/core/src/errors.ts")) ?? [];
  const codes = union.match(/(?<=\| ")\w+/g) ?? [];
  const listed = entriesOf("Errors").map(({ code }) => code);
  expect(listed.toSorted()).toEqual(codes.toSorted());
});

const retries = { brief: "soon", outage: "later", lasting: "no" };

test("each error code has the outcome and the advice on retries that the code gives it", () => {
  for (const { code, cells } of entriesOf("Errors")) {
    if (!isErrorCode(code)) throw new Error(`${code} is no error code`);
    const error = new RaftError(code, "");
    const retry = retries[transienceOf(error) ?? "lasting"];
    expect(cells.slice(0, -1), code).toEqual([`\`${error.outcome}\``, retry]);
  }
});

test("the reference has every finding once, in the order of the code, with a severity", () => {
  const entries = entriesOf("Findings");
  expect(entries.map(({ code }) => code)).toEqual([...findingCodes]);
  for (const { code, cells } of entries) {
    expect(cells[0], code).toMatch(/^(error|warning|info)\b/);
  }
});

const meanings = ["What each finding means", "docs/internals/findings.md"] as const;

test("the internals have the meaning of every finding, and of no other", () => {
  expect(entriesOf(...meanings).map(({ code }) => code)).toEqual([...findingCodes]);
});

test.for([["Errors", "docs/reference/codes.md"], meanings])(
  "%s: each is explained, and leads to a symptom",
  ([part, page]) => {
    for (const { code, anchor, cells } of entriesOf(part, page)) {
      expect(cells.at(-1), code).toMatch(/^.{60,}\.$/);
      expect(symptoms, code).toContainEqual(expect.objectContaining({ anchor }));
    }
  },
);

test("the reference leads from a finding to the same symptom as its printed warning does", () => {
  const linked = entriesOf("Findings").map(({ anchor }) => anchor);
  expect(linked).toEqual(findingCodes.map((code) => sectionOfFinding(code)));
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
