import type { Mutant } from "../mutant.ts";
import { runtime, simulated } from "./catchers.ts";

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
