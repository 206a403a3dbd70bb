import { type FrameFate, frameNameOf, type Link } from "../ports/network-deps.ts";
import type { Decision, WorldEvent } from "./decision.ts";
import type { Microseconds } from "../ports/timeline.ts";

/**
 * The only way in which a run can differ from a calm one. When recording, it stores every decision that is
 * made; when replaying, it makes exactly those of a list, whatever happens in the run.
 */
export class Decisions {
  /** All decisions so far, or all those to be replayed. */
  readonly list: readonly Decision[];
  readonly #made: Decision[] | undefined;
  readonly #fates = new Map<string, FrameFate>();
  #isCalm = false;

  /** Replays `script` if there is one; otherwise records. */
  constructor(script?: readonly Decision[]) {
    if (script === undefined) {
      this.#made = [];
      this.list = this.#made;
      return;
    }
    this.list = script;
    for (const decision of script) {
      if (decision.kind !== "frame") continue;
      this.#fates.set(frameNameOf(decision.link, decision.number), decision.fate);
    }
  }

  /** Records something that was decided to happen now. Only while recording. */
  record(at: Microseconds, what: WorldEvent): void {
    this.#made?.push({ kind: "at", at, what });
  }

  /** Returns the fate of a frame: from the list when replaying, otherwise from `draw`. */
  fate(link: Link, number: number, draw: () => FrameFate | undefined): FrameFate | undefined {
    if (this.#isCalm) return undefined;
    if (this.#made === undefined) {
      return this.#fates.size === 0 ? undefined : this.#fates.get(frameNameOf(link, number));
    }
    const fate = draw();
    if (fate !== undefined) {
      const { from, to } = link;
      this.#made.push({ kind: "frame", link: { from, to }, number, fate });
    }
    return fate;
  }

  /** Makes no more decisions. */
  end(): void {
    this.#isCalm = true;
  }
}
