import { replicated } from "quorate";
import { z } from "zod";

/** Feature flags. Each is on for a percentage of the users. */
export const flags = replicated({
  initial: () => ({ percents: new Map<string, number>() }),
  commands: {
    set(state, name: string, percent: number) {
      state.percents.set(name, percent);
    },
    raise(state, name: string, step: number) {
      const percent = Math.min(100, (state.percents.get(name) ?? 0) + step);
      state.percents.set(name, percent);
      return percent;
    },
  },
  queries: { all: (state) => state.percents },
  schemas: {
    set: [z.string().max(100), z.number().min(0).max(100)],
    raise: [z.string().max(100), z.number().positive()],
    all: [],
  },
});
