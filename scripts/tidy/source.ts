import ts from "typescript";

/** One file of the repository, as seen by the rules. */
export interface SourceText {
  /** The path from the root of the repository, with forward slashes. */
  readonly path: string;
  readonly text: string;
}

/** A violation that a repository check has found. */
export interface Finding {
  readonly path: string;
  /** Counted from 1. */
  readonly line: number;
  readonly rule: string;
  readonly message: string;
}

/** A rule that checks each file separately. */
export type FileRule = (file: SourceText) => readonly Finding[];

/** A rule that needs the whole repository. */
export type TreeRule = (files: readonly SourceText[]) => readonly Finding[];

const parsed = new WeakMap<SourceText, ts.SourceFile>();

/** The syntax tree of `file`. It is parsed once for all rules. */
export function parse(file: SourceText): ts.SourceFile {
  let tree = parsed.get(file);
  if (tree === undefined) {
    tree = ts.createSourceFile(file.path, file.text, ts.ScriptTarget.Latest, true);
    parsed.set(file, tree);
  }
  return tree;
}

/** The line of `position`, an offset in the text of `tree`. Counted from 1. */
export function lineAt(tree: ts.SourceFile, position: number): number {
  return tree.getLineAndCharacterOfPosition(position).line + 1;
}

/** Calls `visit` for `node` and everything below it, parents first. */
export function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walk(child, visit));
}

/** All comments in `tree`, with their offsets. */
export function commentsOf(tree: ts.SourceFile): readonly { text: string; position: number }[] {
  const comments = new Map<number, string>();
  const collect = (node: ts.Node): void => {
    const around = [
      ...(ts.getLeadingCommentRanges(tree.text, node.getFullStart()) ?? []),
      ...(ts.getTrailingCommentRanges(tree.text, node.getEnd()) ?? []),
    ];
    for (const { pos, end } of around) comments.set(pos, tree.text.slice(pos, end));
    // The text of a template may look like a comment: only its substitutions are code.
    for (const child of node.getChildren(tree)) if (!isText(child)) collect(child);
  };
  collect(tree);
  return [...comments].map(([position, text]) => ({ text, position }));
}

function isText(node: ts.Node): boolean {
  return (
    node.kind === ts.SyntaxKind.TemplateHead ||
    node.kind === ts.SyntaxKind.TemplateMiddle ||
    node.kind === ts.SyntaxKind.TemplateTail
  );
}

/** Whether people wrote a file. The others are generated from `.proto` files. */
export function isHandWritten({ path }: SourceText): boolean {
  return !path.endsWith("_pb.ts");
}

/** Whether a file is TypeScript other than declarations. */
export function isTypeScript({ path }: SourceText): boolean {
  return /\.tsx?$/.test(path) && !path.endsWith(".d.ts");
}

/** Whether a file is a test, or exists only for tests. */
export function isTest({ path }: SourceText): boolean {
  return /\.test\.ts$|(^|\/)test\/|^scripts\/suite\/effort\.ts$/.test(path);
}

/** Whether a file is of a project for a tool that is not installed here, and follows its customs. */
export function isOfOtherTool({ path }: SourceText): boolean {
  return /^(examples\/(next|nest|testing)|scripts\/platforms\/tools\/programs)\//.test(path);
}

/** Whether a file contains code that a package ships. */
export function isShipped(file: SourceText): boolean {
  return /^packages\/[^/]+\/src\//.test(file.path) && isTypeScript(file) && !isTest(file);
}
