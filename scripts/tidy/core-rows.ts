/** One row of the core. Its files do not know each other, but only the rows above. */
export interface Row {
  readonly name: string;
  readonly files: readonly string[];
}

/**
 * The files of packages/core/src, from the ground up. A file imports only from rows above its own, so there
 * are no cycles, and each file can be understood with only the previous ones. A new file belongs in the
 * highest row that its imports allow.
 *
 * In particular, the files of `behaviour` never import each other. What two of them share moves to the row
 * above, and what must happen after any of them is done by their parent, `raft-node.ts`.
 */
export const coreRows: readonly Row[] = [
  {
    name: "ground",
    files: ["ids.ts", "bytes.ts", "copies.ts", "shown.ts", "presentation.ts", "text.ts"],
  },
  { name: "assertions", files: ["assert.ts"] },
  {
    name: "values",
    files: [
      "errors.ts",
      "ignore-error.ts",
      "entry.ts",
      "hard-state.ts",
      "inflights.ts",
      "random.ts",
      "quorum.ts",
    ],
  },
  { name: "options as they are given, and outlines", files: ["given.ts", "outline.ts"] },
  { name: "configurations and lists", files: ["conf-state.ts", "entry-list.ts"] },
  { name: "changes and snapshots", files: ["conf-change.ts", "snapshot.ts"] },
  {
    name: "compound values",
    files: ["storage.ts", "conf-codec.ts", "progress.ts", "log.ts", "message.ts"],
  },
  { name: "input and output", files: ["options.ts", "ready.ts"] },
  {
    name: "parts of the state",
    files: ["complete-options.ts", "strict-options.ts", "outbox.ts", "held-messages.ts"],
  },
  { name: "state", files: ["state.ts"] },
  { name: "what a disk may lose or delay", files: ["doubt.ts", "backoff.ts"] },
  {
    name: "on the state",
    files: ["roles.ts", "status.ts", "copy-state.ts", "fingerprint.ts", "validate-message.ts"],
  },
  {
    name: "behaviour",
    files: [
      "election.ts",
      "heartbeat.ts",
      "replication.ts",
      "snapshot-transfer.ts",
      "membership.ts",
      "reads.ts",
      "leadership-transfer.ts",
    ],
  },
  {
    name: "over the whole state",
    files: ["new-state.ts", "dispatch.ts", "ready-tracker.ts", "invariants.ts", "describe.ts"],
  },
  { name: "a state as a value", files: ["image.ts"] },
  { name: "a state to continue from", files: ["continuation.ts"] },
  { name: "node", files: ["raft-node.ts"] },
  { name: "entry point", files: ["index.ts"] },
  { name: "for our packages", files: ["internal.ts"] },
];
