import { isSafe, RaftError, shownForNumber } from "@quorate/core";

/** Returns `value` if it is a number in the range, and throws otherwise. */
export function within(least: number, most: number, name: string, value: number): number {
  if (typeof value === "number" && value >= least && value <= most) return value;
  return refuse(`${name} must be a number from ${least} to ${most}: got ${shownForNumber(value)}`);
}

/** Returns `value` if it is an integer of at least 1, and throws otherwise. */
export function atLeastOne(name: string, value: unknown): number {
  return atLeast(1, name, value);
}

/** Returns `value` if it is an integer of at least `least`, and throws otherwise. */
export function atLeast(least: number, name: string, value: unknown): number {
  if (isSafe(value) && value >= least) return value;
  return refuse(`${name} must be an integer of at least ${least}: got ${shownForNumber(value)}`);
}

/** Throws `invalid_options` with `message`. */
export function refuse(message: string): never {
  throw new RaftError("invalid_options", message);
}
