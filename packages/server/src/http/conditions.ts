import type { IncomingHttpHeaders } from "node:http";
import { ApiError } from "@quorate/client";
import { shortened } from "@quorate/core";
import type { Revision } from "@quorate/store";

/**
 * A condition on a key's mod revision, which must be among `revisions` if `isListed` is true, and
 * must not be otherwise. A key without a value has the mod revision 0.
 */
export interface Condition {
  readonly isListed: boolean;
  readonly revisions: readonly Revision[];
}

/** Whether `condition` holds for a key with this mod revision. */
export function isMet({ isListed, revisions }: Condition, revision: Revision): boolean {
  return revisions.includes(revision) === isListed;
}

/** The conditions of a request about a key (RFC 9110, 13.1); undefined where it sets none. */
export interface Conditions {
  readonly match?: Condition | undefined;
  readonly noneMatch?: Condition | undefined;
}

/** The most entity tags in one header. */
const tagCountMax = 64;

/** The entity tag of a value that was put at `revision`. */
export function entityTagOf(revision: Revision): string {
  return `"${revision}"`;
}

/**
 * Parses the headers `if-match` and `if-none-match`. Throws `invalid_argument` if one is malformed.
 */
export function conditionsOf(headers: IncomingHttpHeaders): Conditions {
  const { "if-match": match, "if-none-match": noneMatch } = headers;
  return {
    match: match === undefined ? undefined : parseTags("if-match", match),
    noneMatch:
      noneMatch === undefined ? undefined : opposite(parseTags("if-none-match", noneMatch)),
  };
}

/** The condition that holds where all of `conditions` do; undefined if there are none. */
export function allOf({ match, noneMatch }: Conditions): Condition | undefined {
  if (match === undefined || noneMatch === undefined) return match ?? noneMatch;
  const [one, other] = match.isListed ? [match, noneMatch] : [noneMatch, match];
  return one.isListed
    ? { isListed: true, revisions: one.revisions.filter((revision) => isMet(other, revision)) }
    : { isListed: false, revisions: [...one.revisions, ...other.revisions] };
}

function opposite({ isListed, revisions }: Condition): Condition {
  return { isListed: !isListed, revisions };
}

/** `*`, or a list of entity tags. A tag that no value of this store can have matches none. */
function parseTags(name: "if-match" | "if-none-match", text: string): Condition {
  if (text.trim() === "*") return { isListed: false, revisions: [0] };
  const tags = text.split(",").map((tag) => tag.trim());
  if (tags.length > tagCountMax || !tags.every((tag) => /^(W\/)?"[^"]*"$/.test(tag))) {
    throw new ApiError(
      "invalid_argument",
      `${name} is ${shortened(text)}, must be * or at most ${tagCountMax} entity tags in quotes, such as "7"`,
    );
  }
  const revisions = tags.flatMap((tag) => {
    // A weak tag counts only where a copy that is merely equivalent will do (RFC 9110, 8.8.3.2).
    const strong = name === "if-none-match" ? tag.replace(/^W\//, "") : tag;
    const [, digits] = /^"([1-9]\d{0,15})"$/.exec(strong) ?? [];
    const revision = Number(digits);
    return Number.isSafeInteger(revision) ? [revision] : [];
  });
  return { isListed: true, revisions };
}
