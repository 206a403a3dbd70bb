import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const snapshotter = "packages/store/src/member/format-upgrader.ts";
const parts = "packages/store/src/member/parts.ts";
const writes = "packages/store/src/member/writes.ts";

/** Bugs in how a group begins to use a new format. */
export const formatMutants: readonly Mutant[] = [
  {
    id: "K25-held-member-agrees",
    property: "CRASH",
    ...simulated,
    patches: [{ file: parts, find: "[this.#formatMax,", replace: "[3," }],
    why: "A member agrees to more than its `formatMax`.",
  },
  {
    id: "K26-write-before-the-switch",
    property: "CRASH",
    ...simulated,
    patches: [
      { file: writes, find: "if (!this.#views.isOpen) await", replace: "if (false) await" },
    ],
    why: "Commands of the new format enter the log before the switch.",
  },
  {
    id: "K26-revisions-below-old-keys",
    property: "LIN",
    ...simulated,
    patches: [{ file: applier, find: "state.keys.weight === 0", replace: "true" }],
    why: "Revisions begin at 1, below those of the keys that exist.",
  },
  {
    id: "K27-members-asked-once",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: snapshotter,
        find: "    const { isBlank } = this.#machine;",
        replace: "if (this.#waitsFor.length > 0) return false;\nconst { isBlank } = this.#machine;",
      },
    ],
    why: "A leader that has heard a no never asks again.",
  },
];
