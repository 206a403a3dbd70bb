import { readFileSync } from "node:fs";
import { join } from "node:path";
import { specifierOf, stemOf, subpaths } from "../bundle/subpaths.ts";
import { root } from "../tree.ts";
import { reportOf } from "./report.ts";

/** Where the report that was last accepted is, from the root of the repository. */
export const reportPath = "scripts/api/report.txt";

/** The report of the bundle in dist/. */
export function presentReport(): string {
  const stems = new Map(subpaths.map((subpath) => [specifierOf(subpath), stemOf(subpath)]));
  return reportOf(stems, (name) => readFileSync(join(root, "dist", name), "utf8"));
}

/** Checks that the bundle has the interface that was last accepted. */
export function checkApi(): readonly string[] {
  return changesBetween(readFileSync(join(root, reportPath), "utf8"), presentReport());
}

/** The lines that differ, each declaration under its first line, and how to accept them. */
export function changesBetween(accepted: string, present: string): readonly string[] {
  if (accepted === present) return [];
  const [before, after] = [blocksOf(accepted), blocksOf(present)];
  const changes = [...new Set([...before.keys(), ...after.keys()])].flatMap((name) => {
    const [old = [], now = []] = [before.get(name), after.get(name)];
    if (old.join("\n") === now.join("\n")) return [];
    return [
      `${name}:`,
      ...old.filter((line) => !now.includes(line)).map((line) => `- ${line}`),
      ...now.filter((line) => !old.includes(line)).map((line) => `+ ${line}`),
    ];
  });
  return [
    ...changes,
    "The published interface has changed. If that is meant, run `npm run api`,",
    `and commit ${reportPath}. If a documented program breaks, say so in the changelog.`,
  ];
}

function blocksOf(report: string): ReadonlyMap<string, readonly string[]> {
  return new Map(
    report.split("\n\n").map((block) => {
      const [, name = "the head"] = /^(?:import \{|(?:declare )?\w+) (\w+)/m.exec(block) ?? [];
      return [name, block.trimEnd().split("\n")];
    }),
  );
}
