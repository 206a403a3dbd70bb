// These checks use no shape of `decodeJson`. They check a caller's objects, and refuse unknown fields, so
// that a misspelt condition is not ignored.
import { checkFlag, RaftError, shown, shownForNumber } from "@quorate/core";
import { checkWhole } from "@quorate/store";

/** The error for a wrong argument. */
export function invalid(message: string): RaftError {
  return new RaftError("invalid_argument", message);
}

/** The fields that an object may have, and what to check of each. A `whole` number is at least 0. */
export type Fields = Readonly<Record<string, "boolean" | "whole" | "positive" | "other">>;

/** The fields that the options of any call may have. */
export const callFields: Fields = { signal: "other", timeoutMs: "other" };

/** The fields that the options of a write may have. */
export const writeFields: Fields = { ...callFields, idempotencyKey: "other" };

/** The fields that the options of a read may have. */
export const readFields: Fields = {
  ...callFields,
  consistency: "other",
  stalenessMsMax: "other",
  atLeast: "whole",
  revision: "positive",
};

/** What to pass in place of a condition that is undefined. Ignoring one would make its write unconditional. */
const conditionRemedies: ReadonlyMap<string, string> = new Map([
  ["ifRevision", "pass entry?.revision ?? 0, where 0 requires that the key does not exist"],
  ["ifAbsent", "pass true or false"],
]);

/** Throws `invalid_argument` unless `given` has only `fields`: a misspelt condition must not be ignored. */
export function checkFields(what: string, given: unknown, fields: Fields): void {
  if (typeof given !== "object" || given === null) {
    throw invalid(`${what} must be an object: got ${shown(given)}`);
  }
  for (const name in given) {
    const kind = fields[name];
    if (kind === "other") continue;
    if (kind === undefined) {
      throw invalid(`${what} cannot have ${shown(name)}, only ${Object.keys(fields).join(", ")}`);
    }
    const value: unknown = Reflect.get(given, name);
    if (value === undefined) {
      const remedy = conditionRemedies.get(name);
      if (remedy === undefined) continue;
      throw invalid(`${name} is undefined: ${remedy}, or leave it out for no condition`);
    }
    if (kind !== "boolean") checkWhole(name, value, kind === "whole" ? 0 : 1);
    else checkFlag(name, value, "invalid_argument");
  }
}

/** Throws `invalid_argument` unless `value` is the tolerance of a rate limit. */
export function checkTolerance(value: unknown): void {
  if (typeof value === "number" && value >= 0 && value <= 1) return;
  throw invalid(
    `tolerance must be a fraction from 0 to 1, such as 0.1 for 10 %: got ${shownForNumber(value)}`,
  );
}
