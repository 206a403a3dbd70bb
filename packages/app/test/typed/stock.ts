import { z } from "zod";
import { replicated } from "../../src/typed/replicated.ts";

export class OutOfStock extends Error {
  readonly left: number;

  constructor(left: number) {
    super(`only ${left} left`);
    this.left = left;
  }
}

interface State {
  items: Map<string, number>;
  note: unknown;
}

/** How often the query `left` has run, in any replica. */
export const runs = { left: 0 };

const commands = {
  take(state: State, item: string, count: number) {
    const left = state.items.get(item) ?? 0;
    if (count > left) throw new OutOfStock(left);
    state.items.set(item, left - count);
    return left - count;
  },
  note: (state: State, note: unknown) => (state.note = note),
  watch: () => "a command called watch",
  unchecked: () => 1,
  convert: () => "converted",
};

const options = {
  initial: (): State => ({ items: new Map([["apple", 1000]]), note: undefined }),
  queries: {
    left(state: State, item: string) {
      runs.left += 1;
      return state.items.get(item) ?? 0;
    },
    plenty(state: State, item: string) {
      if ((state.items.get(item) ?? 0) < 1000) throw new OutOfStock(0);
      return true;
    },
  },
  errors: { OutOfStock },
};

export const stock = replicated({
  ...options,
  commands,
  schemas: {
    take: [z.string().toLowerCase(), z.int().positive()],
    note: [z.unknown()],
    watch: [],
    convert: [],
    left: [z.string()],
    plenty: [z.string()],
  },
  migrations: ["convert"],
});

/** The next version of `stock`, which has another command. */
export const nextStock = replicated({ ...options, commands: { ...commands, added: () => "new" } });

/** The next answer of a live query. */
export async function next<T>(answers: AsyncIterator<T, void>): Promise<T | "ended"> {
  const step = await answers.next();
  return step.done === true ? "ended" : step.value;
}
