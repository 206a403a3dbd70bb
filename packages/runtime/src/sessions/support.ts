import { type Entry, ignoreError, RaftError } from "@quorate/core";
import { ExactlyOnce } from "./exactly-once.ts";
import { checked, type Given, inTurn } from "../state/results.ts";
import { decodeHeaded, hasSessionHead } from "./command.ts";
import { encodeSessionResult } from "./result.ts";
import { sessionTraces } from "./traces.ts";
import { isPromiseLike, type StateMachine } from "../api/state-machine.ts";

/** What a replica uses of a state machine to apply, query and restore it. */
type Used<Query, Answer> = Pick<StateMachine<Query, Answer>, "apply" | "query" | "snapshots">;
type Applying = Pick<StateMachine<never, unknown>, "apply">;
type Checking = Pick<StateMachine<never, unknown>, "apply" | "commandFlaw">;

/**
 * What a state machine makes of commands of sessions, and what follows from that. One that takes them for
 * its own, and cannot carry them out, would stop every replica, at every start.
 */
export class SessionSupport {
  readonly #machine: Checking;
  /**
   * Whether the machine has decoded a command of a session during an apply, which proves that it
   * supports sessions.
   */
  #hasSessions = false;

  constructor(machine: Checking) {
    this.#machine = machine;
    if (machine instanceof ExactlyOnce) machine.claimTable();
  }

  /**
   * Whether the machine may know sessions. One of `exactlyOnce` does; any other may keep a `SessionTable`, or
   * pass its commands on to a machine that does. Without a table that might be its own, it does not.
   */
  #mayKnow(): boolean {
    const machine = this.#machine;
    if (machine instanceof ExactlyOnce) return true;
    return sessionTraces.strayTableCount > 0 && !ExactlyOnce.isInside(machine);
  }

  /** Why `command` must not get into the log, where every replica would stop at it; undefined if it may. */
  refusalOf(command: Uint8Array): RaftError | undefined {
    if (!this.#mayKnow() && isOfSession(command)) {
      return new RaftError(
        "unsupported_version",
        "the state machine knows no sessions: start every replica with exactlyOnce(stateMachine)",
      );
    }
    let problem: string | undefined;
    try {
      problem = this.#machine.commandFlaw?.(command);
    } catch (cause) {
      return new RaftError("invalid_argument", "the state machine cannot check the command", {
        cause,
      });
    }
    if (isPromiseLike<unknown>(problem)) {
      problem.then(undefined, ignoreError);
      return new RaftError(
        "invalid_argument",
        "commandFlaw has returned a promise: make it synchronous",
      );
    }
    return problem === undefined ? undefined : new RaftError("invalid_argument", problem);
  }

  /**
   * The functions of `machine`, which is this one or measures it. Nodes of earlier versions propose to open
   * a session whether or not there are any. The machine always gets such a command, since it may have
   * carried it out before as one of its own. But if it fails without looking for a session, that changes
   * nothing, and the command is skipped. A machine that has shown its sessions is never excused in this way:
   * its replica would go on without a session that the others have.
   */
  surviving<Query, Answer>(machine: Used<Query, Answer>): Used<Query, Answer> {
    if (this.#machine instanceof ExactlyOnce) return machine;
    return {
      apply: (entries) => {
        if (this.#hasSessions) return machine.apply(entries);
        const { decodedCount } = sessionTraces;
        const given = entries.some(opensSession)
          ? inTurn(stepsOf(entries, machine))
          : machine.apply(entries);
        // No other machine can have run during this call, so the count speaks of this one.
        this.#hasSessions = sessionTraces.decodedCount !== decodedCount;
        return given;
      },
      query: (query) => machine.query(query),
      snapshots: machine.snapshots,
    };
  }
}

/** Applies commands that open a session one by one, and those between them together. */
function* stepsOf(
  entries: readonly Entry[],
  machine: Applying,
): Generator<Given, readonly Uint8Array[], readonly Uint8Array[]> {
  const results: Uint8Array[] = [];
  let plain: Entry[] = [];
  for (const entry of entries) {
    if (!opensSession(entry)) {
      plain.push(entry);
      continue;
    }
    if (plain.length > 0) {
      for (const result of checked(yield machine.apply(plain), plain.length)) results.push(result);
    }
    plain = [];
    results.push(...(yield applyOrSkip(entry, machine)));
  }
  if (plain.length === 0) return results;
  return [...results, ...checked(yield machine.apply(plain), plain.length)];
}

/** Whether `command` is for a machine with sessions. Commands of others seldom look like one. */
function isOfSession(command: Uint8Array): boolean {
  if (!hasSessionHead(command)) return false;
  const { kind } = decodeHeaded(command);
  return kind !== "plain" && kind !== "malformed" && kind !== "unsupported";
}

function opensSession({ data }: Entry): boolean {
  return hasSessionHead(data) && decodeHeaded(data).kind === "open";
}

/** Applies a command that opens a session. */
function applyOrSkip(entry: Entry, machine: Applying): Given {
  const { decodedCount } = sessionTraces;
  const skip = (error: unknown): readonly Uint8Array[] => {
    if (sessionTraces.decodedCount !== decodedCount) throw error;
    return [encodeSessionResult({ kind: "malformed" })];
  };
  try {
    const given = machine.apply([entry]);
    if (!isPromiseLike(given)) return checked(given, 1);
    return given.then((results) => checked(results, 1)).catch(skip);
  } catch (error) {
    return skip(error);
  }
}
