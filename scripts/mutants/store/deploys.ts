import type { Mutant, TestedMutant } from "../mutant.ts";

/** For a bug that the simulator must find in the situations of a service that is deployed. */
const deployed: Pick<TestedMutant, "level" | "tests"> = {
  level: "unit",
  tests: ["packages/sim/test/platform/progress.test.ts"],
};

const checkpoints = "packages/store/src/leases/checkpoints.ts";
const jobs = "packages/coordinate/src/jobs";
const locks = "packages/coordinate/src/locks";

/** Bugs that show only when processes are restarted, deployed or stopped together. */
export const deployMutants: readonly Mutant[] = [
  {
    id: "K34-checkpoint-outlasts-renewal",
    property: "LIN",
    ...deployed,
    patches: [{ file: checkpoints, find: "if (timings.length === 0) return;", replace: "return;" }],
    why: "A renewal leaves the checkpoint in the log, which ends the lease under its holder.",
  },
  {
    id: "K34-time-of-day-ends-held-lease",
    property: "LIN",
    ...deployed,
    patches: [{ file: checkpoints, find: "isUnheld ? clocks", replace: "true ? clocks" }],
    why: "Members that restart with their time of day ahead end a lease under its holder.",
  },
  {
    id: "K36-living-leader-taken-for-gone",
    property: "LIN",
    ...deployed,
    patches: [
      {
        file: `${locks}/reaper.ts`,
        find: "process !== undefined && this.#connection.platform.processes?.isGone(process) === true",
        replace:
          "process !== undefined && process !== this.self && " +
          "this.#connection.platform.processes?.isVisible?.(process) === true",
      },
    ],
    why: "A candidate deletes the key of a leader that lives on its machine: two lead.",
  },
  {
    id: "K36-living-scheduler-taken-for-gone",
    property: "LIN",
    ...deployed,
    patches: [
      {
        file: `${jobs}/scheduler.ts`,
        find: "(isGone = processes.isGone(self))",
        replace: "(isGone = self !== processes.self && processes.isVisible?.(self) === true)",
      },
    ],
    why: "A scheduler revokes the lease of one that lives on its machine, whose run is cut short.",
  },
  {
    id: "K37-closing-member-leaves-at-once",
    property: "AVAIL",
    ...deployed,
    patches: [
      {
        file: "packages/store/src/group/departure.ts",
        find: "if (needingMajority.length === 0 || !this.#isDecisive) break;",
        replace: "break;",
      },
    ],
    why: "Idle members leave while another drains: its run is cut short, and repeated.",
  },
  {
    id: "K31-request-kept",
    property: "LIVE",
    ...deployed,
    patches: [
      { file: `${jobs}/moves.ts`, find: "...state, requested, open:", replace: "...state, open:" },
    ],
    why: "A run that was asked for stays asked for once it is claimed, and holds up every slot.",
  },
  {
    id: "K31-pause-spends-nothing",
    property: "LIN",
    ...deployed,
    patches: [{ file: `${jobs}/controls.ts`, find: "spent: [[0, endOfTime]], ", replace: "" }],
    why: "A pause only moves the next slot away, and schedulers turn the job back to the present.",
  },
  {
    id: "K39-pause-made-up-for",
    property: "LIVE",
    ...deployed,
    patches: [
      {
        file: `${jobs}/controls.ts`,
        find: "Math.max(time, agreedTime(times, time))",
        replace: "state.paused.at",
      },
    ],
    why: "After a pause, its slots are run, or reported as missed.",
  },
];
