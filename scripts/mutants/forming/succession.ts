import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const inMemory = { level: "unit", tests: ["packages/forming/test/succession.test.ts"] } as const;
const withTwoTargets = {
  level: "unit",
  tests: ["packages/forming/test/different-targets.test.ts"],
} as const;

/** Bugs in how a group tells a successor from a stranger, and its target from another. */
export const successionMutants: readonly Mutant[] = [
  {
    id: "F46-copied-claim-counts",
    property: "DUR",
    ...inMemory,
    patches: [patch("rules/claim-history", " && !isLater(standing?.confirmed, claim)", "")],
    why: "A trial in a copy of the target replaces the group that moves there.",
  },
  {
    id: "F46-target-of-stranger-taken",
    property: "DUR",
    ...inMemory,
    patches: [patch("lease/succession", 'return "never";', 'return "now";')],
    why: "A group replaces a stranger whose target it was given by mistake.",
  },
  {
    id: "F46-strangers-merge",
    property: "DUR",
    ...inMemory,
    patches: [patch("rules/claim-history", "hasHadClaims(one) &&", "false &&")],
    why: "A group gives way to one that was seeded from its backup.",
  },
  {
    id: "F46-yields-to-paused-group",
    property: "DUR",
    ...inMemory,
    patches: [patch("rules/claim-history", "isServing && ", "")],
    why: "A continued group gives up its writes for a group that cannot serve.",
  },
  {
    id: "F46-no-bid",
    property: "AVAIL",
    ...inMemory,
    patches: [patch("rules/claim-history", "[...parents, { origin, ...confirmed }]", "parents")],
    why: "A group that was continued by an order never gets its target back.",
  },
  {
    id: "F47-sharing-trusted",
    property: "LIN",
    ...inMemory,
    patches: [patch("lease/sharing", "answer.hasFound === false", "false")],
    why: "Voters are named in a directory that only their leader has.",
  },
  {
    id: "F47-lease-from-a-copy",
    property: "LIN",
    ...inMemory,
    patches: [patch("lease/holder", "!isHome || ", "")],
    why: "A majority serves from a copy of the target, while a voter takes over the original.",
  },
  {
    id: "F47-promise-on-a-copy",
    property: "LIN",
    ...inMemory,
    patches: [patch("lease/member", "if (!this.#hasKeptTarget) return false;", "")],
    why: "A voter takes over a copy of the target, while its group renews the original.",
  },
  {
    id: "F47-emptied-target-stays-empty",
    property: "DUR",
    ...inMemory,
    patches: [patch("backup/saver", "else if (isMissing)", "else if (false)")],
    why: "An emptied target has no backup until the next interval.",
  },
  {
    id: "F36-suspension-unnoticed",
    property: "LIN",
    ...inMemory,
    patches: [patch("lease/clock", "now + this.#skippedMs", "now")],
    why: "Machines that wake acknowledge under a lease that has run out.",
  },
  {
    id: "F47-watch-of-another-target",
    property: "LIN",
    ...withTwoTargets,
    patches: [
      patch("backup/watcher", "if (round !== undefined && round !== watched.round) return;", ""),
    ],
    why: "A claim lapses at once, because one of its number has lapsed in the former target.",
  },
  {
    id: "F48-former-target-is-newer",
    property: "AVAIL",
    ...scenarios("mistakes"),
    patches: [patch("lease/holder", " && !isForgotten", "")],
    why: "A return to the former target is taken for a restore of the disks.",
  },
  {
    id: "F49-founder-trusts-proposer",
    property: "DUR",
    ...withTwoTargets,
    patches: [
      patch(
        "founding",
        "await backups?.watcher.poll();\n" +
          '  if (!parts.isRunning()) return "it is shutting down";',
        "",
      ),
    ],
    why: "An instance without its mount founds an empty group with those that have the backup.",
  },
  {
    id: "F49-any-backup-restored",
    property: "DUR",
    ...withTwoTargets,
    patches: [patch("rules/loss", "otherBackupIn(own, view);", "undefined as Wait | undefined;")],
    why: "An outdated backup is restored beside the current one.",
  },
];
