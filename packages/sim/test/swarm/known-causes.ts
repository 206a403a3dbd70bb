// The confirmed causes for which seeds of the simulator fail. `docs/internals/simulator.md` says how to add one.
import { capacityOf } from "../services/overload/capacity.ts";
import {
  drawOverloadPlan,
  type LoadEpisode,
  type OverloadPlan,
} from "../services/overload/plan.ts";
import { drawMachinesPlan } from "../../src/whole/state-machines/plan.ts";
import { slownessCauses } from "./slowness-causes.ts";
import { type KnownCause, numberIn } from "./sort.ts";
import { witnessCauses } from "./witness-causes.ts";

/** How many new seeds of each service the frequencies were measured with. */
const searched = { overload: 672, stateMachines: 1036 };

/** The second tier runs the seeds of each cause, and fails unless they meet that cause and no other. */
export const knownCauses: readonly KnownCause[] = [
  {
    service: "overload",
    cause:
      "If callers at all members keep a state machine busy for just over half of their timeout, some are " +
      "refused, although their commands would finish in time.",
    seeds: [6024],
    frequency: { count: 1, among: searched.overload },
    stall: "write-not-applied",
    isMetBy: underLoad(
      (plan, episode, what) =>
        plan.applyCommandMs > 0 && refusesWaitingCallers(plan, episode, what),
    ),
  },
  {
    service: "overload",
    cause:
      "Callers at the leader get more than their share of a full link, so those at a follower are refused.",
    seeds: [925_985_570_779],
    frequency: { count: 5, among: searched.overload },
    stall: "write-not-applied",
    isMetBy: underLoad(
      (plan, episode, what) =>
        plan.linkBytesPerSecond > 0 &&
        refusesWaitingCallers(plan, episode, what) &&
        what.includes(", 0 of them at the leader"),
    ),
  },
  {
    service: "overload",
    cause:
      "After the latency of a link of 2 Mbit/s has risen, a follower stays overloaded for a " +
      "few seconds at half of the capacity, and refuses a few commands.",
    seeds: [3451],
    frequency: { count: 0, among: searched.overload },
    stall: "write-not-applied",
    isMetBy: underLoad(
      (plan, { rises, factor, at }, what) =>
        plan.linkBytesPerSecond === 250_000 &&
        rises === "roundTripMs" &&
        factor === 0.5 &&
        at === "follower" &&
        numberIn(what, /\(write failed busy\) within (\d+) ms/) <= 6000 &&
        numberIn(what, /^(\d+) of/) <= numberIn(what, /^\d+ of (\d+)/) / 10,
    ),
  },
  {
    service: "overload",
    cause:
      "With round trips of 300 ms, a follower opens its window so slowly that a burst on a narrow link comes to " +
      "count as an overload. The last commands of the burst are refused, although they would finish in time.",
    seeds: [774_326_823_923],
    frequency: { count: 1, among: searched.overload },
    stall: "write-not-applied",
    isMetBy: underLoad(
      (plan, { load, factor, at }, what) =>
        plan.linkBytesPerSecond > 0 &&
        plan.roundTripMs === 300 &&
        load === "burst" &&
        factor === 1 &&
        at === "follower" &&
        what.includes("(write failed busy)") &&
        numberIn(what, /^(\d+) of/) <= numberIn(what, /^\d+ of (\d+)/) / 5,
    ),
  },
  {
    service: "overload",
    cause:
      "Hosts use only 0.6 to 0.75 of a narrow link with round trips of 300 ms, if a follower floods it.",
    seeds: [4149, 306_974_622_453],
    frequency: { count: 1, among: searched.overload },
    stall: "capacity-not-used",
    isMetBy: underLoad(
      (plan, { at }, what) =>
        plan.onHosts &&
        plan.linkBytesPerSecond > 0 &&
        plan.roundTripMs === 300 &&
        at === "follower" &&
        numberIn(what, /([\d.]+) of the capacity/) >= 0.55,
    ),
  },
  {
    service: "overload",
    cause:
      "With round trips of 300 ms, a follower needs the first 8 s of an overload to open its window to the " +
      "throughput of throttled disks. Until then the disks are often idle, and some forwarded commands time out.",
    seeds: [599_547_575_183, 670_263_429_138],
    frequency: { count: 2, among: searched.overload },
    stall: "capacity-not-used",
    isMetBy: underLoad(
      (plan, { at }, what) =>
        plan.diskBytesPerSecond > 0 &&
        plan.roundTripMs === 300 &&
        // Slower syncs cost that much by themselves.
        plan.syncMs < 100 &&
        at === "follower" &&
        numberIn(what, /([\d.]+) of the capacity/) >= 0.6 &&
        numberIn(what, /([\d.]+) in the second half/) >= 0.85,
    ),
  },
  {
    service: "overload",
    cause:
      "Under overload, a throttled disk gets about three batches a second. If a sync takes 100 ms, that " +
      "leaves only 0.7 of its capacity for commands.",
    seeds: [306_974_622_413],
    frequency: { count: 6, among: searched.overload },
    stall: "capacity-not-used",
    isMetBy: underLoad(
      (plan, _, what) =>
        plan.diskBytesPerSecond > 0 &&
        plan.syncMs === 100 &&
        numberIn(what, /([\d.]+) of the capacity/) >= 0.65,
    ),
  },
  {
    service: "overload",
    cause:
      "Under overload, a leader's estimate of the base latency can fall to 0, so that it " +
      "admits one large command at a time. If a sync takes as long as writing that command, " +
      "only half of a throttled disk's throughput is used.",
    seeds: [297_764_585_610],
    frequency: { count: 1, among: searched.overload },
    stall: "capacity-not-used",
    isMetBy: underLoad(({ commandBytes, diskBytesPerSecond, syncMs }, _, what) => {
      const share = numberIn(what, /([\d.]+) of the capacity/);
      const writeMs = (1000 * commandBytes) / diskBytesPerSecond;
      return syncMs === 100 && writeMs === syncMs && share >= 0.55 && share < 0.65;
    }),
  },
  {
    service: "overload",
    cause:
      "On a throttled disk, the first batches of a slight overload can take equally long whatever their size. The " +
      "leader mistakes that time for base latency, and admits more than the disk writes within the timeout.",
    seeds: [661_094_476_566],
    frequency: { count: 1, among: searched.overload },
    stall: "outcomes-not-known",
    isMetBy: underLoad((plan, { factor }, what) => {
      const workMs = numberIn(what, /at most (\d+) ms of work in the log/);
      const applied = numberIn(what, /unknown for (\d+) successes after 0 ms/);
      return (
        plan.diskBytesPerSecond > 0 &&
        factor === 1.3 &&
        workMs > 5000 &&
        workMs <= 7500 &&
        numberIn(what, /^(\d+) outcomes/) <= applied / 5
      );
    }),
  },
  {
    service: "overload",
    cause:
      "If each call of apply suddenly takes 300 ms, a member mistakes that for the cost of " +
      "its commands, and applies two at a time for up to 16 calls. A follower's reads time " +
      "out behind that backlog, and writes are refused.",
    seeds: [952_828_950_907, 306_974_622_511, 121_464_951_674, 991_922_163_269],
    frequency: { count: 4, among: searched.overload },
    stall: ["read-not-answered", "write-not-applied"],
    isMetBy: underLoad((_, { rises }, what) => {
      // The delay rises 4 s after the episode has begun.
      const riseMs = numberIn(what, /from (\d+) ms on/) + 4000;
      const failed =
        /\(read failed unavailable\) within \d+ ms, 0 of them at the leader|\(write failed busy\)/;
      const firstMs = numberIn(what, /first made at ([\d.]+) ms/) - riseMs;
      const lastMs = firstMs + numberIn(what, /\) within (\d+) ms/);
      // The 16 calls take 4.8 s.
      return rises === "applyCallMs" && failed.test(what) && firstMs >= -500 && lastMs <= 4800;
    }),
  },
  {
    service: "overload",
    cause:
      "On throttled disks at half of their capacity, writes pause for almost 3 s " +
      "while the log fills its next segment file in advance.",
    seeds: [173_653_286_562],
    frequency: { count: 0, among: searched.overload },
    stall: "slowed-by-minority",
    isMetBy: underLoad((plan, _, what) => {
      // The checker blames a slow minority if the pause comes while one is slow.
      const pauseMs = numberIn(what, /^a write takes .* none ends for (\d+) ms/);
      // A minority that held the group up would delay the fastest writes too.
      const fastMs = numberIn(what, /a quarter take at most (\d+) ms/);
      const isAsBefore = fastMs <= 1.5 * numberIn(what, /took (\d+) ms before/);
      return plan.diskBytesPerSecond > 0 && pauseMs >= 1000 && pauseMs <= 4000 && isAsBefore;
    }),
  },
  ...witnessCauses,
  {
    service: "state-machines",
    cause:
      "After apply has hung on all members, they remember that long call for 45 s. If the leader's state " +
      "machine stalls in that time, no follower seems faster, so the leader stays, and writes fail.",
    seeds: [567_052_313_696, 567_052_313_716, 555_473_909_801],
    frequency: { count: 1, among: searched.stateMachines },
    stall: "not-serving",
    isMetBy(seed, what) {
      const [first, second] = drawMachinesPlan(seed, seed % 3 === 0).episodes;
      // A transfer to the leader itself only delays the check, so that the 45 s end within it.
      const leadership =
        second?.disturbance === "transfer"
          ? /grown by (0, and a|1, and no) victim leads/
          : /grown by 0, and a victim leads/;
      return (
        first?.fault === "apply-hangs" &&
        first.on === "all" &&
        first.restarts !== true &&
        (second?.on === "leader" || second?.on === "minority") &&
        (/^(apply|query)-hangs$/.test(second.fault) || second.ms === 8000) &&
        what.startsWith(`during ${second.fault} on `) &&
        leadership.test(what) &&
        what.includes("failed busy;")
      );
    },
  },
  {
    service: "state-machines",
    cause:
      "After two handovers that seem not to have helped, a leader whose query, pin or " +
      "digest hangs keeps the leadership for two minutes, and writes fail meanwhile. " +
      "That also holds if those handovers had other causes.",
    seeds: [906_303_625_837],
    frequency: { count: 1, among: searched.stateMachines },
    stall: "not-serving",
    isMetBy(_, what) {
      const [, handovers = ""] = what.split("leaders have handed over");
      return (
        /^during (query|pin|digest)-hangs .* and a victim leads, .* failed busy;/.test(what) &&
        (handovers.match(/state-machine|event-loop-lag|slow/g) ?? []).length >= 2
      );
    },
  },
  {
    service: "state-machines",
    cause:
      "If each call of apply takes 8 s, a voter has too few measurements to count as slow once it has caught " +
      "up. A priority or a placement then lets it lead for two more seconds, and the writes of that time fail.",
    seeds: [906_303_625_850],
    frequency: { count: 1, among: searched.stateMachines },
    stall: "not-serving",
    isMetBy: (seed, what) =>
      drawMachinesPlan(seed, seed % 3 === 0).episodes.some(
        ({ fault, ms }) => fault === "apply-awaits-per-call" && ms === 8000,
      ) &&
      /^during apply-awaits-per-call .*(priority|placement) state-machine[^[]*\] since$/.test(
        what,
      ) &&
      numberIn(what, /(\d+) of \d+ calls/) <= numberIn(what, /of (\d+) calls/) / 4,
  },
  ...slownessCauses,
];

/** Gives `test` the plan of a seed of `overload`, and the episode that has failed. */
function underLoad(
  test: (plan: OverloadPlan, episode: LoadEpisode, what: string) => boolean,
): KnownCause["isMetBy"] {
  return (seed, what) => {
    const plan = drawOverloadPlan(seed);
    return plan.episodes.some((one) => what.includes(JSON.stringify(one)) && test(plan, one, what));
  };
}

/** Whether some of the most callers that must be served are refused, while the bottleneck stays in full use. */
function refusesWaitingCallers(
  plan: OverloadPlan,
  { load, factor, at }: LoadEpisode,
  what: string,
): boolean {
  // The callers go on for 10 s.
  const isUsed = numberIn(what, /: (\d+) applied/) >= 0.9 * 10 * capacityOf(plan);
  const isLargest = load === "waiting-callers" && factor === 1 && at === "all";
  return isLargest && isUsed && what.includes("(write failed busy)");
}
