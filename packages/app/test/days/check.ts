// The check of one day. docs/internals/ordinary-days.md explains it.
import { inspect } from "node:util";
import type { Alarm, WrongResult } from "./alarm.ts";
import type { Day } from "./day.ts";
import { isFlawless, judge, judgeAgain } from "./judge.ts";
import { lastRelease } from "./releases.ts";
import { describeScore, replayOf, type Score, scoreOf } from "./replays.ts";
import { type Differences, differencesOf } from "./sum.ts";
import type { Summary } from "./summary.ts";
import { releasedVersion, type Version } from "./version.ts";

/** How a day is checked. */
export interface CheckOptions {
  /** The version that is judged. */
  readonly judged: Version;
  /** The version with which it is compared. By default, that is the last release. */
  readonly release?: Version;
  /** Whether the day goes into the sum over all days. */
  readonly isSummed?: boolean;
}

/** An alarm. It has been replayed, unless the release shares it. */
export interface Candidate extends Alarm {
  readonly score?: Score;
}

/** What the check of a day has found. It is plain data, so that a thread can send it. */
export interface Verdict {
  readonly wrongResults: readonly WrongResult[];
  readonly candidates: readonly Candidate[];
  /** What the day adds to the sum. */
  readonly differences: Differences;
}

/** Plays and judges `day`, and replays it for each alarm that the release does not share. */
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
  const { judged, release = releasedVersion(lastRelease), isSummed = false } = options;
  const ours = demandRight(await judged(day), 0);
  if (!isSummed && isFlawless(day, ours)) {
    return { wrongResults: [], candidates: [], differences: {} };
  }
  const theirs = await playOn(release, "the release", day, 0);
  const alarms = judge(day, ours, theirs);
  const shared = alarms.filter((alarm) => judgeAgain(alarm, day, theirs, ours).length > 0);
  const own = alarms.filter((alarm) => !shared.includes(alarm));
  return {
    wrongResults: [],
    candidates: [...shared, ...(await replay(day, own, judged, release))],
    differences: isSummed ? differencesOf(day, ours, theirs) : {},
  };
}

/** Gives each of `alarms` its score. */
async function replay(
  whole: Day,
  alarms: readonly Alarm[],
  judged: Version,
  release: Version,
): Promise<Candidate[]> {
  // No phase can change what has become of the calls before it.
  const phaseCount = Math.max(...alarms.map(({ load }) => (load?.phase ?? Infinity) + 1));
  const day = { ...whole, phases: whole.phases.slice(0, phaseCount) };
  const ourReplays = replaysOf(day, judged, "the judged version");
  const theirReplays = replaysOf(day, release, "the release");
  const scored = [];
  for (const alarm of alarms) {
    const score = await scoreOf(async (number) => {
      const ours = demandRight(await ourReplays(number), number);
      const theirs = await theirReplays(number);
      const isLost = judgeAgain(alarm, day, ours, theirs).length > 0;
      const isWon = judgeAgain(alarm, day, theirs, ours).length > 0;
      if (isLost === isWon) return "tie";
      return isLost ? "loss" : "win";
    });
    scored.push({ ...alarm, score });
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

/** The wrong results of a day and its confirmed alarms, each in a line that begins with its name. */
export function harmOf({ wrongResults, candidates }: Verdict): string[] {
  return [
    ...wrongResults.map(({ name, detail }) => `${name}: ${detail}`),
    ...candidates.filter(({ score }) => score?.isConfirmed === true).map(describeCandidate),
  ];
}

/** A candidate, in a line that begins with its name. */
export function describeCandidate({ name, detail, score }: Candidate): string {
  return `${name} (${score === undefined ? "the release raises it too" : describeScore(score)}): ${detail}`;
}
