import type { Entry, LogIndex, NodeId } from "@quorate/core";
import {
  failOnPurpose,
  type Interceptor,
  type MachineMethod,
  showSessions,
} from "../apps/intercepted-machine.ts";
import { type Life, type Microseconds, usPerMs } from "../ports/timeline.ts";
import { type MachineEpisode, machineFaults } from "./plan.ts";
import type { Testbed } from "./testbed.ts";

/** Connects the state machines of a world, which are made at any time, to the fault of the moment. */
export class Injector {
  fault: Pick<ActiveFault, "intercept"> | undefined;
  /** The victims of all faults so far. */
  readonly victims: Set<NodeId> = new Set();

  /** Returns what runs before each call of a state machine in the process `life`. */
  interceptorOf(life: Life): Interceptor {
    return (method, entries) => {
      showSessions(entries);
      return this.fault?.intercept(life, method, entries);
    };
  }
}

/** The fault of one episode. It also strikes the later processes of its victims. */
export class ActiveFault {
  readonly episode: MachineEpisode;
  readonly victims: readonly NodeId[];
  /** When the fault first struck each victim. A method that is never called is never struck. */
  readonly struckAt: Map<NodeId, Microseconds> = new Map();
  /** The victims on which a struck call has been let through. */
  readonly finished: Set<NodeId> = new Set();
  readonly #world: Testbed["world"];
  readonly #fromIndex: LogIndex;
  readonly #waiting = new Set<() => void>();

  /** A fault of `apply` begins at the entry at `fromIndex`, so all victims meet it at one command. */
  constructor(
    world: Testbed["world"],
    episode: MachineEpisode,
    victims: readonly NodeId[],
    fromIndex: LogIndex,
  ) {
    this.#world = world;
    this.episode = episode;
    this.victims = victims;
    this.#fromIndex = fromIndex;
  }

  intercept(
    life: Life,
    called: MachineMethod,
    entries: readonly Entry[],
  ): Promise<void> | undefined {
    const { fault, ms = 0 } = this.episode;
    const { method, effect, isPerCommand = false } = machineFaults[fault];
    const { node } = life;
    if (called !== method || !life.isAlive || !this.victims.includes(node)) return undefined;
    if (method === "apply" && entries.every(({ index }) => index < this.#fromIndex)) {
      return undefined;
    }
    const { timeline, coverage } = this.#world;
    if (!this.struckAt.has(node)) {
      this.struckAt.set(node, timeline.now);
      coverage.count(fault);
    }
    if (effect === "throws" && (ms === 0 || method === "save")) failOnPurpose(entries);
    const us = Math.ceil(ms * usPerMs) * (isPerCommand ? entries.length : 1);
    if (effect === "blocks") {
      this.#world.host(node).clock?.block(us);
      return undefined;
    }
    return this.#wait(life, effect === "hangs" ? undefined : us).then(() => {
      if (effect === "throws") failOnPurpose(entries);
      this.finished.add(node);
    });
  }

  /** Lets all calls that wait go on. */
  release(): void {
    for (const release of this.#waiting) release();
  }

  /** Waits for `release`, but no longer than `us` if that is given. */
  #wait(life: Life, us: Microseconds | undefined): Promise<void> {
    const { timeline } = this.#world;
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#waiting.delete(release);
        resolve();
      };
      const release = (): void => timeline.add(0, "apply", finish, life);
      this.#waiting.add(release);
      if (us !== undefined) timeline.add(us, "apply", finish, life);
    });
  }
}
