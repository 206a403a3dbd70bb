import { type NodeId, RaftNode, type RaftOptions } from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import { type Bound, validateBound } from "./bound.ts";
import { Counterexample } from "./counterexample.ts";
import { Frontier } from "./frontier.ts";
import type { HostFlaw } from "./host-step.ts";
import type { CreateNode } from "./model-node.ts";
import { type GroupStep, replay, type Replayed } from "./replay.ts";
import { Space, stateLengthMax } from "./space.ts";
import { nowhere, StateSet } from "./state-set.ts";
import type { Hash } from "./text-hash.ts";

/** How to explore. */
export interface ExploreOptions {
  /**
   * The maximum number of different states to keep. Each takes about 24 bytes, and another 100 while it waits
   * to be explored.
   *
   * @default 10 million
   */
  readonly statesMax?: number;

  /**
   * How many inputs a node may accumulate before its host asks it for a Ready, at least 1. With 1,
   * the host asks after each input. With more, one Ready can result from several inputs, and there
   * are many more states.
   *
   * @default 1
   */
  readonly gatherMax?: number;

  /**
   * How many writes of a node may be in progress at once. When one more is requested, the oldest
   * completes immediately. With 0, a write completes as soon as it is requested, and a crash loses
   * nothing.
   *
   * @default `Infinity`
   */
  readonly writesMax?: number;

  /** Options of the nodes, instead of `modelOptions`. */
  readonly raft?: RaftOptions;

  /** Creates the nodes, so that tests can use broken ones. The default creates a `RaftNode`. */
  readonly createNode?: CreateNode;

  /** A deliberate defect in every host, for tests of the invariants. */
  readonly flaw?: HostFlaw;

  /** Called with the current report after every 65,536 explored states. */
  readonly onProgress?: (progress: ExploreReport) => void;
}

/** What an exploration has covered. */
export interface ExploreReport {
  readonly bound: Bound;
  /** Whether all schedules within the bound were covered, whatever their length. */
  readonly complete: boolean;
  /** All schedules of up to this many steps were covered. */
  readonly depth: number;
  /** The number of different states found; states that differ only in the names of the nodes count once. */
  readonly states: number;
  /** The number of steps taken, from all explored states. */
  readonly transitions: number;
  /** The number of states that were found but not explored. */
  readonly waiting: number;
  /**
   * The number of different states of a single node with its host. `messages` is the number of
   * different messages.
   */
  readonly seats: number;
  readonly messages: number;
  /** With `Bound.timeouts`, how many different steps of hosts have shown each `Situation`. @internal */
  readonly situations?: ReadonlyMap<string, number>;
}

/**
 * The options of explored nodes. Timers never fire by themselves, since a campaign or a heartbeat at any
 * moment is a separate step. There is no pre-vote and no check-quorum. Each
 * message carries one entry, so that two entries can be separated.
 */
export const modelOptions: RaftOptions = {
  electionTimeoutTicks: 2 ** 40,
  heartbeatTicks: 1,
  preVote: false,
  checkQuorum: false,
  messageBytesMax: 1,
  seed: 1,
};

const progressInterval = 65_536;

/**
 * Searches all schedules of a small group of real nodes, breadth first, and checks every step. Within the
 * bound, messages are lost, delayed and reordered without limit, nodes campaign and send heartbeats at any
 * moment, and disks complete their writes at any moment, or lose them in a crash. Throws a `Counterexample`
 * with the shortest schedule that violates an invariant.
 *
 * `docs/internals/models.md` says what is left out.
 */
export function explore(bound: Bound, options: ExploreOptions = {}): ExploreReport {
  validateBound(bound);
  return new Exploration(bound, options).run();
}

class Exploration {
  readonly #bound: Bound;
  readonly #onProgress: ExploreOptions["onProgress"];
  readonly #space: Space;
  readonly #seen: StateSet;
  readonly #frontier = new Frontier();
  readonly #state = new Int32Array(stateLengthMax);
  readonly #next = new Int32Array(stateLengthMax);
  #depth = 0;
  #transitions = 0;
  #isCut = false;

