import ts from "typescript";
import { type Finding, isTypeScript, lineAt, parse, type SourceText, walk } from "./source.ts";

/** The length from which a file gets a warning, in lines. */
export const fileLinesMax = 400;
/** The maximum length of a function, in lines, including the first and the last. */
export const functionLinesMax = 70;
/** The maximum length of a line, in columns. */
export const lineColumnsMax = 110;

/** A file has one job. Its length is only a hint: split it by subject, or not at all. */
export function fileSize(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  const count = file.text.split("\n").length - (file.text.endsWith("\n") ? 1 : 0);
  if (count <= fileLinesMax) return [];
  const message = `${count} lines: has it more than one job?`;
  return [{ path: file.path, line: 1, rule: "file-size", message, isWarning: true }];
}

/** Two files fit side by side: lines have at most `lineColumnsMax` columns, unless they contain a URL. */
export function lineSize(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  return file.text.split("\n").flatMap((text, index) => {
    const columns = text.length;
    if (columns <= lineColumnsMax || text.includes("://")) return [];
    const message = `${columns} columns, at most ${lineColumnsMax}`;
    return [{ path: file.path, line: index + 1, rule: "line-size", message }];
  });
}

/** A function fits on a screen: at most `functionLinesMax` lines. Groups of tests do not count. */
export function functionSize(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    if (!ts.isFunctionLike(node) || isTestGroup(node)) return;
    const first = lineAt(tree, node.getStart(tree));
    const count = lineAt(tree, node.getEnd()) - first + 1;
    if (count <= functionLinesMax) return;
    const message = `${nameOf(node)} has ${count} lines, at most ${functionLinesMax}`;
    findings.push({ path: file.path, line: first, rule: "function-size", message });
  });
  return findings;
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
