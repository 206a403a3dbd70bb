import { assert, RaftError } from "@quorate/core";
import {
  type GivenMachine,
  type MachinePlace,
  type MadeMachine,
  makeMachine,
  Scope,
  type StateMachine,
} from "@quorate/runtime";

type Machine = StateMachine<unknown, unknown>;

/** The state machine that a copy has. */
export type TakenMachine = MadeMachine<unknown, unknown>;

/** The state machines of the copies on a host. None of them gets an entry twice, or entries of two logs. */
export class Machines {
  readonly #held = new WeakSet<object>();
  readonly #used = new WeakSet<Machine>();
  /** The empty state of those that the program gave as objects. */
  readonly #beginnings = new WeakMap<Machine, readonly Uint8Array[]>();

  /** Whether `given` is a state machine that a copy has now. */
  isHeld(given: GivenMachine<unknown, unknown>): boolean {
    return this.#held.has(given);
  }

  /** A state machine for a copy, until `release`. Rejects as `makeMachine` does. */
  async take(
    given: GivenMachine<unknown, unknown>,
    place: MachinePlace,
    isNew: boolean,
  ): Promise<TakenMachine> {
    const taken = await makeMachine(given, place);
    const { machine } = taken;
    if (this.#held.has(machine)) throw unfit("is that of another group");
    this.#held.add(machine);
    try {
      // A state machine that hangs here must not keep the host from closing.
      const emptying = this.#empty(machine, machine === given, isNew);
      await new Scope(place.clock, place.signal).wait("the state machine", emptying);
    } catch (error) {
      await this.release(taken, false);
      throw error;
    }
    return taken;
  }

  /** The copy has ended. `isUsed` says whether it may have applied anything. Never rejects. */
  async release(taken: TakenMachine, isUsed: boolean): Promise<void> {
    const { machine } = taken;
    assert(this.#held.has(machine), "only a state machine that was taken is released");
    await taken.dispose();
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
