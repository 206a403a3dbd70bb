import { type Cast, nameFailure } from "@quorate/sim";
import type { Reel } from "../runs/reel.ts";
import type { Chapter, Edit, Ending, Moment, Outline, Run } from "../runs/run.ts";
import { Autopilot } from "./autopilot.ts";
import type { Camera } from "./camera.ts";

/** How much time passes in a second: a message takes about one. */
const pace = 160;
/** How far the future is filmed at a time. */
const horizon = 45 * pace;
/** The most steps that the autopilot adds to a run. */
export const addedCountMax = 50_000;

/** What was filmed before a visitor changed anything. */
export interface Footage {
  readonly title: string;
  readonly cast: Cast;
  readonly camera: Camera;
  readonly chapters: readonly Chapter[];
  /** Undefined if the run goes on by itself. */
  readonly ending: Ending | undefined;
}

/** A run of the core on a stage. It can be changed at any position, and goes on by itself from there. */
export class StageRun implements Run {
  readonly #footage: Footage;
  readonly #reel: Reel;
  #chapters: readonly Chapter[];
  #ending: Ending | undefined;
  /** Undefined while the run has an ending. */
  #autopilot: Autopilot | undefined;
  readonly #lengthMax: number;

  constructor(footage: Footage) {
    const { camera, cast, chapters, ending } = footage;
    this.#footage = footage;
    this.#reel = camera.reel;
    this.#chapters = chapters;
    this.#ending = ending;
    this.#lengthMax = this.#reel.length + addedCountMax;
    if (ending !== undefined) return;
    this.#autopilot = new Autopilot(camera, this.#reel.length, cast);
    this.#filmBeyond(this.#reel.now);
  }

  outline(): Outline {
    const { length, marks } = this.#reel;
    const [chapters, ending] = [this.#chapters, this.#ending];
    return { title: this.#footage.title, length, pace, marks, chapters, ending, isEditable: true };
  }

  momentAt(position: number): Moment {
    if (position > this.#reel.length) {
      this.#filmWhile(() => this.#reel.length < position);
      this.#filmBeyond(this.#reel.now);
    }
    return this.#reel.momentAt(position);
  }

  positionAt(time: number): number {
    if (time >= this.#reel.now - horizon / 4) this.#filmBeyond(time);
    return this.#reel.positionAt(time);
  }

  beside(position: number, direction: 1 | -1): number {
    const next = this.#reel.beside(position, direction);
    if (next < this.#reel.length) return next;
    this.#filmBeyond(this.#reel.now);
    return this.#reel.beside(position, direction);
  }

  /** Throws a `RangeError` at an edit from whose position the run cannot go on. */
  edit(edits: readonly Edit[]): void {
    for (const edit of edits) this.#branch(edit);
    this.#filmBeyond(this.#reel.now);
  }

  #branch(edit: Edit): void {
    const { at } = edit;
    const { camera, cast } = this.#footage;
    this.#filmWhile(() => this.#reel.length < at);
    if (at > this.#reel.length || at >= this.#lengthMax) {
      throw new RangeError(`nothing can be changed after step ${at}: the run is not that long`);
    }
    if (at >= (this.#ending?.failure?.position ?? Infinity)) {
      throw new RangeError(`nothing can be changed after step ${at}: the run has failed by then`);
    }
    const goesOn = at === this.#reel.length ? this.#autopilot : undefined;
    const autopilot = goesOn ?? new Autopilot(camera, at, cast);
    this.#autopilot = autopilot;
    this.#ending = undefined;
    this.#chapters = [];
    this.#film(() => autopilot.perform(edit));
  }

  #filmBeyond(time: number): void {
    this.#filmWhile(() => this.#reel.now < time + horizon);
  }

  #filmWhile(condition: () => boolean): void {
    while (this.#autopilot !== undefined && condition()) {
      const autopilot = this.#autopilot;
      if (this.#reel.length < this.#lengthMax) this.#film(() => autopilot.advance());
      else {
        this.#end({
          text: "The run is as long as it can be. Go back, or start another.",
          failure: undefined,
        });
      }
    }
  }

  #film(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#end(failedEnding(this.#footage.camera, error));
    }
  }

  #end(ending: Ending): void {
    this.#ending = ending;
    this.#autopilot = undefined;
  }
}

/** Ends the shot in which `error` was thrown, and marks it. */
export function failedEnding(camera: Camera, error: unknown): Ending {
  camera.end();
  // What has not arrived is not lost: the run is just over.
  for (const packet of camera.reel.packetsAt(camera.reel.length)) packet.isLost = false;
  const name = nameFailure(error);
  camera.reel.mark("failure", `${name} fails`);
  const text = error instanceof Error ? error.message : name;
  return { text, failure: { position: camera.reel.length, name } };
}
