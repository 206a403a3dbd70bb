import { replicated } from "quorate";
import { z } from "zod";

/** The issues of a small tracker. */
export const tracker = replicated({
  initial: () => ({ titles: new Array<string>() }),
  commands: { add: (state, title: string) => state.titles.push(title) },
  queries: {
    list: (state, filter: { prefix: string }) =>
      state.titles.filter((title) => title.startsWith(filter.prefix)),
  },
  schemas: { add: [z.string()], list: [z.object({ prefix: z.string() })] },
});
