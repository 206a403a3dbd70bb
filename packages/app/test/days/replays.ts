// Whether an alarm is chance. The day is played again with other seeds, by both versions, and each replay is
// a loss, a win or a tie. If the versions are equally good, a win is as likely as a loss. That is a sign test,
// and since it leaves out the ties, it is also a test of counts for an alarm that only some seeds raise.
//
// The test is sequential, as Wald's is: it ends as soon as the answer is clear, so that chance costs few plays.
import { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day } from "./day.ts";

/** `loss`: only the judged version raises the alarm. `win`: only the release does, with the sides swapped. */
export type Outcome = "loss" | "win" | "tie";

/** What the replays of an alarm have shown. The play that raised it is not among them, since it was selected. */
export interface Score {
  readonly lossCount: number;
  readonly winCount: number;
  readonly replayCount: number;
  /** Whether chance cannot explain the losses. */
  readonly isConfirmed: boolean;
}

/** The test asks whether nine in ten replays that are no tie are losses, or one in two. */
const lossShareOfHarm = 0.9;

/**
 * The likelihood ratios at which the test ends. Between equal versions, the ratio ever reaches 300 with a
 * probability of less than 1 in 300 (Ville's inequality). That takes 10 losses, or 13 after a win.
 */
const [dismissingRatio, confirmingRatio] = [0.1, 300];

/** An alarm that this many replays in a row do not raise is too rare to be confirmed. */
const quietCountMax = 12;

const replayCountMax = 64;

/** `day` with other arrivals, jitter and random numbers. Replay 0 is the day itself. */
export function replayOf(day: Day, replay: number): Day {
  if (replay === 0) return day;
  return { ...day, seed: new Draw(day.seed, 5000 + replay).below(2 ** 30) };
}

/** Asks for the outcomes of the replays from 1 on, until they confirm the alarm or dismiss it. */
export async function scoreOf(outcomeOf: (replay: number) => Promise<Outcome>): Promise<Score> {
  let [lossCount, winCount, quietCount] = [0, 0, 0];
  for (let replayCount = 1; ; replayCount++) {
    const outcome = await outcomeOf(replayCount);
    if (outcome === "loss") lossCount++;
    if (outcome === "win") winCount++;
    quietCount = outcome === "loss" ? 0 : quietCount + 1;
    const ratio = (2 * lossShareOfHarm) ** lossCount * (2 * (1 - lossShareOfHarm)) ** winCount;
    const isConfirmed = ratio >= confirmingRatio;
    const isDismissed =
      ratio <= dismissingRatio || quietCount === quietCountMax || replayCount === replayCountMax;
    if (isConfirmed || isDismissed) return { lossCount, winCount, replayCount, isConfirmed };
  }
}

/** A score, in words. */
export function describeScore({ lossCount, winCount, replayCount }: Score): string {
  return `worse in ${lossCount} and better in ${winCount} of ${replayCount} replays`;
}
