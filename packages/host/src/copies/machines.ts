import { assert, RaftError } from "@quorate/core";
import { checkStateMachine, type Clock, isMaker, type StateMachine } from "@quorate/runtime";
import type { GroupMachine, NewGroupMachine } from "../api/host.ts";

/** A state machine of any types. */
export type Machine = StateMachine<unknown, unknown>;

/** What a program may give as one. */
export type GivenMachine = GroupMachine<unknown, unknown>;

type CopyFacts = Parameters<NewGroupMachine<unknown, unknown>>[1];

/** The state machines of the copies on a host. None of them gets an entry twice, or entries of two logs. */
export class Machines {
  readonly #clock: Clock;
  readonly #held = new WeakSet<object>();
  readonly #used = new WeakSet<Machine>();
  /** The empty state of those that the program gave as objects. */
  readonly #beginnings = new WeakMap<Machine, readonly Uint8Array[]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether `given` is a state machine that a copy has now. */
  isHeld(given: GivenMachine): boolean {
    return this.#held.has(given);
  }

  /** A state machine for a copy, until `release`. Rejects with `invalid_options`, or the program's error. */
  async take(given: GivenMachine, shard: number, copy: CopyFacts): Promise<Machine> {
    const made = typeof given === "function" ? given(shard, copy) : given;
    const machine = isMaker(made) ? made.newStateMachine(this.#clock) : made;
    checkStateMachine(machine);
    if (this.#held.has(machine)) throw unfit("is that of another group");
    this.#held.add(machine);
    try {
      await this.#empty(machine, machine === given, copy.isNew);
    } catch (error) {
      this.#held.delete(machine);
      throw error;
    }
    return machine;
  }

  /** The copy has ended. `isUsed` says whether it may have applied anything. */
  release(machine: Machine, isUsed: boolean): void {
    assert(this.#held.has(machine), "only a state machine that was taken is released");
    this.#held.delete(machine);
    if (isUsed) this.#used.add(machine);
  }

  async #empty(machine: Machine, isLasting: boolean, isNew: boolean): Promise<void> {
    const { snapshots } = machine;
    if (snapshots?.kind === "durable") {
      // Otherwise it says itself where it goes on.
      if (isNew && (await snapshots.appliedIndex()) !== 0) throw unfit(earlier);
    } else if (this.#used.has(machine)) {
      const beginning = this.#beginnings.get(machine);
      if (snapshots === undefined || beginning === undefined) throw unfit(earlier);
      await snapshots.restore(copiesOf(beginning));
      this.#used.delete(machine);
    } else if (snapshots !== undefined && isLasting && !this.#beginnings.has(machine)) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of snapshots.save()) chunks.push(Uint8Array.from(chunk));
      this.#beginnings.set(machine, chunks);
    }
  }
}

/** Throws `invalid_options` unless `given`, which may come from JavaScript, is what its type says. */
export function checkGiven(given: GivenMachine): void {
  if (typeof given !== "function" && !isMaker(given)) checkStateMachine(given);
}

/** Whether `given` is one state machine, rather than a way to make any number. */
export function isSingle(given: GivenMachine): given is Machine {
  return typeof given !== "function" && !isMaker(given);
}

const earlier = "has the state of an earlier copy";

function unfit(why: string): RaftError {
  return new RaftError(
    "invalid_options",
    `the state machine ${why}: as stateMachine, give a function that makes an empty one for each new copy`,
  );
}

async function* copiesOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  for (const chunk of chunks) yield chunk.slice();
}
