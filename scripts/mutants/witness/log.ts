import type { Mutant } from "../mutant.ts";
import { group, keeper, runtime, simulated } from "./catchers.ts";

/** Bugs in what a witness keeps, and in the disk space that this takes. */
export const witnessLogMutants: readonly Mutant[] = [
  {
    id: "M19-lagging-voter-ignored",
    ...simulated,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/rules.ts`,
        find: "Math.min(commitIndex, ...halves.map((voters) => heldIndex(voters, matches)))",
        replace: "commitIndex",
      },
    ],
    why: "The witness drops what is committed, so a write is left on the leader alone.",
  },
  {
    id: "M19-outgoing-voter-ignored",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/rules.ts`,
        find: "[each.voters, each.votersOutgoing]",
        replace: "[each.voters]",
      },
    ],
    why: "The witness drops what a voter of the old half lacks.",
  },
  {
    id: "M19-proposed-voter-ignored",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "[node.confState, ...changes.flatMap(({ data }) => decodeConfChange(data).result ?? [])]",
        replace: "[node.confState]",
      },
    ],
    why: "The witness drops what a new voter lacks, between the check of a change and its commit.",
  },
  {
    id: "M19-told-before-first-commit",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "if (this.#view.mayMissChange()) return;",
        replace: "",
      },
    ],
    why: "The witness drops what the voter of a change lacks, which the new leader has not heard of.",
  },
  {
    id: "M19-compacts-like-a-member",
    ...simulated,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/snapshots/log-compactor.ts`,
        find: "this.#compactionIndex(this.droppableIndex(snapshot.index))",
        replace: "this.#compactionIndex(snapshot.index)",
      },
    ],
    why: "The witness drops whatever its snapshot covers.",
  },
  {
    id: "M19-no-tail",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/snapshots/log-compactor.ts`,
        find: "this.#compactionIndex(this.droppableIndex(snapshot.index))",
        replace: "this.droppableIndex(this.#compactionIndex(snapshot.index))",
      },
    ],
    why: "The witness cannot give a member the last batch again, which that doubts after a crash.",
  },
  {
    id: "M19-full-disk-drops-more",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/snapshots/log-compactor.ts`,
        find: "this.droppableIndex(this.#components.store.newest?.snapshot.index ?? none)",
        replace: "this.#components.store.newest?.snapshot.index ?? none",
      },
      {
        file: `${runtime}/snapshots/snapshotter.ts`,
        find: "log.frees(compactor.droppableIndex(keepsNeeded ? compactor.unneededIndex(end) : end))",
        replace: "log.frees(keepsNeeded ? compactor.unneededIndex(end) : end)",
      },
    ],
    why: "A witness with a full disk makes room as a member does.",
  },
  {
    id: "M19-bad-sector-drops-more",
    level: "unit",
    tests: ["packages/runtime/test/bad-sector.test.ts"],
    property: "DUR",
    patches: [
      {
        file: `${runtime}/snapshots/snapshotter.ts`,
        find: "if (this.compactor.droppableIndex(index) < index) return;",
        replace: "",
      },
    ],
    why: "A witness that leads drops entries which it cannot read, although a member with state lacks them.",
  },
  {
    id: "M19-restart-reads-less",
    ...simulated,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/loop/open-replica.ts`,
        find: "isWitness === true ? Infinity : keptWithinMemory",
        replace: "keptWithinMemory",
      },
    ],
    why: "A witness that restarts forgets the entries that its snapshot covers.",
  },
  {
    id: "M19-restart-drops-untold",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/witness.ts`,
        find: "return this.#droppableIndex;",
        replace: "return this.#isAdmitted ? this.#droppableIndex : Infinity;",
      },
    ],
    why: "A witness that restarts drops its log before a leader has called it.",
  },
  {
    id: "M19-change-does-not-wait",
    ...simulated,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/members/operation.ts`,
        find: " && this.#keepsEntries(step)",
        replace: "",
      },
    ],
    why: "A new witness votes beside a voter that lags, and neither has the latest writes.",
  },
  {
    id: "M19-skips-in-joint",
    ...group,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/snapshots/sender.ts`,
        find: "witnesses.keeper?.maySkip(peer, one.snapshot.index) === true",
        replace: "true",
      },
    ],
    why: "A new witness skips what only the leader and the old witness have.",
  },
  {
    id: "M19-new-voters-assumed",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/rules.ts`,
        find: "lacking.length - oldCount + Math.min(oldCount, oldCountMax)",
        replace: "Math.min(oldCount, oldCountMax)",
      },
    ],
    why: "A witness of both halves skips entries that a new voter lacks too.",
  },
  {
    id: "M20-never-told",
    ...simulated,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "droppableIndex: toldIndex",
        replace: "droppableIndex: none",
      },
    ],
    why: "The log of the witness grows although all voters are up.",
  },
  {
    id: "M20-offer-ignored",
    ...simulated,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "offer !== undefined && bytePosition + addedBytes <= offer.bytePositionMax",
        replace: "offer !== undefined",
      },
    ],
    why: "Commands fill the disk of the witness, and the dead voter can never be removed.",
  },
];
