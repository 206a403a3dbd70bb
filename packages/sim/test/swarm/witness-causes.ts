// The known causes of the service `witness`.
import { drawWitnessPlan, hasFloods, wholePlanOf } from "../services/witness/plan.ts";
import { type KnownCause, numberIn } from "./sort.ts";

/** How many new seeds the frequencies were measured with. */
const searched = 2551;

/** A part of `knownCauses`. */
export const witnessCauses: readonly KnownCause[] = [
  {
    service: "witness",
    cause:
      "A witness that offers to take less than 128 KiB of entries puts no limit on the " +
      "leader's uncommitted commands, even if it is about to drop its log. If a member " +
      "fails just then, those commands can fill its disk.",
    seeds: [407_664_824_869, 549_750_741_676],
    frequency: { count: 13, among: searched },
    stall: "witness-full",
    isMetBy: (seed, what) =>
      hasFloods(drawWitnessPlan(seed)) && numberIn(what, /exceeded an offer of (\d+) KiB/) < 128,
  },
  {
    service: "witness",
    cause:
      "A witness that is away puts no limit on the leader's uncommitted commands. If it is needed when it " +
      "returns, it is sent all that the leader does not know to be committed, which can fill its disk.",
    seeds: [988_112_015_419],
    frequency: { count: 1, among: searched },
    stall: "witness-full",
    isMetBy: (_, what) => numberIn(what, /exceeded an offer of (\d+) KiB while it was away/) >= 128,
  },
  {
    service: "witness",
    cause:
      "The log of a witness can allocate a segment that takes nearly all of its free space, although it holds no " +
      "entries. Commands that fitted the space which it had advertised then find the disk full.",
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
      "A witness that leads steps down after ten election timeouts without progress. If " +
      "half of its disk reads take up to three election timeouts, it never gets to send a " +
      "lagging member the entries of many short segments.",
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
      "If a leader's disk hangs while it reads entries for a lagging witness, all later appends wait behind that " +
      "read. Nothing is then committed that the disk lacks, so the leader does not hand over, and writes stop.",
    seeds: [747_947_831_788],
    frequency: { count: 4, among: searched },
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
      "After a witness on a narrow link has skipped entries, the leader can probe it several times with the " +
      "same large append. Writes that need the witness wait behind those duplicates.",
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
];
