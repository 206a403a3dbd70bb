import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const execution = "packages/store/src/state/execution.ts";
const expiry = "packages/store/src/leases/expiry.ts";
const machine = "packages/store/src/machine/machine.ts";
const calls = "packages/store/src/member/calls.ts";
const renewals = "packages/store/src/leases/renewals.ts";

/** Bugs in the renewal and the expiry of the store's leases. */
export const expiryMutants: readonly Mutant[] = [
  {
    id: "K20-doomed-lease-renewed",
    property: "LIN",
    ...simulated,
    patches: [{ file: renewals, find: "timing.doomedIn === ledTerm", replace: "false" }],
    why: "A lease is renewed while its expiry is on the way into the log.",
  },
  {
    id: "K23-election-extends-leases",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: expiry,
        find: "Math.max(this.#confSince, now - ageIn(answers, place))",
        replace: "now",
      },
    ],
    why: "A new leader gives every lease its full time again.",
  },
  {
    id: "K23-restored-leases-have-no-time",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: machine,
        find: "for (const lease of some) this.#observer.onGranted(lease);",
        replace: "",
      },
    ],
    why: "Nobody keeps the time of the leases in a snapshot.",
  },
  {
    id: "K23-missing-lease-renewed",
    property: "LIN",
    ...simulated,
    patches: [{ file: calls, find: "scope)) ?? 0", replace: "deadline)) ?? 1" }],
    why: "The renewal of a lease that is over succeeds.",
  },
  {
    id: "K23-missing-lease-shown",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: calls,
        find: "leftMs === undefined) return undefined",
        replace: "leftMs === undefined) return { ttlMs: 0, leftMs: 0, keys: [] }",
      },
    ],
    why: "A lease that is over is shown as one without time left.",
  },
  {
    id: "K24-put-keeps-the-lease",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: execution,
        find: "old !== undefined && keepLease ?",
        replace: "old !== undefined && lease === noLease ?",
      },
    ],
    why: "A put without a lease leaves the key attached.",
  },
  {
    id: "K24-keys-expire-one-by-one",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "lease.key, this.#slicer)) {",
        replace:
          "lease.key, this.#slicer)) {\n" +
          "if (state.history.end > this.#committedEnd) state.revision += 1;",
      },
    ],
    why: "Each key of a lease is deleted at a revision of its own.",
  },
  {
    id: "K24-keys-expire-out-of-order",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "yield* keysOfLease(state, lease.key, this.#slicer)",
        replace: "(yield* keysOfLease(state, lease.key, this.#slicer)).reverse()",
      },
    ],
    why: "The keys of a lease are not deleted in order.",
  },
  {
    id: "K24-id-granted-twice",
    property: "LIN",
    ...simulated,
    patches: [{ file: applier, find: "state.leases.get(step.id) !== undefined", replace: "false" }],
    why: "A grant takes over an id that is in use.",
  },
  {
    id: "K24-id-as-a-number",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "key: step.id,",
        replace: 'key: parseInt(step.id, 16).toString(16).padStart(16, "0"),',
      },
    ],
    why: "The id of a lease keeps only 53 bits.",
  },
];
