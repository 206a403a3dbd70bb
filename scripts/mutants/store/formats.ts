import type { Mutant } from "../mutant.ts";
import { guarded, simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const snapshotter = "packages/store/src/member/format-upgrader.ts";
const parts = "packages/store/src/member/parts.ts";
const writes = "packages/store/src/member/writes.ts";

/** Bugs in how a group begins to use a new format. */
export const formatMutants: readonly Mutant[] = [
  {
    id: "K25-majority-switches-the-format",
    property: "CRASH",
    ...guarded,
    patches: [{ file: snapshotter, find: ", ...said.values())", replace: ")" }],
    why: "A majority switches the format against a member that says no.",
  },
  {
    id: "K25-minority-switches-the-format",
    property: "CRASH",
    ...guarded,
    patches: [{ file: snapshotter, find: "formatMax, ofMajority,", replace: "formatMax," }],
    why: "A new group switches with fewer answers than a majority.",
  },
  {
    id: "K25-absent-member-passed-over",
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: snapshotter,
        find: "isAbsent && (isBlank || incarnation === undefined)",
        replace: "isAbsent",
      },
    ],
    why: "A member that has keys is passed over while it is down.",
  },
  {
    id: "K25-old-version-passed-over",
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: snapshotter,
        find: '"unknown_message") return 1',
        replace: '"unknown_message") return undefined',
      },
    ],
    why: "A member that does not know the question is taken to agree.",
  },
  {
    id: "K25-new-member-not-asked",
    property: "CRASH",
    ...guarded,
    patches: [
      { file: snapshotter, find: " && group.replica.members.list().index === index", replace: "" },
    ],
    why: "Answers count although the members have changed since.",
  },
  {
    id: "K25-asked-before-catching-up",
    property: "CRASH",
    ...guarded,
    patches: [
      { file: snapshotter, find: "if (ledTerm !== none) await group.catchUp();", replace: "" },
    ],
    why: "A new leader takes the store for new before it has applied its log.",
  },
  {
    id: "K25-silent-member-passed-over",
    property: "CRASH",
    ...guarded,
    patches: [{ file: snapshotter, find: 'answer.code === "unavailable"', replace: "true" }],
    why: "A member that is connected but slow counts as absent.",
  },
  {
    id: "K25-learners-not-asked",
    property: "CRASH",
    ...guarded,
    patches: [
      {
        file: snapshotter,
        find: "members.map(hear)",
        replace: "members.filter(({ id }) => group.node.confState.voters.includes(id)).map(hear)",
      },
    ],
    why: "Only voters are asked.",
  },
  {
    id: "K25-switched-by-a-deposed-leader",
    property: "CRASH",
    ...guarded,
    patches: [{ file: snapshotter, find: "group.ledTerm === ledTerm && ", replace: "" }],
    why: "A leader that is deposed while it asks forwards the switch.",
  },
  {
    id: "K25-switched-by-a-follower",
    property: "CRASH",
    ...guarded,
    patches: [{ file: snapshotter, find: "ledTerm === none || ", replace: "" }],
    why: "A follower proposes the switch, by the members that it knows of.",
  },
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
    id: "K26-switched-twice",
    property: "LIN",
    ...guarded,
    patches: [
      { file: applier, find: "if (state.format === 1) this.#upgrade", replace: "this.#upgrade" },
    ],
    why: "A repeated switch sets the revision anew.",
  },
  {
    id: "K26-revisions-below-old-keys",
    property: "LIN",
    ...simulated,
    patches: [{ file: applier, find: "state.keys.weight === 0", replace: "true" }],
    why: "Revisions begin at 1, below those of the keys that exist.",
  },
  {
    id: "K26-applied-before-the-switch",
    property: "SMS",
    ...guarded,
    patches: [{ file: applier, find: "state.format < formatOf(step)", replace: "false" }],
    why: "A command of the new format takes effect in the old one.",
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
