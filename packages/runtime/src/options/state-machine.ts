import type { Clock } from "../api/ports.ts";
import type { StateMachine } from "../api/state-machine.ts";
import { refuse } from "./check.ts";

/** An object that creates a new state machine for each replica. */
export interface StateMachineMaker<Query, Answer> {
  /**
   * Creates a state machine to which no commands have been applied. Given a `clock`, the machine
   * lets the event loop run during long work. A simulation passes no clock.
   */
  readonly newStateMachine: (clock?: Clock) => StateMachine<Query, Answer>;
  /**
   * Is called instead of `newStateMachine` by a replica that has a folder for its state machine.
   *
   * @internal
   */
  readonly openIn?: (dir: string, clock: Clock) => Promise<StateMachine<Query, Answer>>;
}

/**
 * Makes the state machine of one replica, whenever that replica starts. Quorate disposes of the result when
 * the replica has closed. `shard` is the number of the shard, or 0 in a group without shards.
 */
export type NewStateMachine<Query, Answer> = (
  shard: number,
  copy: {
    /**
     * The path of a private folder for this replica's files, which exists, and is empty for a new replica. A
     * host deletes the folder with its copy. The state machine may change all that is in the folder, but must
     * not remove the folder itself.
     */
    readonly dir: string;
    /**
     * Whether the replica begins with an empty log. A durable state outside `dir` must then be emptied, since
     * it belongs to an earlier replica.
     */
    readonly isNew: boolean;
    /** @internal */
    readonly group: number;
  },
) => MachineOrMaker<Query, Answer> | PromiseLike<MachineOrMaker<Query, Answer>>;

type MachineOrMaker<Query, Answer> = StateMachine<Query, Answer> | StateMachineMaker<Query, Answer>;

/** A state machine, or a way to make one. */
export type GivenMachine<Query, Answer> =
  | MachineOrMaker<Query, Answer>
  | NewStateMachine<Query, Answer>;

/** Whether `given` is one state machine, rather than a way to make any number. */
export function isSingle<Query, Answer>(
  given: GivenMachine<Query, Answer>,
): given is StateMachine<Query, Answer> {
  return typeof given !== "function" && !isMaker(given);
}

/** Throws `invalid_options` unless `given`, which may come from JavaScript, is what its type says. */
export function checkGiven<Query, Answer>(given: GivenMachine<Query, Answer>): void {
  if (isSingle(given)) checkStateMachine(given);
}

/** Whether `given` makes state machines, as a definition of typed state does, instead of being one. */
export function isMaker(given: unknown): given is { readonly newStateMachine: unknown } {
  return (
    typeof given === "object" && given !== null && !("apply" in given) && "newStateMachine" in given
  );
}

/**
 * Our own `newStateMachine` functions whose machines keep no commands. The machines do not say so
 * themselves, because a program that makes one may wrap it, and keep commands in the wrapper.
 */
export const makersKeepingNoCommands: WeakSet<object> = new WeakSet();

/** Makes a state machine that goes straight to a replica, so that no program can wrap it. */
export function machineFrom<Query, Answer>(
  maker: StateMachineMaker<Query, Answer>,
  clock: Clock,
): StateMachine<Query, Answer> {
  const machine = maker.newStateMachine(clock);
  if (!makersKeepingNoCommands.has(maker.newStateMachine)) return machine;
  return Object.assign(machine, { keepsCommands: false });
}

/** Refuses what would otherwise fail only when it is first used: on every replica, at the same command. */
export function checkStateMachine<Query, Answer>(
  machine: Partial<StateMachine<Query, Answer>> | null | undefined,
): void {
  if (typeof machine?.apply !== "function" || typeof machine.query !== "function") {
    const advice =
      machine?.snapshots === undefined
        ? ""
        : ". A copy such as { ...machine, snapshots } loses the methods of typed state and of any " +
          "class: write Object.assign(machine, { snapshots }) instead";
    refuse(`stateMachine must be an object with apply and query${advice}`);
  }
  const { snapshots } = machine;
  if (snapshots !== undefined && !["memory", "durable"].includes(snapshots?.kind)) {
    refuse("snapshots must be of the kind memory or durable");
  }
}
