// The known causes of the service `witness`.
import type { FloodPlan } from "../../src/whole/witness/flood-plan.ts";
import { drawWitnessPlan, hasFloods, wholePlanOf } from "../../src/whole/witness/plan.ts";
import { type KnownCause, numberIn } from "./sort.ts";

/** How many new seeds the frequencies were measured with. */
const searched = 2367;

/** A part of `knownCauses`. */
export const witnessCauses: readonly KnownCause[] = [
  {
    service: "witness",
    cause:
      "A witness that offers less than 128 KiB sets no limit, even if it is about to drop its log. If a " +
      "member fails just then, the uncommitted commands can fill its disk.",
    seeds: [407_664_824_869, 407_664_824_878],
    frequency: { count: 13, among: searched },
    stall: "witness-full",
    isMetBy: (seed, what) =>
      hasFloods(drawWitnessPlan(seed)) && numberIn(what, /exceeded an offer of (\d+) KiB/) < 128,
  },
  {
    service: "witness",
    cause:
      "A witness that is away sets no limit. If it is needed when it returns, it is sent all that the leader " +
      "does not know to be committed, which can fill its disk.",
    seeds: [988_112_015_419],
    frequency: { count: 1, among: searched },
    stall: "witness-full",
    isMetBy: (_, what) => numberIn(what, /exceeded an offer of (\d+) KiB while it was away/) >= 128,
  },
  {
    service: "witness",
    cause:
      "The log of a witness can allocate a segment that takes nearly all of its free space, although it holds " +
      "no entries. Commands that fitted its earlier offer then find the disk full.",
    seeds: [840_055_388_524],
    frequency: { count: 2, among: searched },
    stall: "witness-full",
    isMetBy: (seed, what) =>
      hasFloods(drawWitnessPlan(seed)) &&
      /whose log has 0 entries; .* exceeded no offer$/.test(what),
  },
  {
    service: "witness",
    cause:
      "A witness that leads steps down after ten election timeouts without progress. If half of its reads " +
      "take up to three, it never gets to send a lagging member the entries of many short segments.",
    seeds: [407_664_824_882],
    frequency: { count: 0, among: searched },
    stall: "write-not-applied",
    isMetBy: (seed, what) =>
      wholePlanOf(drawWitnessPlan(seed)).slowReadPerMille === 500 &&
      numberIn(what, /a witness has won (\d+) of \1 elections/) >= 20,
  },
  {
    service: "witness",
    cause:
      "While two of five voters are down, a new leader cannot let the witness skip. Writes then wait until " +
      "the whole backlog has crossed the witness's link, or for one of those voters if the backlog is compacted.",
    seeds: [65_307_016_987],
    frequency: { count: 5, among: searched },
    stall: "not-serving",
    isMetBy(seed, what) {
      const { linkBytesPerSecond } = drawWitnessPlan(seed);
      const waitMs = numberIn(what, /^the operator waits for service .* in (\d+) ms/);
      const count = numberIn(what, /has grown by (\d+) entries/);
      // The link must have been busy with the backlog for much of the wait.
      const fillsLink = ({ commandBytes }: FloodPlan): boolean =>
        linkBytesPerSecond > 0 && commandBytes * count >= (linkBytesPerSecond * waitMs) / 1000 / 2;
      const isCompacted = what.includes("may not skip while 2 of 5 voters are down");
      return floodsOfTwoLosses(seed).some((flood) => isCompacted || fillsLink(flood));
    },
  },
  {
    service: "witness",
    cause:
      "While two of five voters are down, a new leader does not know what they hold, so the witness may " +
      "drop nothing. If the earlier writes have used up its room, further ones are refused as disk_full.",
    seeds: [665_820_763_363],
    frequency: { count: 3, among: searched },
    stall: "not-serving",
    isMetBy: (seed, what) =>
      drawWitnessPlan(seed).roomBytes > 0 &&
      floodsOfTwoLosses(seed).length > 0 &&
      /^write \d+ is refused as disk_full, although node \d+ lacks only/.test(what),
  },
  {
    service: "witness",
    cause:
      "While two of five voters or a learner are down, a new leader that needs the witness cannot let it skip. " +
      "It sends the backlog regardless of the offer, which can fill the witness's disk.",
    seeds: [707_718_331_537],
    frequency: { count: 4, among: searched },
    stall: "witness-full",
    isMetBy(seed, what) {
      const { members, hasLearner } = drawWitnessPlan(seed);
      return (members === 4 || hasLearner) && /of earlier terms; .* exceeded no offer$/.test(what);
    },
  },
  {
    service: "witness",
    cause:
      "If a leader's disk sticks while it reads entries for a lagging witness, all later appends wait behind " +
      "that read. Nothing is then committed that the disk lacks, so the leader stays, and writes stop.",
    seeds: [747_947_831_788],
    frequency: { count: 3, among: searched },
    stall: "not-serving",
    isMetBy(seed, what) {
      const plan = drawWitnessPlan(seed);
      // Only a leader without a cache of its latest entries must read them.
      return (
        wholePlanOf(plan).logTailBytes === 0 &&
        plan.episodes.some(
          ({ fault }) => fault?.victim === "leader" && fault.harm === "disk-sticks",
        ) &&
        /^the operator waits for service .* won 0 of 0 elections, .* ms$/.test(what)
      );
    },
  },
  {
    service: "witness",
    cause:
      "After a witness on a narrow link has skipped, the leader can send it several copies of one large " +
      "probe. Writes that need the witness wait behind those copies.",
    seeds: [988_112_015_401],
    frequency: { count: 1, among: searched },
    stall: "not-serving",
    isMetBy(seed, what) {
      const { linkBytesPerSecond } = drawWitnessPlan(seed);
      const waitMs = numberIn(what, /^the operator waits for service .* in (\d+) ms$/);
      // The wait allows for all that the witness needs, so a link that was full throughout has carried more.
      const sentBytes = numberIn(
        what,
        /won 0 of 0 elections, was sent (\d+) bytes, lacks 0 committed/,
      );
      return linkBytesPerSecond > 0 && sentBytes >= (0.8 * linkBytesPerSecond * waitMs) / 1000;
    },
  },
  {
    service: "witness",
    cause:
      "If a voter is lost in a joint configuration while the witness is behind the leader's log, the witness " +
      "may not skip if either is new, or the voters shrink to three. Nothing is committed until that voter returns.",
    seeds: [65_307_021_526],
    frequency: { count: 2, among: searched },
    stall: "write-not-applied",
    isMetBy: (_, what) =>
      /may not skip in a joint change .* are down are \[\w/.test(what) &&
      /it is new,|\[.*new.*\]$|from [4-9] to 3 voters/.test(what),
  },
  {
    service: "witness",
    cause:
      "A new leader lets a lagging witness skip only what all learners hold, also one that is down, or that an " +
      "uncommitted entry adds. If it needs the witness to commit, the group stops.",
    seeds: [65_307_017_067, 665_820_763_436],
    frequency: { count: 4, among: searched },
    stall: "write-not-applied",
    isMetBy(seed, what) {
      // No status shows a learner that is only proposed. Its entry precedes the leader's first.
      const mayBeProposed =
        numberIn(what, /(\d+) entries are uncommitted/) >= 2 &&
        drawWitnessPlan(seed).episodes.some(
          ({ change = "", loss }) => /^(add|replace|random)/.test(change) && loss !== undefined,
        );
      const lags = numberIn(what, /(\d+) learners lag/) >= 1;
      return /may not skip while 1 of [2-4] voters are down/.test(what) && (lags || mayBeProposed);
    },
  },
];

/** The floods during which a seed of `witness` has one of five voters down, and then loses its leader. */
function floodsOfTwoLosses(seed: number): readonly FloodPlan[] {
  return drawWitnessPlan(seed).episodes.flatMap(({ flood = [], fault }) =>
    fault?.prelude === "spare-member" && fault.victim === "leader" ? flood : [],
  );
}
