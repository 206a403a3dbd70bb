import type { Mutant } from "./mutant.ts";

const room = "packages/runtime/src/admission";
const queues = "packages/runtime/src/queues";
const inGroups = "packages/runtime/test/overload.test.ts";
const inModel = "packages/runtime/test/admission-window.test.ts";

/** The name, the file, what is replaced by what, the test that notices, and what goes wrong. */
const rows: readonly (readonly [string, string, string, string, string, string])[] = [
  [
    "distance-is-a-queue",
    `${queues}/command-window.ts`,
    " + fixedFactor * fixedMs",
    "",
    inModel,
    "A distant group refuses a load that it could carry.",
  ],
  [
    "limit-never-probed",
    `${queues}/command-window.ts`,
    "this.#isProbing = now >= this.#probeAt;",
    "",
    inModel,
    "A rate that was seen under the limit is taken for the capacity.",
  ],
  [
    "earlier-work-counts",
    `${queues}/command-window.ts`,
    "newest.headStartMs <= fixedSpread * ms",
    "true",
    `${queues}/command-window.test.ts`,
    "Answers that come together let in several times what the disks can write.",
  ],
  [
    "bytes-not-limited",
    `${queues}/command-window.ts`,
    "this.#weight < smallWeight",
    "true",
    inModel,
    "A narrow link carries only commands that have timed out.",
  ],
  [
    "late-commands-enter",
    `${queues}/command-queue.ts`,
    "<= this.neededMs(command)",
    "<= 0",
    inGroups,
    "Commands enter the log without the time to be applied.",
  ],
  [
    "the-past-refuses",
    `${queues}/command-queue.ts`,
    "servingMs >= 0 ? this.#window.leastDelayMs(weight) : 0",
    "this.#window.leastDelayMs(weight)",
    inGroups,
    "An idle group refuses a burst because earlier commands were slow.",
  ],
  [
    "expiry-shows-nothing",
    `${room}/admission.ts`,
    "this.#queue.load.onExpired(timeoutMs);",
    "this.#queue.load.onExpired(0 * timeoutMs);",
    inGroups,
    "After an outage, every command is forwarded too late.",
  ],
  [
    "overdue-log-grows",
    `${room}/admission.ts`,
    "if (this.#isStalled) return false;",
    "",
    inGroups,
    "Commands pile up behind one that hangs.",
  ],
  [
    "renewals-wait",
    `${room}/admission.ts`,
    "if (!candidate.overtakes)",
    "if (true)",
    inGroups,
    "An overload makes leases expire.",
  ],
  [
    "lost-commands-block",
    `${room}/admission.ts`,
    "candidate.bytes < smallBytesMax",
    "false",
    "packages/runtime/src/calls/proposals.test.ts",
    "A follower waits for answers that will never come.",
  ],
  [
    "origins-take-no-turns",
    `${queues}/lanes.ts`,
    "lane.served += weight;",
    "",
    inGroups,
    "One member's commands shut out those of the others.",
  ],
  [
    "returned-commands-passed",
    "packages/runtime/src/calls/waiting.ts",
    ".sort((a, b) => a.sequence - b.sequence)",
    ".reverse()",
    inGroups,
    "Commands change their order in a handover.",
  ],
  [
    "waiting-commands-repeated",
    "packages/runtime/src/sessions/submission.ts",
    "status?.strain?.isCongested === true",
    "false",
    inGroups,
    "Sessions double the load of an overloaded group.",
  ],
  [
    "small-entries-not-counted",
    `${room}/follower-backlog.ts`,
    " || count > countMax",
    "",
    `${room}/follower-backlog.test.ts`,
    "A slow follower runs out of heap.",
  ],
];

/** Bugs in the rule that admits commands. */
export const overloadMutants: readonly Mutant[] = rows.map(
  ([name, file, find, replace, test, why]) => ({
    id: `E27-${name}`,
    property: "AVAIL",
    level: "unit",
    tests: [test],
    patches: [{ file, find, replace }],
    why,
  }),
);
