import ts from "typescript";
import { type Finding, isTypeScript, lineAt, parse, type SourceText, walk } from "./source.ts";

// The linter has limits too, but it cannot exempt a `describe` while it checks the tests inside, and each of
// its warnings fails the check.

/** The length from which a file gets a warning, in lines of code. */
export const fileLinesMax = 400;
/** The maximum length of a function, in lines of code, including the first and the last. */
export const functionLinesMax = 70;

/** A file has one job. Its length is only a hint: split it by subject, or not at all. */
export function fileSize(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  const count = codeLinesIfOver(parse(file), fileLinesMax);
  if (count === undefined) return [];
  const message = `${count} lines of code: does the file have more than one job?`;
  return [{ path: file.path, line: 1, rule: "file-size", message, isWarning: true }];
}

/** A function has at most `functionLinesMax` lines of code. Groups of tests do not count. */
export function functionSize(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    if (!ts.isFunctionLike(node) || isTestGroup(node)) return;
    const first = lineAt(tree, node.getStart(tree));
    const count = codeLinesIfOver(node, functionLinesMax);
    if (count === undefined) return;
    const message = `${nameOf(node)} has ${count} lines of code, at most ${functionLinesMax}`;
    findings.push({ path: file.path, line: first, rule: "function-size", message });
  });
  return findings;
}

/**
 * The number of lines of code in `node`, if that is above `limit`. Comments and blank lines do not count, so
 * no limit can be met by cutting an explanation.
 */
function codeLinesIfOver(node: ts.Node, limit: number): number | undefined {
  const tree = node.getSourceFile();
  // Listing tokens is slow, and most nodes are short enough even with their comments.
  if (lineAt(tree, node.end) - lineAt(tree, node.pos) < limit) return undefined;
  const lines = new Set<number>();
  const visit = (part: ts.Node): void => {
    if (ts.isJSDoc(part) || part.getWidth(tree) === 0) return;
    if (!ts.isToken(part)) return part.getChildren(tree).forEach(visit);
    const last = lineAt(tree, part.end);
    for (let line = lineAt(tree, part.getStart(tree)); line <= last; line++) lines.add(line);
  };
  visit(node);
  return lines.size > limit ? lines.size : undefined;
}

function isTestGroup(node: ts.Node): boolean {
  const call = node.parent;
  return ts.isCallExpression(call) && /^describe\b/.test(call.expression.getText());
}

function nameOf(node: ts.SignatureDeclaration): string {
  if (node.name !== undefined) return node.name.getText();
  if (ts.isConstructorDeclaration(node)) return "the constructor";
  const holder = node.parent;
  return ts.isVariableDeclaration(holder) ? holder.name.getText() : "a function";
}
