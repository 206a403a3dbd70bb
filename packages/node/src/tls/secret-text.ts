// Reads secrets as people save and pass them. No message quotes what was given: it may be the secret.
import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { decodeText, RaftError } from "@quorate/core";
import { systemCode } from "../system/system-code.ts";

/** One secret or two: in a list, in a text with a comma or white space between them, or in such a file. */
export type SecretSource = string | readonly string[] | { readonly file: string };

/** Whoever connects can test guesses at leisure, so a secret must be as good as a key. */
const lengthMin = 32;
const distinctCountMin = 8;
const fileBytesMax = 8192;

/** The one or two secrets in `source`. Throws `invalid_options`. */
export function secretsIn(source: SecretSource): readonly [string, ...string[]] {
  const given: unknown = isFile(source) ? textIn(source.file) : source;
  const texts: readonly unknown[] = Array.isArray(given) ? given : [given];
  const [first, ...others] = texts.flatMap(wordsOf);
  if (first === undefined) throw refusal("the secret is empty");
  for (const secret of [first, ...others]) {
    const problem = problemOf(secret, others.length > 0);
    if (problem !== undefined) throw refusal(problem);
  }
  if (others.length > 1) {
    throw refusal(`give one secret, or two while it changes: got ${others.length + 1}`);
  }
  return [first, ...others];
}

/** Whether `source` names a file, instead of being the content itself. */
export function isFile(source: unknown): source is { readonly file: string } {
  return typeof source === "object" && source !== null && "file" in source;
}

/** A file of variables keeps its quotes on one platform, and loses them on the next. */
function wordsOf(text: unknown): string[] {
  if (typeof text !== "string") throw refusal("secret must be a text, two of them, or { file }");
  return quotedWordsOf(text).map((word) => word.replaceAll(/^["']+|["']+$/g, ""));
}

function quotedWordsOf(text: string): string[] {
  return text.replaceAll(/^\s*# [^\r\n]*/gm, "").match(/[^,\s]+/g) ?? [];
}

function problemOf(secret: string, hasOthers: boolean): string | undefined {
  if (/^\.{0,2}\/./.test(secret) && existsSync(secret)) {
    return "the secret is the name of a file: give that as QUORATE_SECRET_FILE";
  }
  if (/^\$[({]/.test(secret)) return "the secret is a variable or a command that was not expanded";
  if (/[^!-~]/.test(secret)) return "the secret must be printable ASCII, such as hex or base64";
  if (secret.length >= lengthMin && new Set(secret).size >= distinctCountMin) return undefined;
  const separators = hasOthers ? ", without commas, spaces or line breaks" : "";
  return `the secret is too easy to guess: it needs ${lengthMin} random characters${separators}`;
}

function textIn(path: string): string {
  const bytes = Buffer.alloc(fileBytesMax);
  let length = 0;
  try {
    const file = openSync(path, "r");
    try {
      // A pipe may give it in parts.
      for (let count = 1; count > 0 && length < bytes.length; length += count) {
        count = readSync(file, bytes, length, bytes.length - length, null);
      }
    } finally {
      closeSync(file);
    }
  } catch (error) {
    const code = systemCode(error);
    throw new RaftError(
      "invalid_options",
      `cannot read the file with the secret (QUORATE_SECRET_FILE): ${troubles[code] ?? code}`,
    );
  }
  if (length === bytes.length) throw refusal("the file with the secret is too long to be one");
  const text = decodeText(bytes.subarray(0, length));
  for (const word of quotedWordsOf(text)) checkPlain(word);
  return text;
}

/** Refuses a word of a file that may or may not be meant as a secret: members that chose differently would split. */
function checkPlain(word: string): void {
  // Base64 ends with =, and a generated password may have one after a few letters.
  const isNamed = /^([A-Z][A-Z\d_]{2,}|\w*[Ss]ecret\w*)=(?!=*["']*$)/.test(word);
  if (!isNamed && !word.startsWith("#")) return;
  const problem = isNamed
    ? "the file with the secret has the form NAME=value: remove the name and the ="
    : "a word in the file with the secret begins with #: a comment needs a line of its own, and a space after the #";
  const otherwise = "If it is part of the secret, put the secret in quotes";
  throw new RaftError("invalid_options", `${problem}. ${otherwise}`);
}

const troubles: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "that is a directory, so name the file in it",
  EACCES: "this user may not read it",
};

function refusal(problem: string): RaftError {
  return new RaftError(
    "invalid_options",
    `${problem}. To generate a secret, run "npx --no-install quorate secret"`,
  );
}
