import ts from "typescript";
import { type Finding, isShipped, lineAt, parse, type SourceText, walk } from "./source.ts";

/** The files whose quotation marks belong to a format: JSON, metrics, shells, entity tags and traces. */
const formats: ReadonlySet<string> = new Set([
  "packages/core/src/describe.ts",
  "packages/etcd/src/gateway/json.ts",
  "packages/etcd/src/gateway/metrics.ts",
  "packages/node/src/system/shell-word.ts",
  "packages/server/src/http/conditions.ts",
  "packages/server/src/http/page.ts",
]);

/**
 * A message quotes a value with `shown` of the core, which limits its length and escapes control characters.
 * So no template puts quotation marks around a value itself.
 */
export function quotesLimited(file: SourceText): readonly Finding[] {
  if (!isShipped(file) || formats.has(file.path) || !file.text.includes('"${')) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  walk(tree, (node) => {
    if (!ts.isTemplateExpression(node)) return;
    let before = node.head.text;
    for (const { expression, literal } of node.templateSpans) {
      if (before.endsWith('"') && literal.text.startsWith('"')) {
        const line = lineAt(tree, expression.getStart(tree));
        const message = `quote it with shown(${expression.getText(tree)}), which limits its length`;
        findings.push({ path: file.path, line, rule: "quotes-limited", message });
      }
      before = literal.text;
    }
  });
  return findings;
}
