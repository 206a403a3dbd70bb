import type { Mutant, Patch, TestedMutant } from "../mutant.ts";

/** For a bug that the simulator must find in the situations of a service that is deployed. */
const deployed: Pick<TestedMutant, "level" | "tests"> = {
  level: "unit",
  tests: ["packages/sim/test/platform/progress.test.ts"],
};

const checkpoints = "packages/store/src/leases/checkpoints.ts";
const jobs = "packages/coordinate/src/jobs";
const locks = "packages/coordinate/src/locks";

/** A process that has not answered keeps its heartbeat. */
const neverSilent: Patch = {
  file: `${jobs}/roll-call.ts`,
  find: "asks !== undefined && modRevision <= this.#silentUpTo",
  replace: "false",
};

/** Bugs that show only when processes are restarted, stopped together or slowed down. */
export const deployMutants: readonly Mutant[] = [
  {
    id: "K33-whole-time-again",
    property: "LIVE",
    ...deployed,
    patches: [
      {
        file: checkpoints,
        find: "return isUnheld || ttlMs >= heldTtlMsMin;",
        replace: "return false;",
      },
    ],
    why: "No lease gets a checkpoint, so none ever expires in a group that restarts often.",
  },
  {
    id: "K33-dead-holder-has-whole-time",
    property: "LIVE",
    ...deployed,
    patches: [
      {
        file: checkpoints,
        find: "return isUnheld || ttlMs >= heldTtlMsMin;",
        replace: "return isUnheld;",
      },
    ],
    why: "Only leases that nobody holds get checkpoints: that of a dead holder outlasts every restart.",
  },
  {
    id: "K33-time-down-not-counted",
    property: "LIVE",
    level: "unit",
    tests: ["packages/store/test/lease-times.test.ts"],
    patches: [{ file: checkpoints, find: "isUnheld ? clocks", replace: "false ? clocks" }],
    why: "A granted lease that nobody holds is late by as long as the group was down.",
  },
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
    id: "K35-dead-vote-on-time",
    property: "LIVE",
    ...deployed,
    patches: [
      neverSilent,
      {
        file: `${jobs}/decider.ts`,
        find: "const move = nextMove(state, here);",
        replace:
          "const all = { present: others, awaited: [] };\n" +
          "const move = nextMove(state, isSameSchedule(state, here.job) ? { ...here, votes: all } : here);",
      },
    ],
    why: "Every heartbeat counts for the time of a job, so dead processes keep a slot from being due.",
  },
  {
    id: "K35-dead-vote-on-expression",
    property: "LIVE",
    ...deployed,
    patches: [
      neverSilent,
      {
        file: `${jobs}/decider.ts`,
        find: "const move = nextMove(state, here);",
        replace:
          "const all = { present: others, awaited: [] };\n" +
          "const move = nextMove(state, isSameSchedule(state, here.job) ? here : { ...here, votes: all });",
      },
    ],
    why: "Every heartbeat counts for the expression, so one instance in a crash loop outvotes the others.",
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
        find: "if (needy.length === 0 || !this.#isDecisive) break;",
        replace: "break;",
      },
    ],
    why: "Idle members leave while another drains: its run is cut short, and repeated.",
  },
  {
    id: "K38-stuck-behind-late-slots",
    property: "LIVE",
    ...deployed,
    patches: [
      {
        file: `${jobs}/moves.ts`,
        find: "start(missed.state, here, reached)?.state ?? missed.state",
        replace: "missed.state",
      },
    ],
    why: "By the time that missed slots are recorded, the next is missed too: none ever starts.",
  },
  {
    id: "K39-slots-missed-in-silence",
    property: "AVAIL",
    ...deployed,
    patches: [
      {
        file: `${jobs}/moves.ts`,
        find: 'trouble: { kind: "missed", error, slot: state.nextSlot },',
        replace: "",
      },
    ],
    why: "Slots are missed without a word.",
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
