import type { Mutant } from "./mutant.ts";

const members = "packages/runtime/src/members/members.ts";
const peerBook = "packages/runtime/src/network/peer-book.ts";
const shown = {
  level: "unit",
  tests: ["packages/runtime/test/bootstrap.test.ts"],
} as const;

/** Bugs in how a group begins, and in how it is told from others of the same name. */
export const bootstrapMutants: readonly Mutant[] = [
  {
    ...shown,
    id: "D10-founders-not-written-down",
    property: "LC",
    patches: [
      {
        file: "packages/runtime/src/members/bootstrap.ts",
        find: "this.#held = components.members.isFirst ? [] : undefined;",
        replace: "this.#held = undefined;",
      },
    ],
    why: "A founder that is cut off after the first election elects a leader with one that lost its disk.",
  },
  {
    ...shown,
    id: "D17-origins-not-compared",
    property: "DUR",
    patches: [
      { file: peerBook, find: "return !isSameOrigin(origin, own);", replace: "return false;" },
    ],
    why: "Two groups of one name meet, and the one with the longer log replaces the other's.",
  },
  {
    ...shown,
    id: "D17-commands-before-the-origin",
    property: "DUR",
    patches: [
      {
        file: members,
        find: "return this.#isNew() && this.#recordedIn !== this.#components.node.term;",
        replace: "return false;",
      },
    ],
    why: "Writes are acknowledged while nothing yet tells the group from one that begins anew.",
  },
  {
    ...shown,
    id: "D17-founders-ignore-an-elder",
    otherRows: ["D10"],
    property: "DUR",
    patches: [
      {
        file: members,
        find: "if (!this.#isNew() || this.#components.node.lastIndex !== none) return undefined;",
        replace: "if (this.#claims.size >= 0) return undefined;",
      },
    ],
    why: "Founders with empty disks begin a new group, though one of them has the data of the old one.",
  },
  {
    ...shown,
    id: "D17-sent-away-by-another-group",
    property: "AVAIL",
    patches: [
      {
        file: peerBook,
        find: "if (this.#beganElsewhere(origin) === true) return this.#apart(node);",
        replace: "",
      },
    ],
    why: "A node stops since a group that it was never in has removed its id, and its data is out of reach.",
  },
  {
    id: "D17-other-history-merged",
    property: "LM",
    level: "unit",
    tests: ["packages/core/src/validate-message.test.ts"],
    patches: [
      {
        file: "packages/core/src/validate-message.ts",
        find: 'if (message.kind === "append-entries") validateHistory(state, message);',
        replace: "",
      },
    ],
    why: "A node takes entries of another history for the continuation of its own.",
  },
];
