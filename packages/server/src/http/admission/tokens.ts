import { createHash, timingSafeEqual } from "node:crypto";
import { RaftError } from "@quorate/core";

/** What a token may allow, the most first: everything, all reads, or only `GET /metrics`. */
const rights = ["everything", "reading", "metrics"] as const;

type Right = (typeof rights)[number];

/** The word after a token that gives each right. */
const rightOfWord = new Map<string, Right>([
  ["", "everything"],
  ["read-only", "reading"],
  ["metrics-only", "metrics"],
]);

/** A token, and what it allows. */
export interface Token {
  readonly text: string;
  readonly right: Right;
}

/** How many tokens a file may hold. */
const tokenCountMax = 1000;
const tokenPattern = /^[A-Za-z0-9._~+/=-]{16,512}$/;

/**
 * Parses a file of tokens: one per line, with 16 to 512 characters `A-Z a-z 0-9 . _ ~ + / = -`,
 * followed by `read-only` or `metrics-only` if the token allows no more. Lines that begin with `#` are comments.
 * Throws `invalid_options` if there are no tokens, or too many, or if a line is invalid; the
 * message names the file, and never contains the line.
 */
export function parseTokens(text: string, file = "the tokens"): readonly Token[] {
  const tokens = text.split(/\r\n?|\n/).flatMap((line, at): Token[] => {
    const [first = "", ...words] = line.trim().split(/\s+/);
    if (first === "" || first.startsWith("#")) return [];
    const right = rightOfWord.get(words.join(" "));
    if (!tokenPattern.test(first) || right === undefined) {
      const rule =
        "16 to 512 characters A-Z a-z 0-9 . _ ~ + / = -, then read-only or metrics-only if it is";
      throw new RaftError("invalid_options", `line ${at + 1} of ${file} is not a token: ${rule}`);
    }
    return [{ text: first, right }];
  });
  if (tokens.length > 0 && tokens.length <= tokenCountMax) return tokens;
  const message = `there are ${tokens.length} tokens in ${file}, must be 1 to ${tokenCountMax}`;
  throw new RaftError("invalid_options", message);
}

/** The first of the tokens that allow the most, which is the one that a client sends. */
export function strongestOf(tokens: readonly Token[]): Token | undefined {
  return tokens.toSorted((a, b) => rights.indexOf(a.right) - rights.indexOf(b.right))[0];
}

/** A set of tokens to look up. The time that this takes does not reveal how much of a token is right. */
export class TokenSet {
  readonly #entries: readonly (Token & { readonly digest: Buffer })[];

  constructor(tokens: readonly Token[]) {
    this.#entries = tokens.map((token) => ({ ...token, digest: digestOf(token.text) }));
  }

  /** What the token `text` allows; undefined for nothing. Always compares all tokens. */
  find(text: string): Right | undefined {
    const digest = digestOf(text);
    return strongestOf(this.#entries.filter((one) => timingSafeEqual(one.digest, digest)))?.right;
  }
}

function digestOf(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}
