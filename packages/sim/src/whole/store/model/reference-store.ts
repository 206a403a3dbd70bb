import type { Entry, LogIndex } from "@quorate/core";
import { decodeSessionCommand } from "@quorate/runtime";
import { decodeStoreCommand } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { NaiveSessions } from "../../apps/kv-model.ts";
import { carryOut, type Command, type Effect } from "./command.ts";
import { firstState, orRefusal, Refusal, type State } from "./state.ts";

/** A moment, by the clock of the world and by the `FastestClock`. */
export interface Time {
  readonly worldMs: number;
  readonly fastestMs: number;
}

/** A command that was committed, and what the model made of it. */
export interface Step {
  readonly index: LogIndex;
  readonly command: Command;
  /** The format that its entry begins with. Versions that do not know it stop there. */
  readonly format: number;
  /** Whether it came in a session or under a key, as everything does that is asked of a `RawStore`. */
  readonly isAsked: boolean;
  /** When the first node began to apply it. */
  readonly time: Time;
  readonly before: State;
  readonly state: State;
  readonly result: Effect["result"] | Refusal;
}

/**
 * The truth about a store: the model, which gets each entry just before the first node applies it. Nobody
 * can know of a step earlier, and every linearizable call that is made later must.
 */
export class ReferenceStore {
  readonly now: () => Time;
  readonly steps: Step[] = [];
  readonly #sessions = new NaiveSessions();
  #index: LogIndex = 0;

  constructor(now: () => Time) {
    this.now = now;
  }

  get state(): State {
    return this.steps.at(-1)?.state ?? firstState;
  }

  /** The state after the entry at `index`. */
  stateAt(index: LogIndex): State {
    return this.steps.findLast((step) => step.index <= index)?.state ?? firstState;
  }

  /** How many steps there are up to the entry at `index`. */
  placeOf(index: LogIndex): number {
    return this.steps.findLastIndex((step) => step.index <= index) + 1;
  }

  /** The state after `place` steps, and all later ones. */
  statesSince(place: number): readonly State[] {
    return [...this.steps.slice(place).map(({ before }) => before), this.state];
  }

  /** A node is about to apply `entry`. Returns the steps that are new. */
  take(entry: Entry): readonly Step[] {
    const { index, data } = entry;
    if (index <= this.#index) return [];
    this.#index = index;
    const admission = this.#sessions.admit(entry);
    if (admission instanceof Uint8Array) return [];
    admission.done(new Uint8Array(0));
    const decoded = decodeStoreCommand(admission.command.slice());
    if (decoded.kind === "malformed" || decoded.kind === "unsupported") {
      throw new Violation("contract", `the command at ${index} is ${decoded.kind}`);
    }
    const isAsked = decodeSessionCommand(data).kind !== "plain";
    const format = admission.command[0] ?? 0;
    return (decoded.kind === "steps" ? decoded.steps : [decoded]).map((command) => {
      const before = this.state;
      const effect = orRefusal(() => carryOut(before, command, entry));
      const { state, result } =
        effect instanceof Refusal ? { state: effect.state ?? before, result: effect } : effect;
      const step = { index, command, format, isAsked, time: this.now(), before, state, result };
      this.steps.push(step);
      return step;
    });
  }
}
