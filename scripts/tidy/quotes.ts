import ts from "typescript";
import { type Finding, isShipped, lineAt, parse, type SourceText, walk } from "./source.ts";

/** The files whose quotation marks belong to a format: JSON, SQL, metrics, shells, entity tags and traces. */
const formats: ReadonlySet<string> = new Set([
  "packages/app/src/sqlite/contents.ts",
  "packages/app/src/sqlite/scan.ts",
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

/**
 * The message of an error may end with a mark of its own, and a timeout may be what is left of another. So no
 * template puts a full stop after the one, or prints the other as it is.
 */
export function messagesClean(file: SourceText): readonly Finding[] {
  if (!isShipped(file)) return [];
  return file.text
    .split("\n")
    .flatMap((text, at) =>
      blemishes
        .filter(([pattern]) => pattern.test(text))
        .map(([, message]) => ({ path: file.path, line: at + 1, rule: "messages-clean", message })),
    );
}

const blemishes: readonly (readonly [RegExp, string])[] = [
  [
    /\$\{((error|failure|cause|warning)\.(reason|message)|(reason|message)Of\(\w+\))\}\./,
    "end the sentence with punctuated of the core",
  ],
  [/\$\{[\w.#]*(timeout|left|waited|elapsed)Ms\} ms/, "round the duration"],
];
