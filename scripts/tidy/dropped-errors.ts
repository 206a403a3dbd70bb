import ts from "typescript";
import { type Finding, isShipped, lineAt, parse, type SourceText, walk } from "./source.ts";

const exempt = /^packages\/(core\/src\/shown\.ts|dashboard\/|runtime\/src\/time\/all-ended\.ts)/;

/**
 * A handler that does not look at its error would swallow a failed assertion. It is allowed only around
 * calls of Node.js and of the language, which make none.
 */
export function noErrorDropped(file: SourceText): readonly Finding[] {
  if (!isShipped(file) || exempt.test(file.path)) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    if (!dropsError(node)) return;
    const message =
      "this would swallow a failed assertion: use expected, ignoreError, orElse or allEnded";
    const line = lineAt(tree, node.getStart(tree));
    findings.push({ path: file.path, line, rule: "no-error-dropped", message });
  });
  return findings;
}

function dropsError(node: ts.Node): boolean {
  if (ts.isCatchClause(node)) {
    return node.variableDeclaration === undefined && mayAssert(node.parent.tryBlock);
  }
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return false;
  const { name, expression: promise } = node.expression;
  if (name.text === "allSettled") {
    return !ts.isAwaitExpression(node.parent) || ts.isExpressionStatement(node.parent.parent);
  }
  const handler = node.arguments[["catch", "then"].indexOf(name.text)];
  if (handler === undefined || !ts.isFunctionLike(handler)) return false;
  return handler.parameters.length === 0 && (!isBuiltInCall(promise) || mayAssert(promise));
}

function mayAssert(code: ts.Node): boolean {
  let may = false;
  walk(code, (node) => {
    if (ts.isAwaitExpression(node)) may ||= !isBuiltInCall(node.expression);
    if (ts.isCallOrNewExpression(node)) may ||= !isBuiltInCall(node);
  });
  return may;
}

/** Whether `node` calls something global, or of Node.js. `Promise` only passes on the errors of others. */
function isBuiltInCall(node: ts.Node): boolean {
  if (!ts.isCallOrNewExpression(node)) return false;
  const [, root = ""] = /^(?:new )?(\w+)/.exec(node.expression.getText()) ?? [];
  if (root === "" || root === "Promise") return false;
  const imported = new RegExp(`^import [^;"]*\\b${root}\\b[^;"]*"node:`, "m");
  return Object.hasOwn(globalThis, root) || imported.test(node.getSourceFile().text);
}
