// The confirmed causes for which a day is worse than in a release. `docs/internals/ordinary-days.md` says how
// to add one.
import { at } from "@quorate/core";
import { type Day, graceMsOf, idleWriteMsOf, type Load, type Phase } from "./day.ts";
import { waitMsOf } from "./draw.ts";
import {
  bytesOf,
  hasSlowCommands,
  type KnownCause,
  ofFault,
  ofLoad,
  ofTallies,
  writesResume,
} from "./suspect.ts";
import { tallyAt } from "./tally.ts";

/** How many new days the frequencies were measured with. */
const among = 1464;

/** The most bytes that one burst of `phase` has. */
function burstBytesOf(phase: Phase | undefined): number {
  const loads = phase?.loads ?? [];
  return Math.max(0, ...loads.map((load) => (load.kind === "burst" ? load.count * load.bytes : 0)));
}

/** About how many bytes of `phase` are in flight at once if nothing holds them back. */
function peakBytesOf(day: Day, { loads }: Phase): number {
  const countOf = (load: Load): number => {
    if (load.kind === "burst") return load.count;
    if (load.kind === "loop") return load.callerCount;
    return Math.min(load.count, (load.perSecond * 2 * waitMsOf(day)) / 1000);
  };
  return loads.reduce((sum, load) => sum + countOf(load) * load.bytes, 0);
}

