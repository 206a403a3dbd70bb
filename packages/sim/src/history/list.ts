import type { Fields, Scalar } from "./fields.ts";
import { illegal, type Model } from "./model.ts";
import type { Vocabulary } from "./vocabulary.ts";

/** An operation on a list, which is initially empty. */
export type ListInput =
  | { readonly kind: "items" }
  /** Adds a value at the end. */
  | { readonly kind: "push"; readonly value: Scalar };

/**
 * The result of an operation on a list: all values in order for `items`, and an empty list for
 * `push`.
 */
export type ListOutput = readonly Scalar[];

/** An append-only list: reads show which changes took effect, in which order, and how often. */
export const listModel: Model<string, ListInput, ListOutput> = {
  // The state is the text of the items, so that a push copies nothing and comparing states is fast.
  initial: () => "",

  step(state, input, output) {
    if (input.kind === "push") return state + item(input.value);
    return output === undefined || output.map(item).join("") === state ? state : illegal;
  },

  nameOf: (state) => state,
  isReadOnly: (input) => input.kind === "items",

  describe(input, output) {
    const told = output === undefined ? "?" : JSON.stringify(output);
    if (input.kind === "items") return `items → ${told}`;
    return `push ${JSON.stringify(input.value)}${output === undefined ? " → ?" : ""}`;
  },

  describeState: (state) => `[${state.slice(0, -1)}]`,
};

function item(value: Scalar): string {
  return `${JSON.stringify(value)},`;
}

/** How operations on lists are written. */
export const listVocabulary: Vocabulary<ListInput, ListOutput> = {
  names: ["items", "push"],

  readInput: (name: string, fields: Fields): ListInput =>
    name === "push" ? { kind: "push", value: fields.scalar("value") } : { kind: "items" },

  readOutput: (input: ListInput, fields: Fields): ListOutput =>
    input.kind === "items" ? fields.scalars("value") : [],

  nameOf: (input) => input.kind,
  writeInput: (input) => (input.kind === "push" ? { value: input.value } : {}),
  writeOutput: (input, output) => (input.kind === "items" ? { value: output } : {}),
};
