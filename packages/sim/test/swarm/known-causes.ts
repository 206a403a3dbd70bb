// The confirmed causes for which seeds of the simulator fail. `docs/internals/simulator.md` says how to add one.
import { drawMachinesPlan } from "../../src/whole/state-machines/plan.ts";
import { type KnownCause, numberIn } from "./sort.ts";
import { witnessCauses } from "./witness-causes.ts";

/** How many new seeds of `state-machines` the frequencies were measured with. */
const searched = 1036;

/** The second tier runs the seeds of each cause, and fails unless they meet that cause and no other. */
export const knownCauses: readonly KnownCause[] = [
  ...witnessCauses,
  {
    service: "state-machines",
    cause:
      "After apply has hung on all members, they remember that long call for 45 s. If the leader's state " +
      "machine stalls in that time, no follower seems faster, so the leader stays, and writes fail.",
    seeds: [567_052_313_696, 567_052_313_716, 555_473_909_801],
    frequency: { count: 1, among: searched },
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
    frequency: { count: 1, among: searched },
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
    frequency: { count: 1, among: searched },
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
];