/** The second tier plays the day of each cause, and fails unless it still raises an alarm that meets the cause. */
export const knownCauses: readonly KnownCause[] = [
  {
    name: "first-burst",
    cause:
      "A leader lets in one mebibyte until it has measured the capacity, so the first megabytes take several " +
      "round trips, and a part is refused if the timeout is short. We accept that price of admission.",
    since: "0.7.0",
    day: "6493",
    frequency: { count: 1, among },
    explains: ofLoad(({ day, phase, earlier, load, codes, failedShare, factor }) => {
      const restart = earlier.findLastIndex(
        ({ incident }) =>
          incident?.at === "leader" || incident?.kind === "kill" || incident?.kind === "close",
      );
      const measuredBytes = Math.max(
        0,
        ...earlier.slice(restart + 1).map((one) => peakBytesOf(day, one)),
      );
      const isFirst = peakBytesOf(day, phase) > Math.max(2 ** 19, 2 * measuredBytes);
      const isBounded = ["", "busy"].includes(codes) && failedShare <= 1 / 3 && factor <= 5;
      return load.isRead !== true && isFirst && isBounded;
    }),
  },
  {
    name: "first-offer",
    cause:
      "A new leader holds back more than 64 KiB until the witness has offered its free space, so a burst " +
      "right after the founding takes 0.2 s longer.",
    since: "0.9.0",
    day: "bad:102616243",
    frequency: { count: 0, among },
    explains: ofLoad(
      ({ day, phase, earlier, codes, delayMs }) =>
        day.hasWitness === true &&
        earlier.length === 0 &&
        phase.idleMs <= 300 &&
        bytesOf(phase) > 2 ** 16 &&
        codes === "" &&
        delayMs <= 500,
    ),
  },
  {
    name: "first-apply",
    cause:
      "The first call of apply has one command, so the commands beside that one wait for a second call. " +
      "They miss a timeout of three write times.",
    since: "0.8.0",
    day: "6040",
    frequency: { count: 0, among },
    explains: ofLoad(
      ({ day, earlier, load, ours }) =>
        earlier.length === 0 &&
        day.service !== "store" &&
        day.callMs > 0 &&
        load.timeoutMs <= 4 * idleWriteMsOf(day) + 10 &&
        ours.failed.length > 0 &&
        ours.failed.every((ordinal) => ordinal < 4),
    ),
  },
  {
    name: "first-long-calls",
    cause:
      "If each call of apply takes over a second whatever its size, a new leader lets in few commands for " +
      "several calls. Its first steady load then takes twice as long as in 0.8.0.",
    since: "0.9.0",
    day: "ordinary:15229371",
    frequency: { count: 1, among },
    explains: ofLoad(
      ({ day, earlier, load, codes, factor }) =>
        earlier.length === 0 &&
        day.service !== "store" &&
        day.callMs > 1000 &&
        load.kind === "steady" &&
        load.isRead !== true &&
        codes === "" &&
        factor <= 2.5,
    ),
  },
  {
    name: "behind-slow-commands",
    cause:
      "Commands that have waited for a slow command can share a call of apply with the next slow one, and " +
      "so wait for two of them.",
    since: "0.8.0",
    day: "247576960",
    frequency: { count: 1, among },
    explains: ofLoad(
      ({ day, phase, codes, delayMs }) =>
        hasSlowCommands(phase) && codes === "" && delayMs <= 1.2 * (day.slowMs ?? 0),
    ),
  },
  {
    name: "after-slow-commands",
    cause:
      "After slow commands, a leader lets in few commands until a call of apply has been quick again. " +
      "Meanwhile it refuses those with a timeout of a few write times.",
    since: "0.7.0",
    day: "ordinary:9000008",
    frequency: { count: 0, among },
    explains: ofLoad(
      ({ day, earlier, load, codes, failedShare }) =>
        hasSlowCommands(earlier.at(-1)) &&
        load.timeoutMs < (day.slowMs ?? 0) &&
        codes === "busy" &&
        failedShare <= 0.1,
    ),
  },
  {
    name: "behind-one-command",
    cause:
      "If commands take time to apply, one with a timeout of two write times can be held back behind a single " +
      "other, and is refused when that one ends. 0.7.0 lets it in, and it succeeds.",
    since: "0.8.0",
    day: "ordinary:485614846",
    frequency: { count: 1, among },
    explains: ofLoad(
      ({ day, load, ours, codes }) =>
        day.commandMs > 0 &&
        load.kind === "steady" &&
        load.timeoutMs <= 2 * idleWriteMsOf(day) + 1 &&
        codes === "busy" &&
        ours.failed.length <= 2,
    ),
  },
  {
    name: "behind-large-commands",
    cause:
      "After a burst has been committed, its large commands can still fill a narrow link. The next calls " +
      "at a follower wait behind them, and miss a short timeout.",
    since: "0.8.0",
    day: "247576449",
    frequency: { count: 0, among },
    explains: ofLoad(({ day, phase, earlier, load, ours, codes }) => {
      const linkMs = burstBytesOf(earlier.at(-1)) / (125 * day.linkMbitPerSecond);
      const latestMs =
        (1000 * Math.max(...ours.failed)) / ("perSecond" in load ? load.perSecond : 0);
      return (
        day.memberCount > 1 &&
        load.at !== "leader" &&
        codes === "deadline_exceeded" &&
        phase.idleMs + load.timeoutMs + latestMs <= linkMs
      );
    }),
  },
  {
    name: "behind-a-new-segment",
    cause:
      "While the log fills its next file, an append can wait 40 ms for the disk. Calls with a timeout of " +
      "that order then time out.",
    since: "0.7.0",
    day: "1858744631",
    frequency: { count: 1, among },
    explains: ofLoad(
      ({ day, phase, earlier, load, codes, failedShare }) =>
        bytesOf(...earlier, phase) > 2 ** 19 &&
        load.timeoutMs <= 2 * idleWriteMsOf(day) + 2 * 40 &&
        codes === "deadline_exceeded" &&
        failedShare <= 0.1,
    ),
  },
  {
    name: "reads-behind-apply",
    cause:
      "A burst of costly commands is applied in longer calls than in 0.7.0, and a read waits for the call " +
      "that is under way.",
    since: "0.8.0",
    day: "bad:811000023",
    frequency: { count: 1, among },
    explains: ofLoad(({ day, phase, load, codes, delayMs }) => {
      const counts = phase.loads.map((one) => {
        if (one.isRead === true || one.kind === "steady") return 0;
        return one.kind === "loop" ? one.callerCount : one.count;
      });
      const workMs = day.service === "store" ? 0 : Math.max(...counts) * day.commandMs;
      const waitMs = codes === "" ? delayMs : load.timeoutMs;
      return load.isRead === true && workMs >= 200 && waitMs <= Math.min(workMs, 1500);
    }),
  },
  {
    name: "returned-at-a-handover",
    cause:
      "Over a narrow link, a former leader sends commands back so late that later ones have gone to its " +
      "successor. To keep their order, those few fail.",
    since: "0.8.0",
    day: "bad:102616359",
    frequency: { count: 0, among },
    explains: ofFault(
      (fault, suspect) =>
        fault.kind === "narrow" &&
        suspect.alarm.name === "harmed-by-handover" &&
        ofTallies(
          suspect,
          ({ failures, failed }) => failures["unavailable"] === failed.length && failed.length <= 5,
        ),
    ),
  },
  {
    name: "narrow-host-link",
    cause:
      "On hosts, a load excuses a slow link for as long as that load lasts. So a leader stays behind one narrow " +
      "link, where 0.7.0 hands over to the third host, and calls across that link go on failing.",
    since: "0.8.0",
    day: "bad:920511395",
    frequency: { count: 1, among },
    explains: ofFault(
      (fault, suspect) =>
        suspect.day.service === "hosts" &&
        fault.kind === "narrow" &&
        fault.peer !== "all" &&
        ["more-calls-failed", "late-to-serve"].includes(suspect.alarm.name) &&
        writesResume(fault, suspect),
    ),
  },
  {
    name: "preferred-behind-a-narrow-link",
    cause:
      "A preferred leader that hands over for one narrow link is called back by its priority, and hands over " +
      "again. Its next return then waits for ten minutes, even if the link recovers at once.",
    since: "0.9.0",
    day: "bad:485614807",
    frequency: { count: 1, among },
    explains: ofFault(
      (fault, { day, alarm }) =>
        day.priorities !== undefined &&
        fault.kind === "narrow" &&
        fault.peer !== "all" &&
        alarm.name === "not-placed",
    ),
  },
  {
    name: "narrow-member-warns",
    cause:
      "A member whose links are all narrow queues the large commands of its callers for so long that it warns " +
      "of an overload, although they succeed. In 0.8.0, that queue usually drains before the warning is due.",
    since: "0.9.0",
    day: "bad:102616403",
    frequency: { count: 0, among },
    explains: ofFault(
      (fault, { alarm }) =>
        fault.kind === "narrow" &&
        fault.peer === "all" &&
        alarm.name === "overload-warned" &&
        alarm.detail.includes("the bottleneck is the network"),
    ),
  },
  {
    name: "narrow-member-forwards",
    cause:
      "A former leader whose links are all narrow forwards more large commands than those links carry within " +
      "their timeout. Its small writes time out behind them, where 0.7.0 refuses more large ones and serves some.",
    since: "0.8.0",
    day: "bad:15229344",
    frequency: { count: 1, among },
    explains: ofFault((fault, { day, alarm, ours }) => {
      if (fault.kind !== "narrow" || alarm.name !== "late-to-serve") return false;
      const phase = day.phases.findIndex((one) => one.fault === fault);
      const { loads } = at(day.phases, phase);
      const fillsLink = (load: Load): boolean =>
        load.at === "leader" &&
        load.kind === "steady" &&
        load.perSecond * load.bytes > 125_000 * fault.linkMbitPerSecond;
      // The callers at the other members must not have waited.
      const isBounded = (load: Load, place: number): boolean =>
        tallyAt(ours.tallies, { phase, place }).outageMs <=
        (load.at === "leader" ? 1.5 * fault.forMs : graceMsOf(day));
      return (
        fault.peer === "all" &&
        fault.at === "leader" &&
        loads.some(fillsLink) &&
        loads.every(isBounded)
      );
    }),
  },
  {
    name: "disk-at-the-threshold",
    cause:
      "A disk whose syncs take only 50 ms longer than the others is not reported, if the processes are " +
      "throttled for as long.",
    since: "0.8.0",
    day: "bad:158678170",
    frequency: { count: 1, among },
    explains: ofFault(
      (fault, { day, alarm }) =>
        fault.kind === "slow-disk" &&
        fault.syncMs - day.syncMs <= 100 - (day.quotaMs ?? 100) + 20 &&
        alarm.name === "fault-unreported",
    ),
  },
  {
    name: "link-within-the-throttling",
    cause:
      "If all processes are throttled, their pauses explain a round trip of up to four times that length. " +
      "So a narrow link that adds no more is not reported.",
    since: "0.8.0",
    day: "bad:391837973",
    frequency: { count: 2, among },
    explains: ofFault((fault, { day, alarm }) => {
      if (fault.kind !== "narrow" || alarm.name !== "fault-unreported") return false;
      const loads = day.phases.find((phase) => phase.fault === fault)?.loads ?? [];
      const bytes = Math.max(...loads.map((load) => load.bytes));
      const tripMs = day.roundTripMs + bytes / (125 * fault.linkMbitPerSecond);
      return tripMs <= 4 * (100 - (day.quotaMs ?? 100));
    }),
  },
  {
    name: "skipped-bad-sector",
    cause:
      "If a leader fails to read old entries for a witness that then skips them, it never reads them again. " +
      "Only a read that keeps failing is a finding, so nothing reports the leader's bad sector.",
    since: "0.9.0",
    day: "bad:1765632729",
    frequency: { count: 5, among },
    explains: ofFault(
      (fault, { day, alarm, ours }) =>
        day.hasWitness === true &&
        fault.kind === "bad-sector" &&
        fault.at === "leader" &&
        // The third member is the witness.
        fault.absent === "third" &&
        alarm.name === "fault-unreported" &&
        (ours.recovery?.catchUpMs ?? Infinity) <= 2000,
    ),
  },
  {
    name: "sole-full-disk",
    cause:
      "A sole member on a full disk frees less space from its own files than 0.7.0 does, so it refuses or " +
      "delays more writes.",
    since: "0.8.0",
    day: "bad:740457236",
    frequency: { count: 1, among },
    explains: ofFault(
      (fault, suspect) =>
        fault.kind === "full-disk" &&
        suspect.day.memberCount === 1 &&
        ["call-failed", "much-slower", "more-calls-failed", "late-to-serve"].includes(
          suspect.alarm.name,
        ) &&
        !suspect.alarm.detail.includes(" reads ") &&
        writesResume(fault, suspect),
    ),
  },
];
