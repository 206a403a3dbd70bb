import type { Finding, SourceText } from "./source.ts";

/** The releases up to this one were published before the rule. */
const lastExempt = /^## 0\.3\.0\b/m;
const upgradeHeading = "Before you upgrade";
const headings = [upgradeHeading, "Added", "Deprecated", "Fixed"];
const specification = /`(packages\/\w+\/FORMAT\.md|docs\/internals\/membership\.md)`/;
const admissions = /\b(breaking|no longer (compile|work|exist|accept|support)\w*|renamed to)\b/i;

/**
 * The changelog announces no break: it has no heading for one and admits none, and each item under
 * "Before you upgrade" gives the path of the specification of a format.
 */
export function changelogBreaksNothing(files: readonly SourceText[]): readonly Finding[] {
  const path = "CHANGELOG.md";
  const [text = ""] = files.find((file) => file.path === path)?.text.split(lastExempt) ?? [];
  const findings: Finding[] = [];
  let heading = "";
  // A block is a heading, an item or a paragraph, with the lines that continue it.
  for (const { 0: block, index } of text.matchAll(/^\S.*(\n(?![-#]).+)*/gm)) {
    if (block.startsWith("#")) heading = /^###+ (.*)/.exec(block)?.[1] ?? "";
    const message = problemOf(block.replaceAll(/\s+/g, " "), heading);
    const line = text.slice(0, index).split("\n").length;
    if (message !== undefined) findings.push({ path, line, rule: "changelog", message });
  }
  return findings;
}

function problemOf(block: string, heading: string): string | undefined {
  if (block.startsWith("###")) {
    return headings.includes(heading)
      ? undefined
      : `use one of the headings ${headings.join(", ")}`;
  }
  const admitted = admissions.exec(block)?.[0];
  if (admitted !== undefined) return `"${admitted}" announces a break: keep the programs working`;
  if (heading !== upgradeHeading || specification.test(block)) return undefined;
  return `"${upgradeHeading}" names only new formats: name a FORMAT.md or docs/internals/membership.md`;
}
