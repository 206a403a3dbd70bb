import type { Mutant } from "../mutant.ts";
import { patch, scenarios } from "./parts.ts";

const catchers = scenarios("leaving");

/** Bugs that show when instances stop, and when they return. */
export const leavingMutants: readonly Mutant[] = [
  {
    id: "F9-ready-too-soon",
    property: "LIN",
    ...catchers,
    patches: [
      patch(
        "reporter",
        "this.mayGo ||= mayGo;",
        "this.mayGo ||= mayGo; this.isCaughtUp = this.mayBeReady = true;",
      ),
    ],
    why: "An instance is ready before it has the data.",
  },
  {
    id: "F9-last-voter-goes",
    property: "DUR",
    ...catchers,
    patches: [
      patch(
        "rules/voters",
        "if (leaver.lasts || !plan.voters.includes(leaver.id)) return true;",
        "return true;",
      ),
    ],
    why: "The voters go while the only instance that stays is catching up.",
  },
  {
    id: "F10-leavers-one-by-one",
    property: "AVAIL",
    ...catchers,
    patches: [
      patch("rules/voters", "return [...forGood, ...", "return [...forGood.slice(0, 1), ..."),
    ],
    why: "Each leaver needs a change of its own.",
  },
  {
    id: "F10-leaver-has-no-heir",
    property: "AVAIL",
    ...catchers,
    patches: [patch("rules/voters", "(spare) => isUrgent || ", "(spare) => ")],
    why: "A learner that has just caught up does not replace a leaver.",
  },
  {
    id: "F12-removed-never-asks",
    property: "LIVE",
    ...catchers,
    patches: [patch("rules/member", "if (same !== undefined && !isReplaced) return same;", "")],
    why: "An instance that was removed waits for a leader with its old log.",
  },
  {
    id: "F13-lasting-folder-demoted",
    property: "AVAIL",
    ...catchers,
    patches: [
      patch(
        "rules/voters",
        "returning.slice(0, Math.max(0, spareCount - forGood.length))",
        "returning",
      ),
    ],
    why: "When all stop in turn, only the last one can start the group again.",
  },
  {
    id: "F12-ready-while-being-removed",
    property: "AVAIL",
    ...catchers,
    patches: [patch("autopilot", "this.#removing.includes(id) || ", "")],
    why: "An instance that restarts at once becomes ready, loses its id, and cannot serve for seconds.",
  },
  {
    id: "F10-request-for-a-vote-lost",
    property: "AVAIL",
    ...catchers,
    patches: [
      {
        file: "packages/runtime/src/network/frame-sender.ts",
        find: '  "request-vote",\n',
        replace: "",
      },
    ],
    why: "New voters that have yet to connect to one another miss the handover, and wait for an election.",
  },
  {
    id: "F12-reads-answered-locally",
    property: "LIN",
    ...catchers,
    patches: [
      patch("facade", "replica.read(query, left)", 'replica.read(query, { consistency: "local" })'),
    ],
    why: "An instance that is cut off, and perhaps removed, answers linearizable reads from its old state.",
  },
  {
    id: "F14-addresses-only-from-log",
    property: "LIVE",
    ...catchers,
    patches: [patch("routine", "network.seenAt(fellow.id, address);", ";")],
    why: "Members that have all moved seek one another where they were.",
  },
  {
    id: "F14-old-answer-overrides-connection",
    property: "LIVE",
    level: "unit",
    tests: ["packages/forming/test/stale-answers.test.ts"],
    patches: [patch("routine", "if (connected.includes(fellow.id)) continue;", "")],
    why: "A member keeps a former address of a peer, and sends joiners there once that peer leads.",
  },
  {
    id: "F14-move-not-recorded",
    property: "LIVE",
    ...catchers,
    patches: [patch("network", "this.#reportingMoves(receiver)", "receiver")],
    why: "The log keeps the old address of a member, and no instance can join from there.",
  },
];
