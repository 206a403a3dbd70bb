import { none, shown } from "@quorate/core";
import {
  nameWholeFailure,
  playWhole,
  SimFailure,
  simulateWhole,
  type WholeObserver,
  type WholeService,
  wholeServiceOf,
} from "@quorate/sim";
import type { Ending, Outline, Run } from "../runs/run.ts";
import { WholeRecorder } from "./whole-recorder.ts";

/** How many ticks pass in a second at normal speed. */
const ticksPerSecond = 1;

/** A seed of `quorate sim --level whole` as a run. Without a service, the seed decides. */
export function wholeSeedRun(seed: number, wanted: WholeService | undefined): Promise<Run> {
  const service = wanted ?? wholeServiceOf(seed);
  return record(`Seed ${seed}: whole replicas of the ${service}`, async (observer) => {
    try {
      await simulateWhole(seed, { service, observer });
      return {};
    } catch (error) {
      if (error instanceof SimFailure && error.cause instanceof Error) {
        return { failure: error.cause };
      }
      throw error;
    }
  });
}

/** A scenario of the whole level as a run. Rejects with a `ScenarioError` if the text is none. */
export function wholeScenarioRun(text: string): Promise<Run> {
  return record("A scenario of whole replicas", (observer) => playWhole(text, { observer }));
}

/** How a run ended, and how it was meant to. */
interface Result {
  readonly failure?: Error;
  readonly expect?: string;
}

/** Records all of a run. Rejects with a `RangeError` if it is too long for a recording. */
async function record(
  title: string,
  play: (observer: WholeObserver) => Promise<Result>,
): Promise<Run> {
  const recorder = new WholeRecorder();
  const result = await play((sight, timeMs) => recorder.see(sight, timeMs));
  recorder.finish();
  const ending = endOn(recorder, result);
  const { recording, tickMs } = recorder;
  const { length, marks } = recording;
  const rate = Math.max(1, tickMs) * ticksPerSecond;
  const outline: Outline = { title, length, rate, marks, chapters: [], ending, isEditable: false };
  return {
    outline: () => outline,
    momentAt: (position) => recording.momentAt(position),
    positionAt: (time) => recording.positionAt(time),
    beside: (position, direction) => recording.beside(position, direction),
  };
}

/** Adds the failure as the last step. If it is that the recording is full, this throws again. */
function endOn(recorder: WholeRecorder, { failure, expect }: Result): Ending {
  const name = failure === undefined ? "holds" : nameWholeFailure(failure);
  const surprise =
    expect === undefined || expect === name ? "" : ` The scenario expects ${shown(expect)}.`;
  if (failure === undefined) {
    return { text: `The run ends, and no checker objects.${surprise}`, failure: undefined };
  }
  const [line = ""] = failure.message.split("\n");
  recorder.note(none, line);
  recorder.recording.mark("failure", line);
  return {
    text: `The run fails: ${failure.message.replace(/\.?$/, ".")}${surprise}`,
    failure: { position: recorder.recording.length, name },
  };
}
