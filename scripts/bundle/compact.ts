import { type ESTree, minifySync, parseSync, Visitor } from "rolldown/utils";

// The bundler's minifier keeps either all blanks, for which the package has no room, or no lines. Then an
// uncaught error would print a whole chunk, since Node.js shows the line that has thrown.

/** The characters that may be removed, and a noncharacter of Unicode for each. */
const [layout, placeholders] = [" \t\n;", "\ufdd0\ufdd1\ufdd2\ufdd3"];

/** Two characters that would be read differently without the blank between them. */
const inseparable = /^(?:[\w$/\P{ASCII}]{2}|\+\+|--|<!|->|\d\.)$/u;

/** The end of a line that is followed by closing brackets, with a semicolon that a brace makes needless. */
const beforeClosing = String.raw`;?\n(?=\})|\n(?=[\])])`;
/** The end of a line that is followed by one which calls nothing. */
const beforePlain = String.raw`(?<=[,;:{[])\n(?!import|export)(?=[^(\n]*\n)`;
const needlessBreak = new RegExp(`${beforeClosing}|${beforePlain}`, "g");

/**
 * A module without the blanks that mean nothing. Its names stay, and so does each line with a call, so that
 * stack traces can be read without source maps. Throws if the result is not the same program.
 */
export function withoutBlanks(code: string): string {
  const compact = withLiteralsHidden(code)
    .replace(/[ \t]+/g, (blanks, at: number) =>
      inseparable.test(code.charAt(at - 1) + code.charAt(at + blanks.length)) ? " " : "",
    )
    .replace(needlessBreak, "")
    .replace(/[\ufdd0-\ufdd3]/g, (each) => layout.charAt(placeholders.indexOf(each)));
  if (reprinted(compact) !== reprinted(code)) throw new Error("a blank that matters was removed");
  return compact;
}

/** `code` with placeholders for what looks like layout, but is part of a literal or is an empty statement. */
function withLiteralsHidden(code: string): string {
  const isText = new Uint8Array(code.length);
  const mark = ({ start, end }: ESTree.Span): void => void isText.fill(1, start, end);
  const visitor = new Visitor({ Literal: mark, TemplateElement: mark, EmptyStatement: mark });
  visitor.visit(parseSync("in.mjs", code).program);
  return code.replace(new RegExp(`[${layout}]`, "g"), (each, at: number) =>
    isText[at] === 1 ? placeholders.charAt(layout.indexOf(each)) : each,
  );
}

/** Any module with shorter statements and names. Classes keep theirs, which errors are known by. */
export function minified(code: string): string {
  const keepNames = { function: false, class: true };
  return printed(/^export /m.test(code) ? "library.mjs" : "library.cjs", code, {
    compress: { target: "node20.19", keepNames },
    mangle: { toplevel: true, keepNames },
  });
}

/** An ES module with the same statements and lines. Only its functions and classes keep their names. */
export function withShortNames(code: string): string {
  const mangle = { toplevel: true, keepNames: true };
  const codegen = { removeWhitespace: false };
  return printed("chunk.mjs", code, { module: true, compress: false, mangle, codegen });
}

/** V8 keeps every source, and takes two bytes for each character if it has a single one beyond Latin-1. */
export function inAscii(text: string): string {
  return text.replaceAll(/[\u0080-\uffff]/g, (unit) => {
    return `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

function reprinted(code: string): string {
  return printed("chunk.mjs", code, { module: true, compress: false, mangle: false });
}

function printed(...args: Parameters<typeof minifySync>): string {
  const { code, errors } = minifySync(...args);
  if (errors.length > 0) throw new Error(errors.map(({ message }) => message).join("\n"));
  return code;
}
