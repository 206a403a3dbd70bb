import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const simulated = scenarios("arbiter");

/** Bugs in the rules by which the backup target decides who may carry on. */
export const arbiterMutants: readonly Mutant[] = [
  {
    id: "F36-permit-never-ends",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/permit", " && time < permit.until", "")],
    why: "A majority without its target acknowledges beside the voter that has taken over.",
  },
  {
    id: "F36-only-named-confirm",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/permit", "...needed.map(endOf))", "...facts.record.named.map(endOf))")],
    why: "A leader without a lease serves although a voter that may take over does not confirm it.",
  },
  {
    id: "F36-unnamed-voter-not-needed",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/lease", "record.needed.filter(mayTakeOver)", "[]")],
    why: "A voter is no longer needed although the newest claim still names it.",
  },
  {
    id: "F38-log-beats-backup",
    property: "DUR",
    ...simulated,
    patches: [patch("rules/loss", "aheadOf(backup, log.member) > 0", "false")],
    why: "A straggler continues from its log although the target has later writes.",
  },
  {
    id: "F39-one-instance-replaces-group",
    property: "DUR",
    ...simulated,
    patches: [patch("rules/claim", "all.length < count", "false")],
    why: "The first instance to return replaces a group whose other directories are intact.",
  },
  {
    id: "F40-stop-ignored",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/claim", "policy.waits || claim.lease?.waits === true", "false")],
    why: "A group that only a person may replace is replaced while it is cut off.",
  },
  {
    id: "F40-successor-overlooked",
    property: "LIN",
    ...simulated,
    patches: [patch("backup/rights", "taken: takenBefore(claim)", "taken: []")],
    why: "A group goes on acknowledging after it has read the claim of its successor.",
  },
  {
    id: "F40-state-not-put-aside",
    property: "DUR",
    ...simulated,
    patches: [patch("backups", "!(await writer.has({ origin, index }))", "false")],
    why: "The writes of a group that gives way end with its directories.",
  },
  {
    id: "F41-lapses-while-read-only",
    property: "LIN",
    ...simulated,
    patches: [patch("backup/watcher", "claims.probe(number)", "Promise.resolve()")],
    why: "A claim lapses although its group had no way to renew it.",
  },
  {
    id: "F43-past-not-restored",
    property: "LIN",
    ...simulated,
    patches: [patch("lease/holder", "restores ? round : undefined", "undefined")],
    why: "Directories from the past give out their fences and slots again.",
  },
  {
    id: "F43-later-backups-pruned",
    property: "DUR",
    ...simulated,
    patches: [patch("backup/rights", "...keptIn(backups, numbers),", "")],
    why: "The backups with the writes that were given up are removed.",
  },
  {
    id: "F44-waived-right-used",
    property: "LIN",
    ...simulated,
    patches: [patch("lease/right", "this.#waivedRound = Math.max(this.#waivedRound, waives);", "")],
    why: "A voter takes the claim although its group no longer waits for its confirmation.",
  },
  {
    id: "F44-named-voter-overlooked",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/claim", "if (named !== undefined) {", "if (false) {")],
    why: "New instances replace a group although one of its voters shows that it may be serving.",
  },
  {
    id: "F45-serves-after-release",
    property: "LIN",
    ...simulated,
    patches: [patch("rules/permit", "closing !== undefined && !facts.mayDrain", "false")],
    why: "A group restarts from its directories, and serves beside the one that has restored it.",
  },
  {
    id: "F45-first-voter-releases",
    property: "LIN",
    ...simulated,
    patches: [patch("lease/member", "closing.voters.every(", "closing.voters.some(")],
    why: "The claim is released while the other voters still acknowledge.",
  },
];
