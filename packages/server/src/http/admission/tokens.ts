import { createHash, timingSafeEqual } from "node:crypto";
import { RaftError } from "@quorate/core";

/** A token, and what it allows. */
export interface Token {
  readonly text: string;
  /** Whether the token allows only reading. */
  readonly isReadOnly: boolean;
}

/** How many tokens a file may hold. */
const tokenCountMax = 1000;
const tokenPattern = /^[A-Za-z0-9._~+/=-]{16,512}$/;

/**
 * Parses a file of tokens: one per line, with 16 to 512 characters `A-Z a-z 0-9 . _ ~ + / = -`,
 * followed by `read-only` if the token allows only reading. Lines that begin with `#` are comments.
 * Throws `invalid_options` if there are no tokens, or too many, or if a line is invalid; the
 * message names the file, and never contains the line.
 */
export function parseTokens(text: string, file = "the tokens"): readonly Token[] {
  const tokens = text.split(/\r\n?|\n/).flatMap((line, at): Token[] => {
    const words = line.trim().split(/\s+/);
    const [first = "", second, ...more] = words;
    if (first === "" || first.startsWith("#")) return [];
    if (!tokenPattern.test(first) || (second ?? "read-only") !== "read-only" || more.length > 0) {
      const rule = "16 to 512 characters A-Z a-z 0-9 . _ ~ + / = -, and read-only if it is";
      throw new RaftError("invalid_options", `line ${at + 1} of ${file} is not a token: ${rule}`);
    }
    return [{ text: first, isReadOnly: second !== undefined }];
  });
  if (tokens.length > 0 && tokens.length <= tokenCountMax) return tokens;
  const message = `there are ${tokens.length} tokens in ${file}, must be 1 to ${tokenCountMax}`;
  throw new RaftError("invalid_options", message);
}

/** A set of tokens to look up. The time that this takes does not reveal how much of a token is right. */
export class TokenSet {
  readonly #entries: readonly { readonly digest: Buffer; readonly isReadOnly: boolean }[];

  constructor(tokens: readonly Token[]) {
    this.#entries = tokens.map(({ text, isReadOnly }) => ({ digest: digestOf(text), isReadOnly }));
  }

  /** What the token `text` allows; undefined for nothing. Always compares all tokens. */
  find(text: string): "everything" | "reading" | undefined {
    const digest = digestOf(text);
    let found: "everything" | "reading" | undefined;
    for (const entry of this.#entries) {
      if (!timingSafeEqual(entry.digest, digest)) continue;
      if (found !== "everything") found = entry.isReadOnly ? "reading" : "everything";
    }
    return found;
  }
}

function digestOf(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
