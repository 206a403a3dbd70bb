import { Violation } from "../../../../src/checking/checker.ts";
import type { Conditions } from "./conditions.ts";
import type { Group } from "./origins.ts";

/**
 * I28, for revisions, fences or slots: each is above all that its group had given out before it was asked
 * for, and above all that any group had given out before its own was founded. A new group begins at
 * the time of day, so the latter holds only if no clock has been wrong by hours.
 */
export class Growth {
  readonly #name: string;
  readonly #conditions: Conditions;
  readonly #given: { readonly group: Group; readonly value: number; readonly atMs: number }[] = [];

  constructor(name: string, conditions: Conditions) {
    this.#name = name;
    this.#conditions = conditions;
  }

  /** The highest that `group` had given out before `ms`; 0 if none. */
  highest(group: Group, ms: number): number {
    const earlier = this.#given.filter((given) => given.group === group && given.atMs < ms);
    return Math.max(0, ...earlier.map(({ value }) => value));
  }

  given(group: Group, value: number, askedMs: number): void {
    const rival = this.#given.findLast((other) =>
      other.group === group
        ? other.value === value || (other.value > value && other.atMs < askedMs)
        : !this.#conditions.wasTimeSet && other.value >= value && other.atMs < group.foundedMs,
    );
    if (rival !== undefined) {
      const whose = rival.group === group ? "the same" : "an earlier";
      throw new Violation("I28", `${this.#name} ${value} follows ${rival.value} of ${whose} group`);
    }
    this.#given.push({ group, value, atMs: this.#conditions.now() });
  }
}
