import type { Mutant } from "./mutant.ts";

const guard = "packages/runtime/src/sessions/key-guard.ts";
const guardTests = ["packages/runtime/src/sessions/key-guard.test.ts"];
const groupTests = ["packages/runtime/test/recent-keys.test.ts"];
const unit = { property: "LIN", level: "unit" } as const;

/** Bugs in how a leader keeps an idempotency key from being forgotten within a minute. */
export const recentKeyMutants: readonly Mutant[] = [
  {
    id: "L12-keys-not-guarded",
    ...unit,
    tests: groupTests,
    patches: [
      {
        file: "packages/runtime/src/calls/proposals.ts",
        find: "if (objection instanceof RaftError) return this.settle(proposal, objection);",
        replace: "",
      },
    ],
    why: "A flood of new keys displaces one that is retried seconds later.",
  },
  {
    id: "L12-unapplied-keys-not-counted",
    ...unit,
    tests: guardTests,
    patches: [
      {
        file: guard,
        find: "const count = table.uses.recentCount + pending.size;",
        replace: "const count = table.uses.recentCount;",
      },
    ],
    why: "Keys in the log take no space until they are applied, so a burst overfills the table.",
  },
  {
    id: "L12-inherited-entries-not-counted",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: " + unknownCount < recentCountMax", replace: " < recentCountMax" },
    ],
    why: "A new leader overlooks the keys in the entries that it has yet to apply.",
  },
  {
    id: "L12-pending-keys-outlive-term",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: "this.#lead?.term === term", replace: "this.#lead !== undefined" },
    ],
    why: "A leader that is elected again lets a key pass whose entry was replaced.",
  },
  {
    id: "L12-retry-in-log-refused",
    ...unit,
    tests: guardTests,
    patches: [{ file: guard, find: "pending.get(key) !== undefined || ", replace: "" }],
    why: "The retry of a write that is in the log is refused as not applied.",
  },
  {
    id: "L12-reserve-unlimited",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: "table.keyCount > 0 ? sessionCountMax : Infinity", replace: "Infinity" },
    ],
    why: "New sessions and retries of old keys displace a recent key.",
  },
  {
    id: "L12-clock-jump-ages-keys",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: "Math.min(later - usedAt, stepMsMax)", replace: "later - usedAt" },
    ],
    why: "After a restart, a jump of the time of day makes recent keys look old.",
  },
  {
    id: "L12-log-time-without-margin",
    ...unit,
    tests: guardTests,
    patches: [{ file: guard, find: "let ageMs = -marginMs;", replace: "let ageMs = 0;" }],
    why: "After a restart, each jump of the time of day shortens the minute.",
  },
  {
    id: "L12-log-time-over-own-clock",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: "now - this.#seenSince < recentMs", replace: "now >= this.#seenSince" },
    ],
    why: "A new leader trusts the time of day although it has measured the last minute itself.",
  },
  {
    id: "L12-unseen-table-unlimited",
    ...unit,
    tests: guardTests,
    patches: [
      { file: guard, find: "pending.size < uncheckedCountMax", replace: "pending.size < Infinity" },
    ],
    why: "A burst of keys overfills a table that has yet to be read from its database.",
  },
  {
    id: "L12-retry-not-recent",
    ...unit,
    tests: guardTests,
    patches: [
      {
        file: "packages/runtime/src/sessions/use-order.ts",
        find: "place.at = Infinity;",
        replace: "",
      },
    ],
    why: "A retry does not renew the minute of its key.",
  },
  {
    id: "L12-wrapped-table-not-found",
    ...unit,
    tests: groupTests,
    patches: [
      {
        file: "packages/runtime/src/sessions/support.ts",
        find: "sessionTraces.onTableUsed = onTableUsed;",
        replace: "",
      },
    ],
    why: "The keys of a state machine that wraps `exactlyOnce` are not protected.",
  },
];
