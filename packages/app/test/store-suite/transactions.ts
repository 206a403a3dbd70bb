import { expect } from "vitest";
import type { Check } from "./check.ts";

/** Transactions. */
export function transactionCases(check: Check): void {
  check("runs one branch of a transaction at one revision", ["transaction"], async (store) => {
    const { revision } = await store.put("a", { n: 1 });
    const move = (): Promise<unknown> =>
      store.transaction({
        if: [
          { key: "a", value: { n: 1 } },
          { key: "a", revision },
          { key: "a", createRevision: revision },
          { key: "a", is: "<", version: 2 },
          { key: "a", lease: null },
          { prefix: "b", exists: false },
        ],
        // oxlint-disable-next-line unicorn/no-thenable -- not a function
        then: [
          { delete: "a", previous: true },
          // oxlint-disable-next-line unicorn/no-thenable -- not a function
          { if: [{ key: "a", exists: true }], then: [{ put: "b1", value: 2 }] },
          { get: "b1" },
        ],
        else: [{ list: "b" }, { count: "" }, { get: "a" }],
      });
    expect(await move()).toMatchObject({
      succeeded: true,
      revision: revision + 1,
      results: [
        { count: 1, entries: [{ key: "a" }] },
        { succeeded: true, results: [{ count: 1 }] },
        { entries: [{ value: 2 }] },
      ],
    });
    expect(await move()).toMatchObject({
      succeeded: false,
      revision: revision + 1,
      results: [{ entries: [{ key: "b1" }] }, { count: 1, entries: [] }, { count: 0 }],
    });
  });
}
