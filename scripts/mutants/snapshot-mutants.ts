import type { Mutant } from "./mutant.ts";

const transfer = "packages/core/src/snapshot-transfer.ts";
const progress = "packages/core/src/progress.ts";
const tracker = "packages/core/src/ready-tracker.ts";
const newState = "packages/core/src/new-state.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs in installing snapshots, and in what a leader concludes from them. */
export const snapshotMutants: readonly Mutant[] = [
  {
    id: "S1-old-snapshot-restored",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "state.commitIndex = snapshot.index;",
        replace:
          "state.commitIndex = snapshot.index;\n" +
          "  } else if (snapshot.index < log.base.index) {\n" +
          "    restore(state, snapshot);\n" +
          "    state.commitIndex = snapshot.index;",
      },
    ],
    why: "A late snapshot that is older than the one at hand takes the place of the log.",
  },
  {
    id: "S1-known-snapshot-restored",
    otherRows: ["S3"],
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "if (snapshot.index > state.commitIndex) {",
        replace: "if (snapshot.index >= state.appliedIndex) {",
      },
      {
        file: transfer,
        find:
          "if (!log.holds(snapshot)) restore(state, snapshot);\n" +
          "    state.commitIndex = snapshot.index;",
        replace:
          "restore(state, snapshot);\n" +
          "    state.commitIndex = Math.max(state.commitIndex, snapshot.index);",
      },
    ],
    why: "A snapshot of what is committed already, and not yet applied, cuts the log behind it.",
  },
  {
    id: "S2-conflicting-entry-kept",
    property: "SMS",
    level: "unit",
    tests: ["packages/core/test/scenarios.test.ts"],
    patches: [
      {
        file: transfer,
        find: "if (!log.holds(snapshot)) restore(state, snapshot);",
        replace: "if (log.lastIndex < snapshot.index) restore(state, snapshot);",
      },
    ],
    why: "A log that reaches a snapshot's index keeps its own entry there, of whatever term.",
  },
  {
    id: "S3-whole-log-dropped",
    property: "DUR",
    level: "unit",
    tests: ["packages/core/test/scenarios.test.ts"],
    patches: [
      {
        file: transfer,
        find: "if (!log.holds(snapshot)) restore(state, snapshot);",
        replace: "restore(state, snapshot);",
      },
    ],
    why: "A snapshot of the log's beginning drops all of it, and with it what was acknowledged.",
  },
  {
    id: "S4-configuration-not-restored",
    otherRows: ["S6"],
    property: "LC",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "configure(state, snapshot.confState, snapshot.index);",
        replace: "",
      },
    ],
    why: "A node that begins anew from a snapshot keeps its outdated configuration.",
  },
  {
    id: "S5-replaced-changes-applied",
    otherRows: ["S4"],
    property: "LC",
    level: "unit",
    tests: ["packages/core/src/ready-tracker.test.ts"],
    patches: [
      {
        file: tracker,
        find: "this.#noteApplying(offer.committedIndex);",
        replace:
          'const changes = given.committed.filter(({ kind }) => kind === "conf-change");\n' +
          "    const all = [...state.applyingChanges, ...changes];\n" +
          "    this.#noteApplying(offer.committedIndex);\n" +
          "    state.applyingChanges = all;",
      },
    ],
    why: "A change that was offered before a snapshot took its place takes effect after it.",
  },
  {
    id: "S5-changes-under-way-applied",
    otherRows: ["S4"],
    property: "LC",
    level: "unit",
    tests: ["packages/sim/test/regressions.test.ts"],
    patches: [{ file: transfer, find: "state.applyingChanges = [];", replace: "" }],
    why: "A change that was being applied when a snapshot took its place takes effect after it.",
  },
  {
    id: "S5-applied-before-restored",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "state.applyingIndex = offer.snapshot.index;",
        replace:
          "state.applyingIndex = offer.snapshot.index;\n" +
          "      state.appliedIndex = offer.snapshot.index;",
      },
    ],
    why: "A snapshot counts as applied when it is handed out, before the state machine has it.",
  },
  {
    id: "S5-newer-snapshot-forgotten",
    property: "CRASH",
    level: "unit",
    tests: ["packages/core/src/ready-tracker.test.ts"],
    patches: [
      {
        file: tracker,
        find: "if (state.restoring === offer.snapshot) state.restoring = undefined;",
        replace: "state.restoring = undefined;",
      },
    ],
    why: "A snapshot that came while an older one was handed out is never handed out itself.",
  },
  {
    id: "S6-snapshot-of-an-older-configuration",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "return { index, term, confState };",
        replace:
          "const earlier = state.snapshot?.confState ?? confState;\n" +
          "  return { index, term, confState: earlier.voters.length > 0 ? earlier : confState };",
      },
    ],
    why: "A second snapshot has the configuration of the first, whatever changed since.",
  },
  {
    id: "S6-restart-forgets-the-snapshot",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: newState,
        find: "snapshot?.confState ?? confStateOf(startVoters)",
        replace: "confStateOf(startVoters)",
      },
    ],
    why: "A node that starts again from a snapshot has the configuration that the group began with.",
  },
  {
    id: "S6-restart-forgets-changes",
    property: "LC",
    ...simulated,
    patches: [
      {
        file: newState,
        find: 'if (entry.kind === "conf-change") configure(',
        replace: "if (entry.index < 0) configure(",
      },
    ],
    why: "A node that starts again forgets the changes that it applied after its snapshot.",
  },
  {
    id: "S7-refused-by-who-goes",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "const { snapshot } = message;",
        replace:
          "const { snapshot } = message;\n" +
          "  const { voters, learners } = snapshot.confState;\n" +
          "  if (!voters.includes(state.id) && !learners.includes(state.id)) return;",
      },
    ],
    why: "A voter that is on its way out refuses the snapshot, though its vote may still be needed.",
  },
  {
    id: "S8-failed-snapshot-waited-for",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: progress,
        find: 'if (progress.kind !== "snapshot") return progress;',
        replace: 'if (progress.kind !== "snapshot" || !ok) return progress;',
      },
    ],
    why: "A leader waits for ever for a snapshot that was given up.",
  },
  {
    id: "S8-snapshot-without-an-end",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: progress,
        find: 'return { kind: "probe", matchIndex, nextIndex, awaiting: true };',
        replace: "return { ...progress, nextIndex };",
      },
    ],
    why: "A leader stays with a snapshot that has arrived, until its follower says so by itself.",
  },
  {
    id: "S8-arrived-is-acknowledged",
    otherRows: ["R5"],
    property: "DUR",
    ...simulated,
    patches: [
      {
        file: progress,
        find: 'return { kind: "probe", matchIndex, nextIndex, awaiting: true };',
        replace: 'return { kind: "probe", matchIndex: nextIndex - 1, nextIndex, awaiting: true };',
      },
    ],
    why: "What a snapshot holds counts as acknowledged once its state is said to have arrived.",
  },
  {
    id: "R4-tail-acknowledged-with-snapshot",
    otherRows: ["S3"],
    property: "SMS",
    level: "unit",
    tests: ["packages/core/src/snapshot-transfer.test.ts"],
    patches: [
      {
        file: transfer,
        find: "matchIndex: state.commitIndex,",
        replace: "matchIndex: log.lastIndex,",
      },
    ],
    why: "Who takes a snapshot acknowledges its whole log, whose tail may be another leader's.",
  },
  {
    id: "R12-snapshot-acknowledged-early",
    otherRows: ["D11"],
    property: "DUR",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "state.outbox.messagesAfterPersist.push({",
        replace: "state.outbox.messages.push({",
      },
    ],
    why: "A snapshot is acknowledged before the disk knows of it, and perhaps of the term.",
  },
  {
    id: "S5-entries-pass-the-snapshot",
    property: "CRASH",
    ...simulated,
    patches: [
      {
        file: tracker,
        find: "if (state.restoring !== undefined || !hasApplicable(state)) return [];",
        replace: "if (!hasApplicable(state)) return [];",
      },
    ],
    why: "Entries are to be applied while the snapshot before them is not handed out yet.",
  },
  {
    id: "S6-installed-snapshot-not-kept",
    property: "CRASH",
    ...simulated,
    patches: [
      {
        file: transfer,
        find: "if (log.holds(snapshot) && snapshot.index > (state.snapshot?.index ?? none)) {",
        replace: "if (snapshot.index < none) {",
      },
    ],
    why: "A node that began anew from a snapshot has none to send when it leads.",
  },
];
