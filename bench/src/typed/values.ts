import { replicated } from "quorate";
import { z } from "zod";

/** The number of different queries that watchers follow. */
export const queryCount = 10;

/** Typed state that does the work of a put. Each put also changes the answer to one query. */
export const values = replicated({
  initial: () => ({ byKey: new Map<string, string>(), putCount: 0 }),
  commands: {
    put(state, key: string, value: string) {
      state.byKey.set(key, value);
      state.putCount += 1;
    },
  },
  queries: {
    /** How many of the puts fall to `part`, if the parts take turns. */
    putsOf: ({ putCount }, part: number) => Math.floor((putCount + part) / queryCount),
  },
  schemas: { put: [z.string(), z.string()] },
});
