import { Handover } from "./handover.ts";
import { type NodeImage, stateOfImage } from "./image.ts";
import type { RaftOptions } from "./options.ts";
import type { RaftState } from "./state.ts";

/** A state to continue from, passed in place of options, so that copies can use the constructor too. */
export class Continuation implements RaftOptions {
  readonly seed: number;
  readonly state: RaftState;
  readonly handover: Handover;

  constructor(state: RaftState, handover: Handover) {
    this.seed = state.options.seed;
    this.state = state;
    this.handover = handover;
  }

  /** Continues from `image`, which must hold the whole log. */
  static fromImage(image: NodeImage): Continuation {
    const state = stateOfImage(image);
    return new Continuation(state, Handover.fromImage(state, image.handover));
  }
}
