import type { Mutant, TestedMutant } from "./mutant.ts";

const gate = "packages/runtime/src/versions/gate.ts";
const versions = "packages/runtime/src/versions/peer-versions.ts";
const upgrader = "packages/runtime/src/versions/upgrader.ts";
const state = "packages/typed/src/machine/state.ts";
const machine = "packages/typed/src/machine/machine.ts";

type Catchers = Pick<TestedMutant, "level" | "tests">;
const drawn: Catchers = { level: "unit", tests: ["packages/typed/test/deploys.test.ts"] };
const told: Catchers = { level: "unit", tests: ["packages/typed/test/versions.test.ts"] };
const switched: Catchers = { level: "unit", tests: ["packages/typed/test/formats.test.ts"] };

/** Bugs in how versions of typed state run side by side. */
export const versionMutants: readonly Mutant[] = [
  {
    id: "L15-only-own-commands-checked",
    property: "CRASH",
    ...drawn,
    patches: [
      { file: gate, find: "if (this.#isOpen) return undefined;", replace: "return undefined;" },
    ],
    why: "A command that the caller and the leader have is logged, and stops every older member.",
  },
  {
    id: "L15-absent-member-forgotten",
    property: "CRASH",
    ...drawn,
    patches: [
      { file: gate, find: 'return isReported ? "lacks" : "has";', replace: 'return "has";' },
    ],
    why: "A new command is used while an older member restarts, which then cannot catch up.",
  },
  {
    id: "L15-answer-not-awaited",
    property: "CRASH",
    ...told,
    patches: [{ file: gate, find: 'if (mayWait && !isInUse) return "wait";', replace: "" }],
    why: "A member that has just gone back is taken at its earlier report.",
  },
  {
    id: "L15-reports-not-restored",
    property: "CRASH",
    ...told,
    patches: [{ file: machine, find: "this.registry.save()", replace: "undefined" }],
    why: "After a restart from a snapshot, nobody knows what a member lacks that is down.",
  },
  {
    id: "L15-old-library-not-asked",
    property: "CRASH",
    ...told,
    patches: [{ file: versions, find: 'code !== "invalid_argument"', replace: "true" }],
    why: "A member with Quorate 0.2.0 is taken to have every command.",
  },
  {
    id: "L15-format-of-absent-assumed",
    property: "CRASH",
    ...switched,
    patches: [{ file: upgrader, find: "?.formatMax ?? 0", replace: "?.formatMax ?? 255" }],
    why: "The group switches its format while a member is down, which may come back with an older version.",
  },
  {
    id: "L15-format-not-restored",
    property: "CRASH",
    ...switched,
    patches: [{ file: state, find: "= saved;\n    this.#format = format;", replace: "= saved;" }],
    why: "A member that starts from a snapshot makes its digests in the earlier format, and differs.",
  },
];
