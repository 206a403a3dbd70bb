import ts from "typescript";
import { type Finding, isShipped, lineAt, parse, type SourceText, walk } from "./source.ts";
import { packageOf } from "./workspace.ts";

/** The core computes and never waits: no promises, no `await`, no generators (ticks in, Ready out). */
export function coreNeverWaits(file: SourceText): readonly Finding[] {
  if (!file.path.startsWith("packages/core/src/") || !isShipped(file)) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    const waits =
      node.kind === ts.SyntaxKind.AsyncKeyword ||
      ts.isAwaitExpression(node) ||
      ts.isYieldExpression(node) ||
      (ts.isIdentifier(node) && node.text === "Promise");
    if (!waits) return;
    const line = lineAt(tree, node.getStart(tree));
    findings.push({ path: file.path, line, rule: "core-never-waits", message: node.getText(tree) });
  });
  return findings;
}

/**
 * Pure packages use only single members of `Math`. The linter recognizes `Math.random`, but not if `Math` is
 * destructured, passed on or renamed.
 */
export function mathByMembers(file: SourceText): readonly Finding[] {
  if (!isShipped(file) || packageOf(file.path)?.pure !== true) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    if (!ts.isIdentifier(node) || node.text !== "Math") return;
    const { parent } = node;
    if (ts.isPropertyAccessExpression(parent) && parent.expression === node) return;
    const line = lineAt(tree, node.getStart(tree));
    const message = "name the function: Math.max, not Math";
    findings.push({ path: file.path, line, rule: "math-by-members", message });
  });
  return findings;
}

/** The library may run in a sandbox, such as Jest's, whose `Error` is not that of Node.js. */
export function errorsOfAnyRealm(file: SourceText): readonly Finding[] {
  const isLibrary = isShipped(file) && !/^packages\/(cli|dashboard)\//.test(file.path);
  if (!isLibrary || file.path === "packages/core/src/errors.ts") return [];
  return file.text.split("\n").flatMap((text, at) => {
    if (!/(?<!prototype) instanceof (Aggregate)?Error\b/.test(text)) return [];
    const message = "use isError or asError of the core, which know the errors of other realms";
    return [{ path: file.path, line: at + 1, rule: "errors-of-any-realm", message }];
  });
}

/** A sandbox may make any function of `node:os` throw, so only one file calls them. */
export function machineAskedInOnePlace(file: SourceText): readonly Finding[] {
  const home = "packages/node/src/system/machine.ts";
  if (!isShipped(file) || file.path === home) return [];
  return file.text.split("\n").flatMap((text, at) => {
    if (!text.includes('"node:os"') || text.startsWith("import { constants } ")) return [];
    const message = `ask through ${home}, which goes on if a sandbox refuses`;
    return [{ path: file.path, line: at + 1, rule: "machine-asked-in-one-place", message }];
  });
}

/** The default timeout of a call is written once, so that the layers which pass a call on agree about it. */
export function callTimeoutInOnePlace(file: SourceText): readonly Finding[] {
  if (!isShipped(file) || file.path.startsWith("packages/sim/")) return [];
  return file.text.split("\n").flatMap((text, at) => {
    if (!/\b(callTimeoutMs|defaultMs) (=|\?\?) 5_?000\b/.test(text)) return [];
    const message = "use defaultCallTimeoutMs of the runtime";
    return [{ path: file.path, line: at + 1, rule: "call-timeout-in-one-place", message }];
  });
}
