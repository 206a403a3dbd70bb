import type { Mutant } from "./mutant.ts";

const held = "packages/core/src/held-messages.ts";
const tracker = "packages/core/src/ready-tracker.ts";
const simulated = { level: "core", explored: false } as const;

/** Bugs of a node that holds its votes and acknowledgements until they are durable. */
export const heldMutants: readonly Mutant[] = [
  {
    id: "E1-held-only-for-entries",
    property: "ES",
    level: "core",
    explored: 10,
    patches: [
      {
        file: tracker,
        find: "if (writes) this.#held",
        replace: "if (entries.length > 0 || snapshot) this.#held",
      },
    ],
    why: "A vote does not wait for the write of the hard state that records it.",
  },
  {
    id: "R12-held-only-for-accepted-writes",
    property: "DUR",
    level: "core",
    explored: 11,
    patches: [{ file: tracker, find: " || hasUnhandedWrite(this.#state)", replace: "" }],
    why: "An acknowledgement leaves in the very Ready that writes its entries.",
  },
  {
    id: "R12-held-until-any-write",
    property: "DUR",
    level: "core",
    explored: 11,
    patches: [{ file: held, find: "if (held.number > number) break;", replace: "" }],
    why: "The first write that is durable also releases the messages of later writes.",
  },
  {
    id: "R12-held-write-forgotten",
    property: "DUR",
    level: "core",
    explored: 11,
    patches: [{ file: held, find: "if (number >= this.#writeNumber) ", replace: "" }],
    why: "After one of several writes, a repeated append is acknowledged as if all were durable.",
  },
  {
    id: "R12-held-with-an-older-ready",
    property: "DUR",
    ...simulated,
    patches: [{ file: tracker, find: ", 0, offer.afterPersistCount)", replace: ")" }],
    why: "Entries that arrive between ready and advance are acknowledged, though that Ready lacks them.",
  },
];
