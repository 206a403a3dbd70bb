import { batch, type Signal, signal } from "@preact/signals";
import type { Edit, Moment, Origin, Outline } from "../runs/run.ts";
import type { Reply, Request } from "../runs/session.ts";
import { WorkerLine } from "./line.ts";

/** A run, what was done to it, and a position in it: all that an address holds. */
export interface PlayerLocation {
  readonly origin: Origin;
  readonly edits: readonly Edit[];
  readonly position: number | undefined;
}

/** How many edits a run may have, so that its address stays one that can be passed on. */
export const editCountMax = 1000;
/** The most time that one frame stands for, in milliseconds: after a hidden tab, nothing jumps. */
const frameMsMax = 100;
/** The least time between two scenes while it plays, in milliseconds. Messages move in every frame. */
const sceneMsMin = 90;

/** Plays a run that a worker holds: the state of the page, and all that its controls do. */
export class Player {
  readonly outline: Signal<Outline | undefined> = signal();
  readonly moment: Signal<Moment | undefined> = signal();
  /** The latest moment that had a rule, or was visited: while time runs, ticks would hide it at once. */
  readonly notable: Signal<Moment | undefined> = signal();
  /** At the moment, or between it and the next. */
  readonly time: Signal<number> = signal(0);
  readonly isPlaying: Signal<boolean> = signal(false);
  readonly speed: Signal<number> = signal(1);
  readonly edits: Signal<readonly Edit[]>;
  /** Where the chapter that is being told stands in the outline. */
  readonly chapter: Signal<number> = signal(0);
  /** Why the last request has failed. */
  readonly error: Signal<string | undefined> = signal();
  readonly #line = new WorkerLine((request, reply) => this.#receive(request, reply));
  #frame = 0;
  /** When it last asked for a scene while playing. */
  #askedAt = -Infinity;

  constructor(place: PlayerLocation) {
    this.edits = signal(place.edits);
    this.#line.ask({ kind: "open", ...place });
  }

  close(): void {
    this.pause();
    this.#line.close();
  }

  /** Plays until the end of the run, or of the chapter; at the end of a chapter, it plays the next. */
  play(): void {
    const chapters = this.outline.value?.chapters ?? [];
    const chapter = this.chapter.value;
    const isOver = this.moment.value?.position === chapters[chapter]?.to;
    this.tell(isOver && chapter + 1 < chapters.length ? chapter + 1 : chapter, false);
  }

  /** Plays a chapter, from its beginning if `rewinds`. Without chapters, it just plays. */
  tell(chapter: number, rewinds: boolean): void {
    const from = this.outline.value?.chapters[chapter]?.from;
    if (rewinds && from !== undefined) this.go(from);
    this.pause();
    this.chapter.value = chapter;
    this.isPlaying.value = true;
    this.#frame = requestAnimationFrame((now) => this.#animate(now, now));
  }

  pause(): void {
    cancelAnimationFrame(this.#frame);
    this.isPlaying.value = false;
  }

  go(position: number): void {
    this.pause();
    this.#line.ask({ kind: "go", position });
  }

  step(direction: 1 | -1): void {
    this.pause();
    this.#line.ask({ kind: "step", direction });
  }

  /** Does something to the run at the position that is shown, or after the edits that are under way. */
  edit(act: Edit["act"], target: number): void {
    const underWay = this.#line.requests.filter((request) => request.kind === "edit");
    const last = underWay.at(-1)?.edit;
    const at = last === undefined ? this.moment.value?.position : last.at + 1;
    if (at === undefined) return;
    if (editsBefore(this.edits.value, at).length + underWay.length < editCountMax) {
      this.#line.ask({ kind: "edit", edit: { at, act, target } });
    } else {
      this.error.value = `a run holds at most ${editCountMax} changes: go back, or start another`;
    }
  }

  #animate(before: number, now: number): void {
    this.#frame = requestAnimationFrame((next) => this.#animate(now, next));
    const [outline, moment] = [this.outline.value, this.moment.value];
    if (outline === undefined || moment === undefined) return;
    const { isIdle } = this.#line;
    const end = outline.ending === undefined ? Infinity : outline.length;
    const until = outline.chapters[this.chapter.value]?.to ?? end;
    if (moment.position >= until) {
      if (isIdle) this.pause();
      return;
    }
    const passed = (Math.min(frameMsMax, now - before) / 1000) * outline.rate * this.speed.value;
    const time = this.time.value + passed;
    this.time.value = time;
    if (!isIdle || time < (moment.nextTime ?? 0) || now < this.#askedAt + sceneMsMin) return;
    this.#askedAt = now;
    this.#line.ask({ kind: "play", time, until });
  }

  #receive(request: Request, reply: Reply): void {
    if ("error" in reply) {
      this.pause();
      this.error.value = reply.error;
      return;
    }
    const { moment, outline = this.outline.value } = reply;
    const { position } = moment;
    batch(() => {
      this.error.value = undefined;
      this.outline.value = outline;
      this.moment.value = moment;
      if (request.kind !== "play" || isNotable(moment)) this.notable.value = moment;
      if (request.kind !== "play" || position === request.until) this.time.value = moment.time;
      if (request.kind === "edit") {
        this.edits.value = [...editsBefore(this.edits.value, request.edit.at), request.edit];
      }
      // A later request may be on its way to the chapter that was asked for.
      if (!this.#line.isIdle) return;
      const chapters = outline?.chapters ?? [];
      const told = chapters[this.chapter.value];
      if (told === undefined || position < told.from || position > told.to) {
        this.chapter.value = Math.max(
          0,
          chapters.findIndex(({ to }) => position <= to),
        );
      }
    });
  }
}

function isNotable({ rule, lines }: Moment): boolean {
  return rule !== undefined && (lines.length > 1 || lines[0]?.startsWith("tick") !== true);
}

/** The edits that have happened by `position`. */
function editsBefore(edits: readonly Edit[], position: number): readonly Edit[] {
  return edits.filter(({ at }) => at < position);
}
