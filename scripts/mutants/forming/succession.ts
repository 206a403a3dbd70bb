import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

/** Bugs in how a group tells a successor from a stranger, and its target from another. */
export const successionMutants: readonly Mutant[] = [
  {
    id: "F48-former-target-is-newer",
    property: "AVAIL",
    ...scenarios("mistakes"),
    patches: [patch("lease/holder", " && !isForgotten", "")],
    why: "A return to the former target is taken for a restore of the disks.",
  },
];
