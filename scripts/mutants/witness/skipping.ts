import type { Mutant } from "../mutant.ts";
import { keeper, runtime, small } from "./catchers.ts";

/** Bugs in what a witness with a narrow link or a small disk skips, and in what its leader appends. */
export const witnessSkippingMutants: readonly Mutant[] = [
  {
    id: "M19-two-members-may-lack",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/rules.ts`,
        find: "quorum(voters.length) - witnessCount - 1",
        replace: "quorum(voters.length) - witnessCount",
      },
    ],
    why: "The witness drops what some majority has on no voter with state.",
  },
  {
    id: "M20-lagging-witness-never-skips",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/feed.ts`,
        find: "reach < dueIndex || isFar",
        replace: "isFar",
      },
    ],
    why: "A witness on a narrow link stays behind for as long as the backlog takes.",
  },
  {
    id: "M20-needed-witness-skips-late",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/feed.ts`,
        find: "(isNewPeriod || isSoonNeeded)",
        replace: "isNewPeriod",
      },
    ],
    why: "After the failure of a member, writes wait for the next period.",
  },
  {
    id: "M20-snapshot-behind-entries",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/feed.ts`,
        find: "options.network.dropAppends(this.id);",
        replace: "",
      },
    ],
    why: "The snapshot waits behind the entries that it replaces.",
  },
  {
    id: "M20-sent-beyond-offer",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/feed.ts`,
        find: "if (!this.#isOverOffer()) return false;",
        replace: "if (this.id > none) return false;",
      },
    ],
    why: "Two sound members fill the disk of their witness.",
  },
  {
    id: "M20-limit-only-when-needed",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "(feed.lacksRoom && !feed.isNeeded)",
        replace: "!feed.isNeeded",
      },
    ],
    why: "While a frozen member seems to keep up, the leader appends more than the witness can take.",
  },
  {
    id: "M20-full-witness-limits-members",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "feed.lacksRoom = isShort;",
        replace: "",
      },
    ],
    why: "A witness without room lets two sound members take only one command at a time.",
  },
  {
    id: "M20-limit-lifted-at-once",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: 'if (!this.#hasRoomAhead(0, 0)) return "wait";',
        replace: "",
      },
    ],
    why: "What exceeds the room of the witness is appended while a member is frozen.",
  },
  {
    id: "M20-first-offer-not-awaited",
    ...keeper,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "this.#periodIndex === none && this.#view.isHeard(feed.id)",
        replace: "false",
      },
    ],
    why: "A new leader appends more than the witness can take before it has asked.",
  },
  {
    id: "M20-lagging-witness-counted",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/explain/peers.ts`,
        find: "if (isWitnessBehind(status, voter)) return false;",
        replace: "",
      },
    ],
    why: "The status says that a voter may be lost, although the witness is behind.",
  },
  {
    id: "M19-skips-despite-hidden-change",
    ...keeper,
    property: "DUR",
    patches: [
      {
        file: `${runtime}/witness/group-view.ts`,
        find: "this.mayMissChange() ? awaited",
        replace: "false ? awaited",
      },
    ],
    why: "A new leader lets the witness skip what the new voter of its predecessor's change lacks.",
  },
  {
    id: "M20-large-command-lifts-limit",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "feed.lacksRoom = isShort;",
        replace: "feed.lacksRoom = true;",
      },
    ],
    why: "Small commands follow a large one, and fill the disk of the witness.",
  },
  {
    id: "M20-stuck-member-unnoticed",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "(isNeeded || isStuck)",
        replace: "isNeeded",
      },
    ],
    why: "Entries are kept from the witness for ever, since a member that cannot write seems to keep up.",
  },
  {
    id: "M20-needed-witness-gets-more",
    ...small,
    property: "LIVE",
    patches: [
      {
        file: `${runtime}/witness/keeper.ts`,
        find: "!feed.isUrgent && !isShort",
        replace: "!isShort",
      },
    ],
    why: "A witness that cannot skip is sent more than it has offered to take.",
  },
];
