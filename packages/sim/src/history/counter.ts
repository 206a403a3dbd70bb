import type { Fields } from "./fields.ts";
import { illegal, type Model } from "./model.ts";
import type { Vocabulary } from "./vocabulary.ts";

/** An operation on a counter, which starts at 0. */
export type CounterInput =
  | { readonly kind: "total" }
  | { readonly kind: "add"; readonly amount: number };

/**
 * The result of an operation on a counter. `total` is the counter's value after a `total`, or after
 * an `add` that returns it. It is undefined for an `add` that does not.
 */
export interface CounterOutput {
  readonly total: number | undefined;
}

/** A counter, which reveals a command that was executed twice. All numbers are safe integers. */
export const counterModel: Model<number, CounterInput, CounterOutput> = {
  initial: () => 0,

  step(state, input, output) {
    const next = input.kind === "add" ? state + input.amount : state;
    return output?.total === undefined || output.total === next ? next : illegal;
  },

  nameOf: (state) => state,
  isReadOnly: (input) => input.kind === "total",

  describe(input, output) {
    const name = input.kind === "add" ? `add ${input.amount}` : "total";
    if (output === undefined) return `${name} → ?`;
    return output.total === undefined ? name : `${name} → ${output.total}`;
  },
};

/** How operations on counters are written. */
export const counterVocabulary: Vocabulary<CounterInput, CounterOutput> = {
  names: ["total", "add"],

  readInput: (name: string, fields: Fields): CounterInput =>
    name === "add" ? { kind: "add", amount: fields.integer("value") } : { kind: "total" },

  readOutput(input: CounterInput, fields: Fields): CounterOutput {
    const isTold = input.kind === "total" || fields.has("value");
    return { total: isTold ? fields.integer("value") : undefined };
  },

  nameOf: (input) => input.kind,
  writeInput: (input) => (input.kind === "add" ? { value: input.amount } : {}),
  writeOutput: (_, { total }) => (total === undefined ? {} : { value: total }),
};
