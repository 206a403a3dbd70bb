import type { Mutant } from "../mutant.ts";
import { simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const execution = "packages/store/src/state/execution.ts";
const machine = "packages/store/src/machine/machine.ts";
const calls = "packages/store/src/member/calls.ts";
const range = "packages/store/src/state/range.ts";
const restorer = "packages/store/src/format/restorer.ts";
const rules = "packages/store/src/model/rules.ts";
const state = "packages/store/src/state/state.ts";
const view = "packages/store/src/state/view.ts";
const views = "packages/store/src/member/views.ts";
const writes = "packages/store/src/member/writes.ts";

/** Bugs in the store's transactions, compaction and reads. */
export const transactionMutants: readonly Mutant[] = [
  {
    id: "K1-nested-operations-not-counted",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: rules,
        find: "totalOf(inner, lengthMax - longest)",
        replace: "totalOf(inner, lengthMax)",
      },
    ],
    why: "A nested transaction may have as many operations as the outermost.",
  },
  {
    id: "K1-empty-key-taken",
    property: "LIN",
    ...simulated,
    patches: [{ file: rules, find: 'if (key === "") throw', replace: "if (false) throw" }],
    why: "A put without a key enters the log.",
  },
  {
    id: "K1-put-then-delete-taken",
    property: "LIN",
    ...simulated,
    patches: [
      { file: rules, find: "for (const putKey of putKeys)", replace: "for (const putKey of [])" },
    ],
    why: "A put collides only with a delete that comes before it.",
  },
  {
    id: "K1-nested-writes-not-compared",
    property: "LIN",
    ...simulated,
    patches: [{ file: rules, find: "writes.push(write);", replace: "" }],
    why: "A nested transaction may write what the outer one writes.",
  },
  {
    id: "K1-branches-collide",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: rules,
        find: "branch of [operation.success, operation.failure]",
        replace: "branch of [[...operation.success, ...operation.failure]]",
      },
    ],
    why: "The two branches of a transaction may not write the same key.",
  },
  {
    id: "K1-two-puts-taken",
    property: "LIN",
    ...simulated,
    patches: [{ file: rules, find: "putKeys.has(key) ||", replace: "" }],
    why: "A transaction may put a key twice.",
  },
  {
    id: "K2-absent-value-is-empty",
    property: "LIN",
    ...simulated,
    patches: [
      { file: execution, find: 'comparison.target !== "value" && isMet', replace: "isMet" },
    ],
    why: "The value of an absent key compares as an empty one.",
  },
  {
    id: "K2-absent-key-never-compares",
    property: "LIN",
    ...simulated,
    patches: [{ file: execution, find: "isMet(comparison, absent)", replace: "false" }],
    why: "No comparison holds for an absent key, not even that its version is 0.",
  },
  {
    id: "K2-one-key-is-enough",
    property: "LIN",
    ...simulated,
    patches: [{ file: execution, find: "    return holds;", replace: "    return !holds;" }],
    why: "A comparison of a range holds if it does for any key.",
  },
  {
    id: "K3-own-writes-not-seen",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: range,
        find: "if (revision === 0) return newest;",
        replace: "if (revision === 0) return view.revision;",
      },
    ],
    why: "A read within a transaction misses the writes before it.",
  },
  {
    id: "K4-failed-transaction-not-undone",
    property: "LIN",
    ...simulated,
    patches: [{ file: execution, find: "while (history.end > end)", replace: "while (false)" }],
    why: "What a transaction wrote before it failed stays.",
  },
  {
    id: "K4-unknown-lease-attached",
    property: "LIN",
    ...simulated,
    patches: [{ file: execution, find: "state.granted.get(id)?.key", replace: "id" }],
    why: "A key is attached to a lease that does not exist.",
  },
  {
    id: "K4-compacted-read-goes-through",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: execution,
        find: "findRange(this.#state, request,",
        replace:
          "findRange(this.#state, { ...request,\n" +
          "revision: request.revision && Math.max(request.revision, this.#state.compactedRevision) },",
      },
    ],
    why: "A transaction that reads a compacted revision gets the oldest that is kept.",
  },
  {
    id: "K5-revision-without-a-change",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: execution,
        find: "count, p",
        replace: "count, _: count || this.#state.revision++, p",
      },
      { file: execution, find: "0 : 1, p", replace: "0 : 1, _: old ?? this.#state.revision++, p" },
    ],
    why: "A transaction that changes nothing uses a revision.",
  },
  {
    id: "K5-creation-outlives-a-delete",
    property: "LIN",
    ...simulated,
    patches: [
      { file: execution, find: "old?.createRevision ??", replace: "before?.createRevision ??" },
    ],
    why: "A key that is put again after a delete does not begin anew.",
  },
  {
    id: "K6-compacted-twice",
    property: "LIN",
    ...simulated,
    patches: [
      { file: applier, find: "step.revision === state.compactedRevision", replace: "false" },
    ],
    why: "A compaction at the compacted revision succeeds.",
  },
  {
    id: "K6-future-compacted",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "checkRevision(state, step.revision);",
        replace: "checkRevision(state, Math.min(step.revision, state.revision));",
      },
    ],
    why: "A compaction beyond the current revision succeeds.",
  },
  {
    id: "K6-compaction-uses-a-revision",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "checkRevision(state, step.revision);",
        replace: "checkRevision(state, step.revision);\nstate.revision += 1;",
      },
    ],
    why: "A compaction counts as a change.",
  },
  {
    id: "K6-newest-version-compacted",
    property: "DUR",
    ...simulated,
    patches: [{ file: state, find: "after.version === 0 && keys.get", replace: "keys.get" }],
    why: "A key goes with the history of its last put.",
  },
  {
    id: "K6-compacted-revision-unreadable",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: view,
        find: "revision < view.compactedRevision",
        replace: "revision <= view.compactedRevision",
      },
    ],
    why: "Exactly the compacted revision is refused.",
  },
  {
    id: "K7-revision-from-the-keys",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: restorer,
        find: "    const { weight } = this.#state.keys;",
        replace:
          "const { weight } = this.#state.keys;\n" +
          'const all = [...this.#state.keys.walk({ from: "", to: "\\u0100" })].flat();\n' +
          "const puts = all.filter((one) => one.version > 0).map((one) => one.modRevision);\n" +
          "if (this.#state.format > 1) this.#state.revision = Math.max(1, ...puts);",
      },
    ],
    why: "A restored store takes its revision from its keys, and so forgets the last deletes.",
  },
  {
    id: "K7-state-later-than-its-index",
    property: "SMS",
    ...simulated,
    patches: [
      {
        file: machine,
        find: "encodeStoreSnapshot(this.#applier.state.view())",
        replace: "encodeStoreSnapshot(this.#applier.state)",
      },
    ],
    why: "A snapshot has the state of when it is written, and the index of when it was begun.",
  },
  {
    id: "K8-leader-reads-alone",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: views,
        find: "if (!isAnyAge(options))",
        replace: "if (!isAnyAge(options) && this.#group.ledTerm === 0)",
      },
    ],
    why: "Whoever takes itself for the leader reads without asking, also after a pause.",
  },
  {
    id: "K8-read-amid-an-apply",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: machine,
        find: "if (!this.#isChanging) this.#view ??= this.#applier.state.view();",
        replace: "return this.#applier.state.view();",
      },
    ],
    why: "A read sees the first half of a transaction.",
  },
  {
    id: "K8-revision-not-awaited",
    property: "LIN",
    ...simulated,
    patches: [{ file: views, find: " && view.revision >= revision", replace: "" }],
    why: "A local read does not wait for the revision that it names.",
  },
  {
    id: "K8-pages-of-several-revisions",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: calls,
        find: "findRange(view, asked,",
        replace: "findRange(this.#context.machine.view ?? view, asked,",
      },
    ],
    why: "Each page of a scan is read from the newest state.",
  },
  {
    id: "K10-unknown-called-unavailable",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: writes,
        find: "caller.reject(error)",
        replace:
          'caller.reject(Object.assign(error, { code: "unavailable", outcome: "not-applied" }))',
      },
    ],
    why: "A write that may have been applied is reported as unavailable.",
  },
  {
    id: "K10-idempotency-key-ignored",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: writes,
        find: "const { idempotency } = batch.options;",
        replace: "const idempotency = undefined;",
      },
    ],
    why: "A write that is repeated under its key is applied again.",
  },
  {
    id: "K11-bytes-compared-as-text",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: range,
        find: "compareBytes(one.peek(), other.peek())",
        replace:
          'String(one.toEntry().value).localeCompare(String(other.toEntry().value), "en", { numeric: true })',
      },
    ],
    why: "Values are compared in the order of a language.",
  },
];
