import ts from "typescript";
import {
  type Finding,
  isShipped,
  isTypeScript,
  lineAt,
  parse,
  type SourceText,
  walk,
} from "./source.ts";
import { emptyFileName, type Synonym, synonyms } from "./synonyms.ts";

/**
 * Identifiers in shipped code use the project's word for a thing. Only declarations are checked, not names
 * from elsewhere.
 */
export function preferredTerms(
  file: SourceText,
  words: readonly Synonym[] = synonyms,
): readonly Finding[] {
  if (!isShipped(file)) return [];
  const tree = parse(file);
  const findings: Finding[] = [];
  if (emptyFileName.test(file.path)) {
    const message = "the file's name does not say what is inside";
    findings.push({ path: file.path, line: 1, rule: "preferred-terms", message });
  }
  walk(tree, (node) => {
    const declared = declaredName(node);
    if (declared === undefined) return;
    const name = declared.name.text.replace(/^#/, "");
    const word = words.find(
      (w) =>
        w.name.test(name) &&
        (w.folder === undefined || file.path.startsWith(w.folder)) &&
        (w.of === undefined || declared.isValue) &&
        !w.except?.test(`${file.path}:${name}`),
    );
    if (word === undefined) return;
    const line = lineAt(tree, declared.name.getStart(tree));
    const message = `${name}: say ${word.instead}`;
    findings.push({ path: file.path, line, rule: "preferred-terms", message });
  });
  return findings;
}

interface Declared {
  readonly name: ts.Identifier | ts.PrivateIdentifier;
  readonly isValue: boolean;
}

function declaredName(node: ts.Node): Declared | undefined {
  if (
    ts.isVariableDeclaration(node) ||
    ts.isParameter(node) ||
    ts.isPropertyDeclaration(node) ||
    ts.isPropertySignature(node)
  ) {
    return nameOf(node.name, !isFunction(node));
  }
  // In `const { maxRetries: retriesMax }`, the first name is from elsewhere, and the second is ours.
  if (ts.isBindingElement(node)) {
    return node.propertyName === undefined ? undefined : nameOf(node.name, true);
  }
  if (
    ts.isFunctionDeclaration(node) ||
    ts.isMethodDeclaration(node) ||
    ts.isMethodSignature(node) ||
    ts.isClassDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    ts.isTypeAliasDeclaration(node)
  ) {
    return nameOf(node.name, false);
  }
  if (ts.isGetAccessorDeclaration(node)) return nameOf(node.name, true);
  return undefined;
}

function nameOf(name: ts.Node | undefined, isValue: boolean): Declared | undefined {
  return name !== undefined && (ts.isIdentifier(name) || ts.isPrivateIdentifier(name))
    ? { name, isValue }
    : undefined;
}

function isFunction(node: ts.HasType | ts.HasInitializer): boolean {
  const initializer = "initializer" in node ? node.initializer : undefined;
  const type = "type" in node ? node.type : undefined;
  return (
    (initializer !== undefined && ts.isFunctionLike(initializer)) ||
    (type !== undefined && ts.isFunctionTypeNode(type))
  );
}

/** Marks of unfinished work. The brackets prevent the pattern from matching itself. */
const undone = /\b(T[O]DO|FIX[M]E|XX[X]|HA[C]K)\b/;

/** Unfinished work belongs in an issue, not in a comment. */
export function nothingUndone(file: SourceText): readonly Finding[] {
  return matches(file, undone, "nothing-undone", (found) => `${found}: write an issue instead`);
}

// No type can say that a published declaration is an error only for an older compiler.
const suppression =
  /@ts-(ignore(?! TypeScript before \d)|nocheck|expect-error)|(ox|es)lint-disable[^\n]*/;

/** A check is disabled only for a single line, and with a reason: `… -- why this is right here`. */
export function suppressionsExplained(file: SourceText): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  return matches(file, suppression, "suppressions-explained", (found) => {
    if (found.startsWith("@ts-")) return `${found}: make the types say it`;
    const explained = /-next-line\s+\S+.* -- \S+ \S+/.test(found);
    return explained ? undefined : "only -next-line, with the rule's name and ` -- ` why";
  });
}

const machinePath = /(?<![\w.~/-])\/(home|root|Users|work)\/\w[^\s"'`)]*/;

/** Published files do not mention paths on anybody's machine. */
export function noMachinePaths(file: SourceText): readonly Finding[] {
  return matches(file, machinePath, "no-machine-paths", (found) => `${found} is one machine's`);
}

/** A finding for each line of `file` that matches `pattern`, unless `messageOf` accepts it. */
function matches(
  file: SourceText,
  pattern: RegExp,
  rule: string,
  messageOf: (found: string) => string | undefined,
): readonly Finding[] {
  return file.text.split("\n").flatMap((text, index) => {
    const found = pattern.exec(text);
    const message = found === null ? undefined : messageOf(found[0]);
    return message === undefined ? [] : [{ path: file.path, line: index + 1, rule, message }];
  });
}
