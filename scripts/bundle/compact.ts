import { minifySync, parseSync, Visitor } from "rolldown/utils";

/** Two characters that would be read differently without the blank between them. */
const inseparable = /^(?:[\w$/\P{ASCII}]{2}|\+\+|--|<!|->|\d\.)$/u;

/**
 * A module without the blanks that mean nothing. Its names and lines stay, so that stack traces can be read
 * without source maps. Throws if the result is not the same program.
 */
export function withoutBlanks(code: string): string {
  const isText = new Uint8Array(code.length);
  const mark = ({ start, end }: { readonly start: number; readonly end: number }): void => {
    isText.fill(1, start, end);
  };
  new Visitor({ Literal: mark, TemplateElement: mark }).visit(parseSync("in.mjs", code).program);
  const compact = code.replace(/[ \t]+/g, (blanks, at: number) => {
    if (isText[at] === 1) return blanks;
    return inseparable.test(code.charAt(at - 1) + code.charAt(at + blanks.length)) ? " " : "";
  });
  if (reprinted(compact) !== reprinted(code)) throw new Error("a blank that matters was removed");
  return compact;
}

/** Any module with shorter statements and names. Classes keep theirs, which errors are known by. */
export function minified(code: string): string {
  const keepNames = { function: false, class: true };
  return printed(/^export /m.test(code) ? "library.mjs" : "library.cjs", code, {
    compress: { target: "node20.19", keepNames },
    mangle: { toplevel: true, keepNames },
  });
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
