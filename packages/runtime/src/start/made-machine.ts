import { hasCode, ignoreError, messageOf, RaftError } from "@quorate/core";
import { damageOf } from "../api/failure.ts";
import { machineFolders } from "../api/file-watch.ts";
import type { Clock } from "../api/ports.ts";
import type { AbortSignalLike } from "../api/replica.ts";
import { disposeOf, type StateMachine } from "../api/state-machine.ts";
import { checkWanted } from "../options/abort-signal.ts";
import {
  checkStateMachine,
  type GivenMachine,
  isMaker,
  machineFrom,
} from "../options/state-machine.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import { Scope } from "../time/scope.ts";
import { registryOf } from "../versions/registry.ts";

/** The private folder of one replica's state machine. */
export interface MachineFolder {
  readonly path: string;
  /** Whether the replica begins with an empty log, and the folder is empty. */
  readonly isNew: boolean;
  /** Whether the folder is gone, after it was seen to have files. Never rejects. */
  readonly isDeleted: () => Promise<boolean>;
}

/** The replica for which a state machine is made. */
export interface MachinePlace {
  readonly shard: number;
  /** The id of the group on a host, and otherwise 0. */
  readonly group: number;
  readonly clock: Clock;
  /** Ends the wait for the program's function. */
  readonly signal: AbortSignalLike | undefined;
  /** Creates the folder durably if it is missing. Is called only for a state machine that may need one. */
  openFolder(): Promise<MachineFolder>;
  warn(warning: RaftError): void;
}

/** A state machine for one replica. */
export interface MadeMachine<Query, Answer> {
  readonly machine: StateMachine<Query, Answer>;
  /** Disposes of the state machine, unless the program gave it as an object. Call it once. Never rejects. */
  dispose(): Promise<void>;
}

/**
 * Makes the state machine that `given` stands for. Rejects with `invalid_options`, with `aborted`, with an error
 * of the disk, or with that of the program's function. A state machine that comes after the abort is disposed of.
 */
export async function makeMachine<Query, Answer>(
  given: GivenMachine<Query, Answer>,
  place: MachinePlace,
): Promise<MadeMachine<Query, Answer>> {
  const making = make(given, place);
  try {
    return await new Scope(place.clock, place.signal).wait("the state machine", making);
  } catch (error) {
    // The caller is about to give up the folder, in which the function may still be working.
    const disposing = making.then((late) => late.dispose(), ignoreError);
    await new Scope(place.clock).within(closeWaitMs, disposing);
    checkWanted(place.signal);
    throw damageOf(error) ?? error;
  }
}

async function make<Query, Answer>(
  given: GivenMachine<Query, Answer>,
  place: MachinePlace,
): Promise<MadeMachine<Query, Answer>> {
  const { shard, group, clock } = place;
  let folder: MachineFolder | undefined;
  let made = given;
  if (typeof made === "function") {
    folder = await place.openFolder();
    try {
      made = await made(shard, { dir: folder.path, isNew: folder.isNew, group });
    } catch (error) {
      throw withoutDamage(error);
    }
  }
  if (isMaker(made)) {
    made =
      made.openIn === undefined
        ? machineFrom(made, clock)
        : await made.openIn((folder ??= await place.openFolder()).path, clock);
  }
  const machine = made;
  checkStateMachine(machine);
  const registry = registryOf(machine);
  if (registry !== undefined) registry.warn = (warning) => place.warn(warning);
  if (folder !== undefined && machine.snapshots?.kind === "durable") {
    // The first look tells whether the folder has files.
    await machineFolders.getOrInsert(machine, folder.isDeleted)();
  }
  return {
    machine,
    dispose: async () => (machine === given ? undefined : dispose(machine, place)),
  };
}

/** With one of these codes, a host would take the program's error for damage, and replace the copy. */
function withoutDamage(cause: unknown): unknown {
  if (!hasCode(cause, "corrupt") && !hasCode(cause, "log_lost")) return cause;
  const reason = `the function that makes the state machine threw: ${messageOf(cause)}`;
  return new RaftError("state_machine_failed", reason, { cause });
}

async function dispose(machine: StateMachine<never, unknown>, place: MachinePlace): Promise<void> {
  machineFolders.delete(machine);
  try {
    await new Scope(place.clock, undefined, closeWaitMs).wait("it", disposeOf(machine));
  } catch (cause) {
    const reason = `disposing of a state machine has failed, so its files may still be open: ${messageOf(cause)}`;
    place.warn(new RaftError("state_machine_failed", reason, { cause }));
  }
}
