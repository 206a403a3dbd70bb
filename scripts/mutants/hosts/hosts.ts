import type { Mutant, Patch } from "../mutant.ts";

const scenarios = {
  level: "unit",
  tests: ["packages/sim/src/whole/hosts/scenarios.test.ts"],
} as const;

const overlaps = {
  level: "unit",
  tests: ["packages/sim/src/whole/hosts/overlaps.long.test.ts"],
} as const;

const restores = {
  level: "unit",
  tests: ["packages/sim/src/whole/hosts/restores.long.test.ts"],
} as const;

const backups = { level: "unit", tests: ["packages/host/test/backups.test.ts"] } as const;
const opening = { level: "unit", tests: ["packages/host/test/opening.test.ts"] } as const;
const changes = { level: "unit", tests: ["packages/host/src/catalog/changes.test.ts"] } as const;

function patch(name: string, find: string, replace: string): Patch {
  return { file: `packages/host/src/${name}.ts`, find, replace };
}

/** Lets a copy take frames that were not sent to its end of a connection. */
const anyEnd = patch(
  "links/copy-network",
  "end?.number !== to || end.admitted?.end !== from",
  "end?.admitted === undefined",
);

/** Bugs of hosts with many groups. */
export const hostMutants: readonly Mutant[] = [
  {
    id: "H1-frame-for-the-first-group",
    property: "SMS",
    ...scenarios,
    patches: [
      anyEnd,
      patch(
        "links/switchboard",
        "else this.#copies.get(route.group)?.onFrame(session, route, frame);",
        'else this.#copies.get(frame.type === "forward" ? 1 : route.group)?.onFrame(session, route, frame);',
      ),
    ],
    why: "A command that a follower passes on to its leader is appended to the log of another group.",
  },
  {
    id: "H4-frame-of-an-earlier-run",
    property: "LIN",
    level: "unit",
    tests: ["packages/host/test/links.test.ts"],
    patches: [anyEnd],
    why: "A copy that has restarted takes the answer to a call of its last run for that to a new one.",
  },
  {
    id: "H5-founded-again",
    property: "DUR",
    ...scenarios,
    patches: [
      patch(
        "copies/hosted-group",
        "await directories.find(this.id, node);",
        "(await directories.find(this.id, node)) ?? (await directories.open(this.id, node));",
      ),
      patch(
        "copies/hosted-group",
        "{ ...setup, leadsFirst,",
        "{ ...setup, ...(record.founders.includes(node) && { voters: record.founders, join: false }), " +
          "leadsFirst,",
      ),
    ],
    why: "A founder whose directory is gone starts empty under its old id, without its vote and its entries.",
  },
  {
    id: "H6-routed-again",
    property: "LIN",
    ...scenarios,
    patches: [patch("routing/search", "return !this.#call.hasEffect;", "return true;")],
    why: "A command whose answer was lost goes to the next host, and is applied twice.",
  },
  {
    id: "H6-bundle-taken-twice",
    property: "LIN",
    ...scenarios,
    patches: [patch("links/session", " || this.#arrived[slot] === number", "")],
    why: "A request that the network repeats is handled twice.",
  },
  {
    id: "H7-removed-at-once",
    property: "DUR",
    ...overlaps,
    patches: [patch("open/removals", "hasLostMajority(group, running) ? [] : [running]", "[]")],
    why: "A removal waits for no copy to delete its log, so a majority that is cut off goes on committing.",
  },
  {
    id: "H7-one-copy-is-enough",
    property: "DUR",
    ...overlaps,
    patches: [patch("catalog/retirement", ">= quorum(voters.length)", ">= 1")],
    why: "A name is freed when the first copy has stopped, while the other two go on committing.",
  },
  {
    id: "H7-stopped-with-its-log",
    property: "DUR",
    ...overlaps,
    patches: [
      patch("copies/hosted-group", "!isRetiredHere() && !isGone(", "!isGone("),
      patch("copies/hosted-group", " || directories.nodesOf(this.id).includes(own.node)", ""),
    ],
    why: "A copy counts as stopped with its log, and runs again if its host restarts with an old catalog.",
  },
  {
    id: "H7-lease-outlasts-removal",
    property: "LIN",
    ...overlaps,
    patches: [patch("copies/copies", "if (!leaseReads) return 0;", "return 0;")],
    why: "A leader that is cut off answers lease reads from the old state after its group was removed.",
  },
  {
    id: "H8-successor-at-once",
    property: "SMS",
    ...overlaps,
    patches: [patch("copies/endings", "return ending !== undefined;", "return false;")],
    why: "A new group gets its state machine while the removed one still writes into their durable state.",
  },
  {
    id: "H8-end-not-awaited",
    property: "SMS",
    ...overlaps,
    patches: [patch("copies/hosted-group", "await open.close();", "void open.close();")],
    why: "A host takes a copy for ended while its state machine is still in a call, and begins the next one.",
  },
  {
    id: "H9-founder-starts-empty",
    property: "SMS",
    ...restores,
    patches: [
      patch("copies/hosted-group", "if (this.#isRestoring && beginning === undefined) return;", ""),
    ],
    why: "A founder of a restored group writes an empty log before the state arrives.",
  },
  {
    id: "H9-finished-by-a-majority",
    property: "SMS",
    ...changes,
    patches: [
      patch("catalog/changes", ' && group.copies.every((copy) => copy.state === "ready")', ""),
    ],
    why: "A restore finishes while a founder is new, and that founder then writes an empty log.",
  },
  {
    id: "H9-founders-replaced",
    property: "SMS",
    ...changes,
    patches: [patch("catalog/changes", "if (isFixed && (", "if (false && (")],
    why: "A late change of placement gives a group that is being restored a copy that is not sent the state.",
  },
  {
    id: "H9-state-of-no-entry",
    property: "DUR",
    ...backups,
    patches: [patch("backups/backups", "isSafe(n) && n >= 1", "isSafe(n)")],
    why: "A state at index 0 is taken, so the log of the restored group begins without it.",
  },
  {
    id: "H9-state-not-verified",
    property: "DUR",
    ...backups,
    patches: [
      patch(
        "backups/found",
        "if (byteCount === contentBytes && found === checksum) return;",
        "return;",
      ),
    ],
    why: "The founders store a state that was cut short.",
  },
  {
    id: "H9-abandoned-when-finished",
    property: "DUR",
    ...changes,
    patches: [
      patch(
        "catalog/changes",
        "state.restores.has(change.group) ? remove(state, change.group) : []",
        "remove(state, change.group)",
      ),
    ],
    why: "A late change abandons a restore that has finished, and takes the group's new writes with it.",
  },
  {
    id: "H9-opened-before-finish",
    property: "DUR",
    ...restores,
    patches: [
      patch("open/host", "if (catalog.state.restores.has(named.first)) {", "if (false) {"),
      patch(
        "catalog/call",
        "named !== undefined && catalog.state.restores.has(named.first)",
        "false",
      ),
    ],
    why: "A program gets a group whose restore may still be abandoned, together with the program's writes.",
  },
  {
    id: "H9-number-used-again",
    property: "LIN",
    ...backups,
    patches: [
      patch(
        "catalog/changes",
        "state.restores.delete(first);\n  for (",
        "state.restores.delete(first);\n  state.nextId = first;\n  for (",
      ),
    ],
    why: "A restored group gets the number of the removed one, whose callers and copies take it for theirs.",
  },
  {
    id: "H9-removed-means-not-applied",
    property: "LIN",
    ...backups,
    patches: [
      patch(
        "backups/restores",
        "mayBeFinished = !restores.has(named.first);",
        "mayBeFinished = false;",
      ),
    ],
    why: "A restore claims to have had no effect, although its group was used and then removed.",
  },
  {
    id: "H10-created-all-the-same",
    property: "LIN",
    ...opening,
    patches: [patch("open/host", "const named = create", "const named = true")],
    why: "A late request creates a removed group again, empty, although it says `create: false`.",
  },
  {
    id: "H10-denied-without-majority",
    property: "LIN",
    ...opening,
    patches: [patch("catalog/call", "else if (isCurrent) throw", "else if (true) throw")],
    why: "A host that is cut off denies a group that the others have created.",
  },
  {
    id: "H10-denied-by-an-old-catalog",
    property: "LIN",
    ...restores,
    patches: [
      patch(
        "catalog/call",
        "let isCurrent = await catalog.catchUp(call.left)",
        "let isCurrent = true",
      ),
    ],
    why: "A host denies a group that was just created, since it has not yet applied that change.",
  },
];
