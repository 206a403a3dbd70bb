import { messageOf } from "@quorate/core";
import type { Edit, Moment, Origin, Outline, Run } from "./run.ts";

/** What the page asks of the worker that holds its run. Each request gets one reply. */
export type Request =
  /** Without a position, it opens at the failure, the first chapter, or the beginning. */
  | {
      readonly kind: "open";
      readonly origin: Origin;
      readonly edits: readonly Edit[];
      readonly position: number | undefined;
    }
  | { readonly kind: "go"; readonly position: number }
  /** Goes to `time`, but not beyond the position `until`. */
  | { readonly kind: "play"; readonly time: number; readonly until: number }
  | { readonly kind: "step"; readonly direction: 1 | -1 }
  | { readonly kind: "edit"; readonly edit: Edit };

/** Where a request has led, with the outline if that has changed; or why it has failed. */
export type Reply =
  | { readonly moment: Moment; readonly outline: Outline | undefined }
  | { readonly error: string };

/** One run, and a position in it. */
export class Session {
  readonly #open: (origin: Origin) => Promise<Run>;
  #run: Run | undefined;
  #position = 0;
  #outline: Outline | undefined;

  constructor(open: (origin: Origin) => Promise<Run>) {
    this.#open = open;
  }

  /** Never rejects. The next request must wait for the reply. */
  async answer(request: Request): Promise<Reply> {
    try {
      if (request.kind === "open") this.#run = await this.#open(request.origin);
      const run = this.#run;
      if (run === undefined) return { error: "no run is open" };
      const moment = run.momentAt(this.#positionAfter(run, request));
      const outline = run.outline();
      const isNew =
        request.kind === "open" ||
        request.kind === "edit" ||
        outline.length !== this.#outline?.length ||
        outline.ending?.text !== this.#outline.ending?.text;
      this.#position = moment.position;
      this.#outline = outline;
      return { moment, outline: isNew ? outline : undefined };
    } catch (error) {
      return { error: messageOf(error) };
    }
  }

  #positionAfter(run: Run, request: Request): number {
    switch (request.kind) {
      case "open": {
        const last = request.edits.at(-1);
        if (last !== undefined) change(run, request.edits);
        const { ending, chapters } = run.outline();
        const start = last === undefined ? chapters[0]?.from : last.at + 1;
        return request.position ?? ending?.failure?.position ?? start ?? run.positionAt(0);
      }
      case "go":
        return request.position;
      case "play":
        return Math.min(request.until, run.positionAt(request.time));
      case "step":
        return run.beside(this.#position, request.direction);
      case "edit":
        change(run, [request.edit]);
        return request.edit.at + 1;
    }
  }
}

function change(run: Run, edits: readonly Edit[]): void {
  if (run.edit === undefined) throw new RangeError("this kind of run cannot be changed");
  run.edit(edits);
}
