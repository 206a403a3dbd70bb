import type { Mutant, Patch } from "../mutant.ts";

const scenarios = {
  level: "unit",
  tests: ["packages/sim/test/services/hosts/scenarios.test.ts"],
} as const;

const overlaps = {
  level: "unit",
  tests: ["packages/sim/test/services/hosts/overlaps.long.test.ts"],
} as const;

const restores = {
  level: "unit",
  tests: ["packages/sim/test/services/hosts/restores.long.test.ts"],
} as const;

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
