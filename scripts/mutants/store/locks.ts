import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const claim = "packages/coordinate/src/locks/claim.ts";
const queueWindow = "packages/coordinate/src/locks/queue-window.ts";

/** Bugs in locks and leaders. */
export const lockMutants: readonly Mutant[] = [
  {
    id: "K28-waiter-passes-the-holder",
    property: "LIN",
    ...simulated,
    patches: [{ file: queueWindow, find: "++olderCount >=", replace: "++olderCount >" }],
    why: "A waiter miscounts those ahead of it, and holds the lock beside them.",
  },
  {
    id: "K29-fence-counted-by-each-store",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: "packages/coordinate/src/locks/tenure.ts",
        find: "fence: revision",
        replace: "fence: Number.parseInt(key.slice(-9), 36)",
      },
    ],
    why: "Fences grow only within one process.",
  },
  {
    id: "K30-waiter-leaves-its-key",
    property: "LIVE",
    ...simulated,
    patches: [{ file: claim, find: "await this.#putting?.catch(ignoreError);", replace: "" }],
    why: "A caller that gives up while its put is on the way keeps everybody out.",
  },
];
