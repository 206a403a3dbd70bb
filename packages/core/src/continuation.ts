import { ReadyTracker } from "./ready-tracker.ts";
import type { NodeId } from "./ids.ts";
import { type NodeImage, stateOfImage } from "./image.ts";
import { newState } from "./new-state.ts";
import type { RaftOptions } from "./options.ts";
import type { RaftState } from "./state.ts";

/** A state to continue from, passed in place of options, so that copies can use the constructor too. */
export class Continuation implements RaftOptions {
  readonly seed: number;
  readonly state: RaftState;
  readonly tracker: ReadyTracker;

  constructor(state: RaftState, tracker: ReadyTracker) {
    this.seed = state.options.seed;
    this.state = state;
    this.tracker = tracker;
  }

  /**
   * The start of a node that has a source of `random` numbers. Unless `options` give a seed, the ids of its
   * reads come from that source, so that a late answer to an earlier run confirms no read of this one.
   * Empty storage is no exception, since a follower can forward a read before its first write is durable.
   */
  static withRandom(
    id: NodeId,
    peers: readonly NodeId[],
    options: RaftOptions,
    random: { uint32(): number },
  ): Continuation {
    const state = newState(id, peers, options);
    if (typeof options.seed !== "number") {
      state.nextReadId = 1 + random.uint32() * 2 ** 20 + (random.uint32() >>> 12);
    }
    return new Continuation(state, new ReadyTracker(state));
  }

  /** Continues from `image`, which must hold the whole log. */
  static fromImage(image: NodeImage): Continuation {
    const state = stateOfImage(image);
    return new Continuation(state, ReadyTracker.fromImage(state, image.handover));
  }
}
