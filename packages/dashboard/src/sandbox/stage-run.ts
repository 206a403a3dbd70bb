import { type Cast, nameFailure } from "@quorate/sim";
import type { Recording } from "../runs/recording.ts";
import type { Chapter, Edit, Ending, Moment, Outline, Run } from "../runs/run.ts";
import { Autopilot } from "./autopilot.ts";
import type { StageRecorder } from "./stage-recorder.ts";

/** How much time passes in a second: a message takes about one. */
const rate = 160;
/** How far the future is recorded at a time. */
const horizon = 45 * rate;
/** The most steps that the autopilot adds to a run. */
export const addedCountMax = 50_000;

/** What was recorded before a visitor changed anything. */
export interface BaseRun {
  readonly title: string;
  readonly cast: Cast;
  readonly recorder: StageRecorder;
  readonly chapters: readonly Chapter[];
  /** Undefined if the run goes on by itself. */
  readonly ending: Ending | undefined;
}

/** A run of the core on a stage. It can be changed at any position, and goes on by itself from there. */
export class StageRun implements Run {
  readonly #base: BaseRun;
  readonly #recording: Recording;
  #chapters: readonly Chapter[];
  #ending: Ending | undefined;
  /** Undefined while the run has an ending. */
  #autopilot: Autopilot | undefined;
  readonly #lengthMax: number;

  constructor(base: BaseRun) {
    const { recorder, cast, chapters, ending } = base;
    this.#base = base;
    this.#recording = recorder.recording;
    this.#chapters = chapters;
    this.#ending = ending;
    this.#lengthMax = this.#recording.length + addedCountMax;
    if (ending !== undefined) return;
    this.#autopilot = new Autopilot(recorder, this.#recording.length, cast);
    this.#recordBeyond(this.#recording.now);
  }

  outline(): Outline {
    const { length, marks } = this.#recording;
    const [chapters, ending] = [this.#chapters, this.#ending];
    return { title: this.#base.title, length, rate, marks, chapters, ending, isEditable: true };
  }

  momentAt(position: number): Moment {
    if (position > this.#recording.length) {
      this.#recordWhile(() => this.#recording.length < position);
      this.#recordBeyond(this.#recording.now);
    }
    return this.#recording.momentAt(position);
  }

  positionAt(time: number): number {
    if (time >= this.#recording.now - horizon / 4) this.#recordBeyond(time);
    return this.#recording.positionAt(time);
  }

  beside(position: number, direction: 1 | -1): number {
    const next = this.#recording.beside(position, direction);
    if (next < this.#recording.length) return next;
    this.#recordBeyond(this.#recording.now);
    return this.#recording.beside(position, direction);
  }

  /** Throws a `RangeError` at an edit from whose position the run cannot go on. */
  edit(edits: readonly Edit[]): void {
    for (const edit of edits) this.#branch(edit);
    this.#recordBeyond(this.#recording.now);
  }

  #branch(edit: Edit): void {
    const { at } = edit;
    const { recorder, cast } = this.#base;
    this.#recordWhile(() => this.#recording.length < at);
    if (at > this.#recording.length || at >= this.#lengthMax) {
      throw new RangeError(`nothing can be changed after step ${at}: the run is not that long`);
    }
    if (at >= (this.#ending?.failure?.position ?? Infinity)) {
      throw new RangeError(`nothing can be changed after step ${at}: the run has failed by then`);
    }
    const goesOn = at === this.#recording.length ? this.#autopilot : undefined;
    const autopilot = goesOn ?? new Autopilot(recorder, at, cast);
    this.#autopilot = autopilot;
    this.#ending = undefined;
    this.#chapters = [];
    this.#record(() => autopilot.perform(edit));
  }

  #recordBeyond(time: number): void {
    this.#recordWhile(() => this.#recording.now < time + horizon);
  }

  #recordWhile(condition: () => boolean): void {
    while (this.#autopilot !== undefined && condition()) {
      const autopilot = this.#autopilot;
      if (this.#recording.length < this.#lengthMax) this.#record(() => autopilot.advance());
      else {
        this.#end({
          text: "The run is as long as it can be. Go back, or start another.",
          failure: undefined,
        });
      }
    }
  }

  #record(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#end(failedEnding(this.#base.recorder, error));
    }
  }

  #end(ending: Ending): void {
    this.#ending = ending;
    this.#autopilot = undefined;
  }
}

/** Ends the recorded step in which `error` was thrown, and marks it. */
export function failedEnding(recorder: StageRecorder, error: unknown): Ending {
  recorder.end();
  // What has not arrived is not lost: the run is just over.
  for (const packet of recorder.recording.packetsAt(recorder.recording.length)) {
    packet.isLost = false;
  }
  const name = nameFailure(error);
  recorder.recording.mark("failure", `${name} fails`);
  const text = error instanceof Error ? error.message : name;
  return { text, failure: { position: recorder.recording.length, name } };
}
