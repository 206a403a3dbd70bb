import { posix } from "node:path";
import { orderedImportsOf } from "./imports.ts";
import { type Finding, isShipped, type SourceText } from "./source.ts";

/**
 * Shipped files do not import one another in a circle, not even on demand, or for a type that
 * `typesAgainstOrder` does not list. Reports each import that closes one. The linter's `import/no-cycle` does
 * not follow `import()`, and knip ignores types.
 */
export function noCircles(files: readonly SourceText[]): readonly Finding[] {
  const unvisited = new Map(files.filter(isShipped).map((file) => [file.path, file]));
  const findings: Finding[] = [];
  const trail: string[] = [];
  const visit = (path: string): void => {
    const file = unvisited.get(path);
    if (file === undefined) return;
    unvisited.delete(path);
    trail.push(path);
    for (const { target, line } of orderedImportsOf(file)) {
      const start = trail.indexOf(target);
      if (start < 0) visit(target);
      else findings.push(circleOf(path, line, trail.slice(start)));
    }
    trail.pop();
  };
  for (const { path } of files) visit(path);
  return findings;
}

function circleOf(path: string, line: number, wayBack: readonly string[]): Finding {
  const names = [path, ...wayBack].map((each) => posix.relative(posix.dirname(path), each));
  return { path, line, rule: "no-circles", message: `a circle: ${names.join(" → ")}` };
}
