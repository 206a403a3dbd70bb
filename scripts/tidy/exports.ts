import ts from "typescript";
import { type Finding, isShipped, lineAt, parse, type SourceText } from "./source.ts";

/** Every exported declaration has a doc comment, so that readers of an API never have to guess. */
export function documented(file: SourceText): readonly Finding[] {
  if (!isShipped(file)) return [];
  const tree = parse(file);
  const seen = new Set<string>();
  return tree.statements.flatMap((statement) => {
    const name = exportedName(statement);
    if (name === undefined) return [];
    // For overloaded functions, the first declaration has the comment.
    const overloaded = ts.isFunctionDeclaration(statement) && seen.has(name);
    seen.add(name);
    if (overloaded || hasDocComment(tree, statement)) return [];
    const line = lineAt(tree, statement.getStart(tree));
    return [{ path: file.path, line, rule: "documented", message: `${name} has no doc comment` }];
  });
}

function exportedName(statement: ts.Statement): string | undefined {
  if (!ts.canHaveModifiers(statement) || !isExported(statement)) return undefined;
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.map((d) => d.name.getText()).join(", ");
  }
  if (
    ts.isFunctionDeclaration(statement) ||
    ts.isClassDeclaration(statement) ||
    ts.isInterfaceDeclaration(statement) ||
    ts.isTypeAliasDeclaration(statement)
  ) {
    return statement.name?.text ?? "the export";
  }
  return undefined;
}

function isExported(node: ts.HasModifiers): boolean {
  return (ts.getModifiers(node) ?? []).some((m) => m.kind === ts.SyntaxKind.ExportKeyword);
}

function hasDocComment(tree: ts.SourceFile, node: ts.Node): boolean {
  const ranges = ts.getLeadingCommentRanges(tree.text, node.getFullStart()) ?? [];
  return ranges.some(({ pos, end }) => {
    const text = tree.text.slice(pos, end);
    return text.startsWith("/**") && /[\p{L}\p{N}]/u.test(text);
  });
}
