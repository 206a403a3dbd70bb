import type { Mutant } from "../mutant.ts";
import { guarded, simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const keeper = "packages/store/src/member/format-keeper.ts";
const writes = "packages/store/src/member/writes.ts";

/** Bugs in how a group begins to use a new format. */
export const formatMutants: readonly Mutant[] = [
  {
    id: "K25-majority-switches-the-format",
    rows: ["K25"],
    property: "CRASH",
    ...simulated,
    patches: [{ file: keeper, find: "this.#waitsFor.length === 0 && group", replace: "group" }],
    why: "A majority switches the format against a member that says no.",
  },
  {
    id: "K25-minority-switches-the-format",
    rows: ["K25"],
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: keeper,
        find: " && group.agreed((id) => said.get(id) ?? 0) >= formatMax",
        replace: "",
      },
    ],
    why: "A new group switches with fewer answers than a majority.",
  },
  {
    id: "K25-absent-member-passed-over",
    rows: ["K25"],
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: keeper,
        find: "isAbsent && (isBlank || incarnation === undefined)",
        replace: "isAbsent",
      },
    ],
    why: "A member that has keys is passed over while it is down.",
  },
  {
    id: "K25-old-version-passed-over",
    rows: ["K25"],
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: keeper,
        find: '"unknown_message") return 1',
        replace: '"unknown_message") return undefined',
      },
    ],
    why: "A member that does not know the question is taken to agree.",
  },
  {
    id: "K25-new-member-not-asked",
    rows: ["K25"],
    property: "CRASH",
    ...guarded,
    patches: [
      { file: keeper, find: " && group.replica.members.list().index === index", replace: "" },
    ],
    why: "Answers count although the members have changed since.",
  },
  {
    id: "K25-asked-before-catching-up",
    rows: ["K25"],
    property: "CRASH",
    ...guarded,
    patches: [{ file: keeper, find: "if (ledTerm !== none) await group.catchUp();", replace: "" }],
    why: "A new leader takes the store for new before it has applied its log.",
  },
  {
    id: "K26-write-before-the-switch",
    rows: ["K26"],
    property: "CRASH",
    ...simulated,
    patches: [{ file: writes, find: "if (!this.#hasFormat) await", replace: "if (false) await" }],
    why: "Commands of the new format enter the log before the switch.",
  },
  {
    id: "K26-switched-twice",
    rows: ["K26"],
    property: "LIN",
    ...guarded,
    patches: [
      { file: applier, find: "if (state.format === 1) this.#upgrade", replace: "this.#upgrade" },
    ],
    why: "A repeated switch sets the revision anew.",
  },
  {
    id: "K26-revisions-below-old-keys",
    rows: ["K26"],
    property: "LIN",
    ...simulated,
    patches: [{ file: applier, find: "state.keys.weight === 0", replace: "true" }],
    why: "Revisions begin at 1, below those of the keys that exist.",
  },
  {
    id: "K27-members-asked-once",
    rows: ["K27"],
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: keeper,
        find: "    const { isBlank } = this.#machine;",
        replace: "if (this.#waitsFor.length > 0) return false;\nconst { isBlank } = this.#machine;",
      },
    ],
    why: "A leader that has heard a no never asks again.",
  },
];
