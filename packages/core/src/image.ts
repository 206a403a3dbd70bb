import { membersOf, votersOf } from "./conf-state.ts";
import { copyRole } from "./copy-state.ts";
import type { HandoverImage } from "./ready-tracker.ts";
import type { LogIndex } from "./ids.ts";
import { Log, type LogImage } from "./log.ts";
import { Outbox, type OutboxImage } from "./outbox.ts";
import { SeededRandom } from "./random.ts";
import type { RaftState } from "./state.ts";

/** The parts of a state that its image holds in another form, or that follow from the rest. */
type Derived = "log" | "outbox" | "random" | "voters" | "peers";

/**
 * A node's whole state as a value that can be stored: a node created from it behaves the same on
 * every call from then on. See `RaftState` for the fields.
 */
export interface NodeImage extends Omit<RaftState, Derived> {
  readonly log: LogImage;
  readonly outbox: OutboxImage;
  /** The state of the node's random numbers. See `SeededRandom.state`. */
  readonly randomState: number;
  readonly handover: HandoverImage;
}

/**
 * The image of `state` and `tracker`. It holds the log's entries from `from` on, and any earlier
 * ones whose kind or length the node may still look at; of the others, only their terms. Shares
 * with the node only what never changes.
 */
export function imageOf(state: RaftState, tracker: HandoverImage, from: LogIndex): NodeImage {
  const { log, outbox, random, voters: _voters, peers: _peers, ...rest } = state;
  return {
    ...rest,
    role: copyRole(state.role),
    log: log.image(Math.min(from, firstWanted(state))),
    outbox: outbox.copy(),
    randomState: random.state,
    handover: tracker,
  };
}

/** The first entry that the node may still have to count, write, apply or announce. */
function firstWanted({
  appliedIndex,
  commitIndex,
  handedHardState,
  ...state
}: RaftState): LogIndex {
  const { handedIndex, persistedIndex } = state.log;
  const behind = Math.min(appliedIndex, commitIndex, handedIndex, persistedIndex);
  const { persistedHardState } = state;
  return Math.min(behind, handedHardState.commitIndex, persistedHardState.commitIndex) + 1;
}

/** The state that `image` describes. Its log must be complete. */
export function stateOfImage(image: NodeImage): RaftState {
  const { log, outbox, randomState, handover: _handover, ...rest } = image;
  return {
    ...rest,
    role: copyRole(image.role),
    voters: votersOf(image.confState),
    peers: membersOf(image.confState).filter((id) => id !== image.id),
    log: Log.fromImage(log),
    outbox: Outbox.fromImage(outbox),
    random: SeededRandom.at(randomState),
  };
}
