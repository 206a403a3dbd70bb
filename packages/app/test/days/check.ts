// The check of one day. docs/internals/ordinary-days.md explains it.
import { inspect } from "node:util";
import type { Alarm, WrongResult } from "./alarm.ts";
import type { Day } from "./day.ts";
import { isFlawless, judge, judgeAgain } from "./judge.ts";
import { knownCauses } from "./known-causes.ts";
import { sumYardsticks, yardsticksOf } from "./releases.ts";
import { describeScore, replayOf, type Score, scoreOf } from "./replays.ts";
import { type Differences, differencesOf } from "./sum.ts";
import type { Summary } from "./summary.ts";
import { causeOf, type KnownCause } from "./suspect.ts";
import { releasedVersion, type Version } from "./version.ts";

/** How a day is checked. */
export interface CheckOptions {
  /** The version that is judged. */
  readonly judged: Version;
  /** The releases with which it is compared, by their names. By default, those are the day's yardsticks. */
  readonly releases?: Readonly<Record<string, Version>>;
  /** Whether the day goes into the sum over all days. */
  readonly isSummed?: boolean;
  readonly causes?: readonly KnownCause[];
}

/** An alarm beside one release. It has been replayed, unless the release shares it, or its cause is known. */
export interface Candidate extends Alarm {
  readonly release: string;
  readonly isShared: boolean;
  readonly cause?: string | undefined;
  readonly score?: Score;
}

/** What the check of a day has found. It is plain data, so that a thread can send it. */
export interface Verdict {
  readonly wrongResults: readonly WrongResult[];
  readonly candidates: readonly Candidate[];
  /** What the day adds to the sum, by release. */
  readonly differences: Readonly<Record<string, Differences>>;
}

/** Plays and judges `day`, and replays it for each alarm that has no known cause. */
export async function checkDay(day: Day, options: CheckOptions): Promise<Verdict> {
  try {
    return await compare(day, options);
  } catch (error) {
    const wrongResults =
      error instanceof WrongPlay
        ? error.results
        : [{ name: "broken", detail: inspect(error) } as const];
    return { wrongResults, candidates: [], differences: {} };
  }
}

/** Ends the check of a day, since a wrong result needs no comparison. */
class WrongPlay extends Error {
  readonly results: readonly WrongResult[];

  constructor(results: readonly WrongResult[]) {
    super("a play has wrong results");
    this.results = results;
  }
}

function demandRight(summary: Summary, replayNumber: number): Summary {
  if (summary.wrongResults.length === 0) return summary;
  const where = replayNumber === 0 ? "" : `in replay ${replayNumber}, `;
  throw new WrongPlay(summary.wrongResults.map((one) => ({ ...one, detail: where + one.detail })));
}

async function compare(day: Day, options: CheckOptions): Promise<Verdict> {
  const { judged, releases = yardstickVersionsOf(day), isSummed, causes = knownCauses } = options;
  const ours = demandRight(await judged(day), 0);
  const raised: Candidate[] = [];
  const differences: Record<string, Differences> = {};
  for (const [release, version] of Object.entries(releases)) {
    const isInSum = isSummed === true && sumYardsticks.includes(release);
    if (!isInSum && isFlawless(day, ours)) continue;
    const theirs = await playOn(version, release, day, 0);
    if (isInSum) differences[release] = differencesOf(day, ours, theirs);
    for (const alarm of judge(day, ours, theirs)) {
      const isShared = judgeAgain(alarm, day, theirs, ours).length > 0;
      const known = causeOf(causes, release, { day, alarm, ours, theirs });
      raised.push({ ...alarm, release, isShared, cause: isShared ? undefined : known?.name });
    }
  }
  const open = raised.filter(({ isShared, cause }) => !isShared && cause === undefined);
  const scored = await replay(day, open, { judged, releases, causes });
  const candidates = [...raised.filter((one) => !open.includes(one)), ...scored];
  return { wrongResults: [], candidates, differences };
}

/** Gives each of `candidates` its score. */
async function replay(
  whole: Day,
  candidates: readonly Candidate[],
  { judged, releases, causes }: Required<Omit<CheckOptions, "isSummed">>,
): Promise<Candidate[]> {
  // No phase can change what has become of the calls before it.
  const phaseCount = Math.max(...candidates.map(({ load }) => (load?.phase ?? Infinity) + 1));
  const day = { ...whole, phases: whole.phases.slice(0, phaseCount) };
  const ourReplays = replaysOf(day, judged, "the judged version");
  const scored = [];
  for (const [release, version] of Object.entries(releases)) {
    const theirReplays = replaysOf(day, version, release);
    for (const candidate of candidates.filter((one) => one.release === release)) {
      const score = await scoreOf(async (number) => {
        const ours = demandRight(await ourReplays(number), number);
        const theirs = await theirReplays(number);
        const isLost = judgeAgain(candidate, day, ours, theirs).some(
          (alarm) => causeOf(causes, release, { day, alarm, ours, theirs }) === undefined,
        );
        const isWon = judgeAgain(candidate, day, theirs, ours).length > 0;
        if (isLost === isWon) return "tie";
        return isLost ? "loss" : "win";
      });
      scored.push({ ...candidate, score });
    }
  }
  return scored;
}

/** Each replay is played once, however many alarms ask for it. */
function replaysOf(day: Day, version: Version, name: string): (number: number) => Promise<Summary> {
  const summaries: Promise<Summary>[] = [];
  return (number) => (summaries[number] ??= playOn(version, name, day, number));
}

/** Plays a replay of `day`, or the day itself if `number` is 0. An error names the version. */
function playOn(version: Version, name: string, day: Day, number: number): Promise<Summary> {
  return version(replayOf(day, number)).catch((cause: unknown) => {
    const what = number === 0 ? "the day" : `replay ${number}`;
    throw new Error(`${name} cannot play ${what}`, { cause });
  });
}

function yardstickVersionsOf(day: Day): Record<string, Version> {
  return Object.fromEntries(yardsticksOf(day).map((name) => [name, releasedVersion(name)]));
}

/** The wrong results of a day and its confirmed alarms, each in a line that begins with its name. */
export function harmOf({ wrongResults, candidates }: Verdict): string[] {
  return [
    ...wrongResults.map(({ name, detail }) => `${name}: ${detail}`),
    ...candidates.filter(({ score }) => score?.isConfirmed === true).map(describeCandidate),
  ];
}

/** A candidate, in a line that begins with its name. */
export function describeCandidate({ name, release, detail, cause, score }: Candidate): string {
  const unplayed = cause === undefined ? "which raises it too" : `the known cause ${cause}`;
  return `${name} beside ${release} (${score === undefined ? unplayed : describeScore(score)}): ${detail}`;
}