  constructor(bound: Bound, options: ExploreOptions) {
    const voters: NodeId[] = Array.from(
      { length: bound.founders ?? bound.nodes },
      (_, offset) => offset + 1,
    );
    const hasTimers = bound.timeouts !== undefined;
    const create =
      options.createNode ?? newCreator({ ...(hasTimers ? {} : modelOptions), ...options.raft });
    const {
      gatherMax = 1,
      writesMax = Infinity,
      flaw,
      statesMax = 10_000_000,
      onProgress,
    } = options;
    const isSet = bound.duplicates === Infinity;
    this.#bound = bound;
    this.#onProgress = onProgress;
    this.#space = new Space(bound, {
      voters,
      create,
      gatherMax,
      writesMax,
      flaw,
      isSet,
      hasTimers,
    });
    this.#seen = new StateSet(statesMax);
  }

  run(): ExploreReport {
    const length = this.#space.writeFirst(this.#state);
    const { low, high } = this.#space.hashOf(this.#state, length);
    this.#seen.add(low, high, nowhere);
    this.#frontier.push(this.#state, length);
    let explored = 0;
    while (this.#frontier.count > 0 && !this.#isCut) {
      const level = this.#frontier.count;
      for (let left = level; left > 0 && !this.#isCut; left--) {
        this.#exploreNext();
        explored += 1;
        if (explored % progressInterval === 0) this.#onProgress?.(this.#report());
      }
      if (!this.#isCut && this.#frontier.count > 0) this.#depth += 1;
    }
    return this.#report();
  }

  #exploreNext(): void {
    const length = this.#frontier.shift(this.#state);
    const number = this.#state[0] ?? 0;
    try {
      this.#space.expand(this.#state, length, (low, high) => this.#visit(number, low, high));
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      throw this.#retrace(number, error);
    }
  }

  #visit(from: number, low: number, high: number): void {
    this.#transitions += 1;
    if (this.#seen.isFull) {
      this.#isCut = true;
      return;
    }
    const number = this.#seen.add(low, high, from);
    if (number === nowhere) return;
    this.#frontier.push(this.#next, this.#space.writeNext(this.#next, number));
  }

  #report(): ExploreReport {
    return {
      bound: this.#bound,
      complete: !this.#isCut && this.#frontier.count === 0,
      depth: this.#depth,
      states: this.#seen.count,
      transitions: this.#transitions,
      waiting: this.#frontier.count,
      seats: this.#space.hostTable.hosts.count,
      messages: this.#space.hostTable.messages.count,
      ...(this.#bound.timeouts === undefined
        ? {}
        : { situations: this.#space.hostTable.situations }),
    };
  }

  /**
   * Repeats the steps to state `number`, recording all of them this time, takes the step that violates the
   * invariant, and removes the steps that are not needed. The nodes may have other names than before, but the
   * same ones in all steps.
   */
  #retrace(number: number, violation: Violation): Counterexample {
    this.#space.keepsSilent = true;
    const steps: GroupStep[] = [];
    let length = this.#space.writeFirst(this.#state);
    for (const hash of this.#seen.pathTo(number)) length = this.#follow(length, hash, steps);
    try {
      this.#space.expand(this.#state, length, () => {});
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      steps.push(this.#space.step);
    }
    const play = (part: readonly GroupStep[]): Replayed | undefined => {
      return replay(this.#space.hostTable, part);
    };
    const fails = (part: readonly GroupStep[]): boolean => {
      return play(part)?.violation?.invariant === violation.invariant;
    };
    const needed = withoutNeedless(steps, fails);
    const { violation: broken = violation, lines = [] } = play(needed) ?? {};
    return new Counterexample(broken, lines, this.#bound);
  }

  /** Takes the step to the state with hash `hash`, and records it with the silent steps that follow. */
  #follow(length: number, hash: Hash, steps: GroupStep[]): number {
    let nextLength = 0;
    this.#space.expand(this.#state, length, (low, high) => {
      if (nextLength > 0 || low !== hash.low || high !== hash.high) return;
      nextLength = this.#space.writeNext(this.#next, 0);
      steps.push(this.#space.step, ...this.#space.silentSteps);
    });
    this.#state.set(this.#next.subarray(0, nextLength));
    return nextLength;
  }
}

/**
 * `steps` without those that are not needed for it to fail. They are tried one by one from the end, until
 * none can be removed.
 */
function withoutNeedless(
  steps: readonly GroupStep[],
  fails: (part: readonly GroupStep[]) => boolean,
): readonly GroupStep[] {
  let kept = steps;
  for (let offset = steps.length - 1; offset >= 0; offset--) {
    const candidate = kept.toSpliced(offset, 1);
    if (fails(candidate)) kept = candidate;
  }
  return kept;
}

function newCreator(options: RaftOptions): CreateNode {
  return (id, voters, storage) => new RaftNode(id, voters, { ...options, storage });
}
