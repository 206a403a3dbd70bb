import type { Mutant } from "../mutant.ts";
import { guarded, simulated } from "./catchers.ts";

const applier = "packages/store/src/machine/applier.ts";
const execution = "packages/store/src/state/execution.ts";
const expiry = "packages/store/src/leases/expiry.ts";
const group = "packages/store/src/group/group.ts";
const leadership = "packages/store/src/leases/leadership.ts";
const machine = "packages/store/src/machine/machine.ts";
const calls = "packages/store/src/member/calls.ts";
const home = "packages/store/src/member/context.ts";
const renewals = "packages/store/src/leases/renewals.ts";
const rules = "packages/store/src/model/rules.ts";
const times = "packages/store/src/leases/times.ts";

/** Bugs in the renewal and the expiry of the store's leases. */
export const expiryMutants: readonly Mutant[] = [
  {
    id: "K20-renewal-known-to-the-leader-alone",
    property: "LIN",
    ...guarded,
    patches: [
      {
        file: renewals,
        find: 'if (kind === "renew") await group.poll',
        replace: "if (false) await group.poll",
      },
    ],
    why: "No follower hears of a renewal, so the next leader ends the lease early.",
  },
  {
    id: "K20-notes-not-awaited",
    property: "LIN",
    ...guarded,
    patches: [
      {
        file: renewals,
        find: 'await group.poll({ kind: "note", ids }, () => true);',
        replace: 'group.poll({ kind: "note", ids }, () => true).catch(expected);',
      },
    ],
    why: "A renewal is acknowledged before a majority has noted it.",
  },
  {
    id: "K20-renewed-by-a-deposed-leader",
    property: "LIN",
    ...guarded,
    patches: [{ file: renewals, find: "await group.catchUp();", replace: "" }],
    why: "A leader renews without making sure that it still leads.",
  },
  {
    id: "K20-renewed-across-terms",
    property: "LIN",
    ...guarded,
    patches: [{ file: renewals, find: "group.ledTerm !== ledTerm || ", replace: "" }],
    why: "A leader that is deposed during a renewal acknowledges it.",
  },
  {
    id: "K20-renewed-across-configurations",
    property: "LIN",
    ...guarded,
    patches: [{ file: renewals, find: " || group.node.confIndex !== confIndex", replace: "" }],
    why: "The notes of a majority count although the members have changed since.",
  },
  {
    id: "K20-doomed-lease-renewed",
    property: "LIN",
    ...simulated,
    patches: [{ file: renewals, find: "timing.doomedIn === ledTerm", replace: "false" }],
    why: "A lease is renewed while its expiry is on the way into the log.",
  },
  {
    id: "K20-one-majority-of-two",
    property: "LIN",
    ...guarded,
    patches: [{ file: group, find: "votersOutgoing.length > 0 ?", replace: "false ?" }],
    why: "In a joint configuration, the notes of the new voters are enough.",
  },
  {
    id: "K20-confirmed-before-the-notes",
    property: "LIN",
    ...guarded,
    patches: [
      { file: renewals, find: "await group.catchUp();", replace: "" },
      {
        file: renewals,
        find: 'if (kind === "renew") await',
        replace: 'await group.catchUp();\nif (kind === "renew") await',
      },
    ],
    why: "A leader makes sure that it leads before a majority has the notes, and not after.",
  },
  {
    id: "K20-notes-of-a-minority",
    property: "LIN",
    ...guarded,
    patches: [{ file: group, find: "if (!hasMajority()) throw", replace: "if (false) throw" }],
    why: "A renewal is acknowledged once all voters have answered or failed to.",
  },
  {
    id: "K20-note-not-taken",
    property: "LIN",
    ...guarded,
    patches: [{ file: renewals, find: 'kind !== "look"', replace: 'kind === "renew"' }],
    why: "A follower acknowledges a note without taking it.",
  },
  {
    id: "K20-late-expiry-overlooked",
    property: "LIN",
    ...guarded,
    patches: [
      {
        file: renewals,
        find: "await group.catchUp();",
        replace:
          "const known = new Map(ids.map((id) => [id, times.get(id)]));\nawait group.catchUp();",
      },
      { file: renewals, find: "timing = times.get(id)", replace: "timing = known.get(id)" },
    ],
    why: "A new leader renews a lease that its predecessor's last entry ends.",
  },
  {
    id: "K20-expiry-taken-back",
    property: "LIN",
    ...guarded,
    patches: [{ file: expiry, find: "one.doomedIn === term || ", replace: "" }],
    why: "A leader renews a lease again after an expiry whose outcome is unknown.",
  },
  {
    id: "K21-new-leader-asks-nobody",
    property: "LIN",
    ...guarded,
    patches: [{ file: expiry, find: "doubtful.length > 0", replace: "false" }],
    why: "A new leader ends leases by what it has heard itself.",
  },
  {
    id: "K21-oldest-answer-counts",
    property: "LIN",
    ...guarded,
    patches: [
      {
        file: expiry,
        find: "group.agreed((id) => answers.get(id)?.[place] ?? 0)",
        replace: "Math.max(...[...answers.values()].map((ages) => ages[place]))",
      },
    ],
    why: "A new leader believes the member that has heard the least.",
  },
  {
    id: "K21-unknown-lease-is-old",
    property: "LIN",
    ...guarded,
    patches: [{ file: times, find: "?.heardAt ?? now", replace: "?.heardAt ?? -1e9" }],
    why: "A member that has yet to apply a grant says that the lease was not renewed.",
  },
  {
    id: "K21-new-voters-know-it-all",
    property: "LIN",
    ...guarded,
    patches: [
      {
        file: expiry,
        find: "Math.max(this.#confSince, now - ageIn(answers, place))",
        replace: "now - ageIn(answers, place)",
      },
    ],
    why: "A majority is believed about the time before its configuration.",
  },
  {
    id: "K21-outdated-voters-asked",
    property: "LIN",
    ...guarded,
    patches: [{ file: leadership, find: "await this.#group.catchUp();", replace: "" }],
    why: "A new leader asks before it has applied the newest configuration.",
  },
  {
    id: "K21-restored-leases-are-old",
    property: "LIN",
    ...guarded,
    patches: [
      { file: machine, find: "onGranted(lease);", replace: "onGranted({ ...lease, at: -1e9 });" },
      { file: home, find: "times.add(lease, ", replace: "times.add(lease, lease.at ?? " },
    ],
    why: "A member takes the leases in a snapshot for long unrenewed.",
  },
  {
    id: "K22-expiry-of-an-earlier-term",
    property: "LIN",
    ...guarded,
    patches: [{ file: applier, find: " && step.term === term", replace: "" }],
    why: "An expiry that a deposed leader has forwarded ends the lease.",
  },
  {
    id: "K22-expiry-of-an-earlier-grant",
    property: "LIN",
    ...guarded,
    patches: [
      { file: applier, find: "lease?.serial === step.serial", replace: "lease !== undefined" },
    ],
    why: "A late expiry ends a new lease with the same id.",
  },
  {
    id: "K22-decision-of-an-earlier-term",
    property: "LIN",
    ...guarded,
    patches: [
      { file: expiry, find: "one.doomedIn === term || ", replace: "one.doomedIn !== none || " },
    ],
    why: "A leader that is elected again ends a lease that another has renewed since.",
  },
  {
    id: "K23-election-extends-leases",
    property: "LIVE",
    ...simulated,
    patches: [
      {
        file: expiry,
        find: "Math.max(this.#confSince, now - ageIn(answers, place))",
        replace: "now",
      },
    ],
    why: "A new leader gives every lease its full time again.",
  },
  {
    id: "K23-restored-leases-have-no-time",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: machine,
        find: "for (const lease of some) this.#observer.onGranted(lease);",
        replace: "",
      },
    ],
    why: "Nobody keeps the time of the leases in a snapshot.",
  },
  {
    id: "K23-missing-lease-renewed",
    property: "LIN",
    ...simulated,
    patches: [{ file: calls, find: "scope)) ?? 0", replace: "deadline)) ?? 1" }],
    why: "The renewal of a lease that is over succeeds.",
  },
  {
    id: "K23-missing-lease-shown",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: calls,
        find: "leftMs === undefined) return undefined",
        replace: "leftMs === undefined) return { ttlMs: 0, leftMs: 0, keys: [] }",
      },
    ],
    why: "A lease that is over is shown as one without time left.",
  },
  {
    id: "K24-put-keeps-the-lease",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: execution,
        find: "old !== undefined && keepLease ?",
        replace: "old !== undefined && lease === noLease ?",
      },
    ],
    why: "A put without a lease leaves the key attached.",
  },
  {
    id: "K24-keys-expire-one-by-one",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "lease.key, this.#slicer)) {",
        replace:
          "lease.key, this.#slicer)) {\n" +
          "if (state.history.end > this.#committedEnd) state.revision += 1;",
      },
    ],
    why: "Each key of a lease is deleted at a revision of its own.",
  },
  {
    id: "K24-keys-expire-out-of-order",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "yield* keysOfLease(state, lease.key, this.#slicer)",
        replace: "(yield* keysOfLease(state, lease.key, this.#slicer)).reverse()",
      },
    ],
    why: "The keys of a lease are not deleted in order.",
  },
  {
    id: "K24-any-time-to-live",
    property: "CRASH",
    ...guarded,
    patches: [{ file: rules, find: "ttlMs, 1, ttlMsMax", replace: "ttlMs, 1" }],
    why: "A lease may be longer than a snapshot can say.",
  },
  {
    id: "K24-id-granted-twice",
    property: "LIN",
    ...simulated,
    patches: [{ file: applier, find: "state.leases.get(step.id) !== undefined", replace: "false" }],
    why: "A grant takes over an id that is in use.",
  },
  {
    id: "K24-id-as-a-number",
    property: "LIN",
    ...simulated,
    patches: [
      {
        file: applier,
        find: "key: step.id,",
        replace: 'key: parseInt(step.id, 16).toString(16).padStart(16, "0"),',
      },
    ],
    why: "The id of a lease keeps only 53 bits.",
  },
];
