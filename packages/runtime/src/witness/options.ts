// A witness is a member that votes and stores the log, but has no state machine. It runs as an ordinary replica, with
// a stub in place of the state machine, and with smaller defaults. This file derives the options of that replica.
import { RaftError } from "@quorate/core";
import type { StateMachine } from "../api/state-machine.ts";
import { refuse } from "../options/check.ts";
import type { ReplicaOptions } from "../options/replica.ts";

/** The options of a witness: those of any replica, without what concerns a state. */
export type WitnessOptions = Omit<ReplicaOptions<never, never>, "stateMachine" | "companion"> & {
  /**
   * Makes this replica a witness: a voter that keeps the log, and has no state machine. Its disk belongs to a
   * witness for ever.
   */
  readonly witness: boolean;
};

/**
 * The default for the disk space that is kept in reserve. A witness needs none for snapshots, only for elections and
 * changes of members. The exact value is empirical.
 */
const reserveBytes = 1024 * 1024;

/**
 * A witness is meant for a small machine, so it keeps a shorter flight record than other replicas. The exact value is
 * empirical.
 */
const flightRecorderBytes = 1024 * 1024;

/** The error for a call that only a replica with a state can take. */
export function lacksState(): RaftError {
  return new RaftError("invalid_argument", "a witness has no state: call one of the other members");
}

const noResult = new Uint8Array(0);

/**
 * The stub, which ignores all commands. It claims to store its own state (`durable`), so its snapshots only record
 * which entries they cover. No replica with a real state machine, of any version, starts from such a snapshot.
 */
const stateMachine: StateMachine<never, never> = {
  apply: (entries) => entries.map(() => noResult),
  query() {
    throw lacksState();
  },
  keepsCommands: false,
  snapshots: {
    kind: "durable",
    appliedIndex: () => Promise.resolve(Number.MAX_SAFE_INTEGER),
    pin: () => Promise.reject(lacksState()),
    restore: () => Promise.resolve(),
  },
};

/** Returns the options of the replica that a witness is. Throws `invalid_options`. */
export function replicaOptionsOf(options: WitnessOptions): ReplicaOptions<never, never> {
  for (const name of ["stateMachine", "companion"]) {
    if (Reflect.get(options, name) === undefined) continue;
    refuse(`a witness runs none of the application's code: leave out ${name}`);
  }
  if (options.join !== true && options.voters?.length === 1) {
    refuse("a witness cannot be the only member: name the others too, or let it join them");
  }
  // A witness suppresses a campaign by not sending its pre-vote requests, which leaves its term as it is.
  const raft = { ...options.raft, preVote: true };
  return {
    ...options,
    reserveBytes: options.reserveBytes ?? reserveBytes,
    flightRecorderBytes: options.flightRecorderBytes ?? flightRecorderBytes,
    raft,
    stateMachine,
  };
}
