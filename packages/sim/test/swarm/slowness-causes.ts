// The known causes of the service `slowness`.
import {
  drawSlownessPlan,
  type SlowEpisode,
  type SlownessPlan,
} from "../services/slowness/plan.ts";
import { type KnownCause, numberIn } from "./sort.ts";

/** How many new seeds the frequencies were measured with. */
const searched = 314;

/** A part of `knownCauses`. */
export const slownessCauses: readonly KnownCause[] = [
  {
    service: "slowness",
    cause:
      "Event loop lag inflates the times that a process measures for its syncs. While a leader's lag is exempt " +
      "because of its load, that leader can be reported for a slow disk, and not for its processor.",
    seeds: [154_729_639_342],
    frequency: { count: 4, among: searched },
    stall: "wrongly-reported",
    isMetBy: whileSlow(
      ({ fault, on, ms = 300 }, what) =>
        fault === "late-loop" &&
        (on === "leader" || on === "each-leader") &&
        numberIn(what, /"cause":"disk","ms":(\d+),.* which is the right member/) <= 2 * ms,
    ),
  },
  {
    service: "slowness",
    cause:
      "For its first 15 s, event loop lag counts as stalls that may be random. The syncs whose measured times it " +
      "inflates can count as more stalls, so a follower is at first reported for a slow disk.",
    seeds: [453_423_306_171],
    frequency: { count: 1, among: searched },
    stall: "wrongly-reported",
    isMetBy: whileSlow(
      ({ fault, on, ms = 300 }, what) =>
        fault === "late-loop" &&
        on === "follower" &&
        numberIn(what, /"cause":"disk","ms":(\d+),/) <= 2 * ms &&
        numberIn(what, /after (\d+) ms, which is the right member/) <= 20_000,
    ),
  },
  {
    service: "slowness",
    cause:
      "A leader that loses packets returns forwarded commands late when it hands over. If a later command " +
      "has reached its successor by then, they fail as unavailable, so that the order is kept.",
    seeds: [154_729_639_345],
    frequency: { count: 2, among: searched },
    stall: "not-serving",
    isMetBy: whileSlow(({ fault, on, chosenBy }, what) => {
      const handoverMs = numberIn(what, /leads \S+ after (\d+) ms$/);
      const firstMs = numberIn(what, /\(write failed unavailable\), first .*? after (\d+) ms/);
      return (
        fault === "packet-loss" &&
        (on === "leader" || chosenBy !== undefined) &&
        firstMs >= handoverMs - 2000 &&
        numberIn(what, /, last after (\d+) ms/) <= handoverMs
      );
    }),
  },
  {
    service: "slowness",
    cause:
      "If a leader that a transfer has chosen turns slow, it hands over to the best voter, which need not be " +
      "on the host that the placement names. The placement then moves the leadership a second time.",
    seeds: [461_485_486_099],
    frequency: { count: 1, among: searched },
    stall: "leader-not-kept",
    isMetBy: whileSlow(({ chosenBy }, what) => {
      const [first, second, ...rest] = movesIn(what).filter(({ reason }) => reason !== "requested");
      const victim = numberIn(what, / at \[(\d+)/);
      return (
        chosenBy === "transfer" &&
        first?.isForSlowness === true &&
        second?.reason === "placement" &&
        second.to !== victim &&
        rest.length === 0
      );
    }),
  },
  {
    service: "slowness",
    cause:
      "The placement may return a group to a host 2 s after that host has handed it over for slowness. If no " +
      "leader does better, that adds to the two handovers in ten minutes that the group allows itself.",
    seeds: [461_484_296_202],
    frequency: { count: 5, among: searched },
    stall: "leader-not-kept",
    isMetBy: whileSlow(
      (_, what) =>
        what.startsWith("the leader changes more than 2 times") && areAllowed(movesIn(what)),
    ),
  },
  {
    service: "slowness",
    cause:
      "A leader that loses packets can give up a handover while its TimeoutNow is still on the way. The successor " +
      "then deposes it, but lacks its latest entries. So the group has an election besides its two handovers.",
    seeds: [263_441_191_263, 734_011_437_472],
    frequency: { count: 2, among: searched },
    stall: "leader-not-kept",
    isMetBy: whileSlow(({ fault }, what) => {
      const moves = movesIn(what);
      const others = moves.filter(({ reason }) => reason !== "election");
      return (
        fault === "packet-loss" &&
        what.startsWith("the leader changes more than 2 times") &&
        others.length === moves.length - 1 &&
        areAllowed(others)
      );
    }),
  },
  {
    service: "slowness",
    cause:
      "A voter gets the leadership for its priority only if it has acknowledged all that was " +
      "committed a tick ago. A distant voter never meets that condition while writes follow " +
      "each other closely, so its priority has no effect.",
    seeds: [625_042_713_849],
    frequency: { count: 1, among: searched },
    stall: "leader-not-chosen",
    isMetBy: whileSlow(
      ({ fault, on, chosenBy }, what, { callEveryMs }) =>
        fault === "distance" &&
        on === "follower" &&
        chosenBy === "priority" &&
        // With fewer writes, a pause of a round trip soon lets the voter catch up.
        callEveryMs === 200 &&
        what.startsWith("a near voter leads") &&
        movesIn(what).length === 0,
    ),
  },
  {
    service: "slowness",
    cause:
      "If the leader's host has shut down, a host without a copy sends a read to any other copy. If that copy " +
      "is far behind in applying, the read waits there for half of its timeout before it goes to the new leader.",
    seeds: [1_031_310_761_319],
    frequency: { count: 1, among: searched },
    stall: "not-serving",
    isMetBy: whileSlow(({ fault }, what, { runs }) => {
      const late =
        /\(read answered\), first a read at n\d+ without a replica .* success in (\d+) ms/;
      const ms = numberIn(what, late);
      const [move, ...rest] = movesIn(what);
      // The host looks at a read every 250 ms, and its next write tells it who leads.
      return (
        runs === "hosts" &&
        /^(replay|hung-apply|hung-disk)$/.test(fault) &&
        ms >= 2500 &&
        ms <= 2800 &&
        move?.reason === "shutting-down" &&
        rest.length === 0 &&
        numberIn(what, /, last after (\d+) ms/) <= move.ms + 2000
      );
    }),
  },
];

/** Gives `test` the episode that has failed for a seed of `slowness`, and the plan of that seed. */
function whileSlow(
  test: (episode: SlowEpisode, what: string, plan: SlownessPlan) => boolean,
): KnownCause["isMetBy"] {
  return (seed, what) => {
    const plan = drawSlownessPlan(seed);
    return plan.episodes.some((one) => what.includes(JSON.stringify(one)) && test(one, what, plan));
  };
}

/** A change of the leader, `ms` after the fault has begun. */
interface Move {
  readonly to: number;
  readonly reason: string;
  readonly isForSlowness: boolean;
  readonly ms: number;
}

/** Whether `moves` are at most two handovers for slowness in ten minutes, and the placement's returns after them. */
function areAllowed(moves: readonly Move[]): boolean {
  const own = moves.filter(({ isForSlowness }) => isForSlowness);
  return (
    own.every(({ ms }, place) => (own[place + 2]?.ms ?? Infinity) - ms >= 600_000) &&
    moves.every(
      ({ isForSlowness, reason }, place) =>
        isForSlowness || (reason === "placement" && moves[place - 1]?.isForSlowness === true),
    )
  );
}

/** The changes of the leader that a failure of `slowness` names. */
function movesIn(what: string): readonly Move[] {
  return [...what.matchAll(/n(\d+) leads \((\S+)\) after (\d+) ms/g)].map(
    ([, to, reason = "", ms]) => ({
      to: Number(to),
      reason,
      isForSlowness: /^(slow|event-loop-lag|state-machine|disk-stuck)$/.test(reason),
      ms: Number(ms),
    }),
  );
}
