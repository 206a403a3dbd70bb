import type { Mutant, TestedMutant } from "../mutant.ts";

/** For a bug that the simulator must find where members have threads of their own. */
const threaded: Pick<TestedMutant, "level" | "tests"> = {
  level: "unit",
  tests: ["packages/sim/test/platform/threads.test.ts"],
};

const jobs = "packages/coordinate/src/jobs";
const leasePool = "packages/coordinate/src/front/lease-pool.ts";
const remote = "packages/coordinate/src/remote";

/** Bugs that show only when a process exits, or one of its two threads stops. */
export const threadMutants: readonly Mutant[] = [
  {
    id: "K45-exit-without-leaving",
    property: "LIVE",
    ...threaded,
    patches: [
      {
        file: `${remote}/server.ts`,
        find: "await instance?.finish();",
        replace: "if (instance !== undefined) return;",
      },
    ],
    why: "An instance that exits keeps its vote, so the second exit of three stops the group.",
  },
  {
    id: "K46-leases-revoked-early",
    property: "LIN",
    ...threaded,
    patches: [{ file: leasePool, find: 'onExit?.("leases"', replace: 'onExit?.("work"' }],
    why: "A lock passes on while the application's listeners for the exit may still rely on it.",
  },
  {
    id: "K46-begun-slot-retracted",
    otherRows: ["K31"],
    property: "LIN",
    ...threaded,
    patches: [{ file: `${jobs}/runs.ts`, find: "!ids.includes(id)", replace: "true" }],
    why: "An exit takes back the claim of a run that has begun, and its slot starts twice.",
  },
  {
    id: "K46-retraction-not-compared",
    otherRows: ["K31"],
    property: "LIN",
    ...threaded,
    patches: [
      {
        file: `${jobs}/writes.ts`,
        find: 'retraction.comparisons.push({ key, target: "value", is: "=", operand: jsonOf(after) });',
        replace: "",
      },
    ],
    why: "An exit turns the job back to before a claim that another process has overtaken.",
  },
  {
    id: "K47-lease-outlasts-thread",
    property: "LIN",
    ...threaded,
    patches: [
      { file: `${remote}/connection.ts`, find: "this.#stopping.abort(undefined);", replace: "" },
    ],
    why: "An application counts on its leases after it has released the directory that vouches for them.",
  },
];
