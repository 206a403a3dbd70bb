import { type Entry, ignoreError, RaftError } from "@quorate/core";
import type { CalledMachine } from "../state/apply-queue.ts";
import { ExactlyOnce } from "./exactly-once.ts";
import { checked, type Given, inTurn } from "../state/results.ts";
import { decodeHeaded, hasSessionHead, isSameAttempt } from "./command.ts";
import { encodeSessionResult } from "./result.ts";
import { SessionTable } from "./table.ts";
import { sessionTraces } from "./traces.ts";
import { isPromiseLike, type StateMachine } from "../api/state-machine.ts";

type Applying = Pick<StateMachine<never, unknown>, "apply">;
type Checking = Pick<StateMachine<never, unknown>, "apply" | "commandFlaw">;

/**
 * Finds out whether a state machine supports sessions, and protects one that does not. Such a machine would
 * take their commands for its own, and if it threw, every replica would stop at every start.
 */
export class SessionSupport {
  /** Lets a follower recognize the commands that it has forwarded among those that it applies. */
  readonly isSameAttempt: typeof isSameAttempt = isSameAttempt;
  readonly #machine: Checking;
  /**
   * Whether the machine has decoded a command of a session during an apply, which proves that it
   * supports sessions.
   */
  #hasSessions = false;
  /** The table that the machine has used during an apply, if the machine is not one of `exactlyOnce`. */
  #foundTable: SessionTable | undefined;

  constructor(machine: Checking) {
    this.#machine = machine;
    if (machine instanceof ExactlyOnce) machine.claimTable();
  }

  /** The machine's table of sessions; undefined if it has none, or has not loaded or shown it yet. */
  get table(): SessionTable | undefined {
    const machine = this.#machine;
    return machine instanceof ExactlyOnce ? machine.table : this.#foundTable;
  }

  /**
   * Whether the machine may know sessions. One of `exactlyOnce` does; any other may keep a `SessionTable`, or
   * pass its commands on to a machine that does. If the process has no table that could be the machine's, the
   * machine has no sessions.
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
   * Wraps `machine`, which is the user's state machine or a wrapper that measures it. Earlier versions
   * propose to open a session even if the machine has no sessions. The machine still gets that command, since
   * it may have applied it before as one of its own. If it throws without having decoded the command, the
   * entry is skipped. No entry is skipped for a machine that is known to support sessions, since its replica
   * would go on without a session that the others have.
   */
  surviving<Query, Answer>(machine: CalledMachine<Query, Answer>): CalledMachine<Query, Answer> {
    if (this.#machine instanceof ExactlyOnce) return machine;
    const onTableUsed = (table: object): void => {
      if (table instanceof SessionTable) this.#foundTable = table;
    };
    return {
      apply: (entries) => {
        if (this.#foundTable !== undefined) return machine.apply(entries);
        const { decodedCount } = sessionTraces;
        // No other machine can run during this call, so this machine causes any change of the traces.
        sessionTraces.onTableUsed = onTableUsed;
        try {
          const maySkip = !this.#hasSessions && hasOpening(entries);
          return maySkip ? inTurn(stepsOf(entries, machine)) : machine.apply(entries);
        } finally {
          sessionTraces.onTableUsed = undefined;
          this.#hasSessions ||= sessionTraces.decodedCount !== decodedCount;
        }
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

/** Like `entries.some(opensSession)`, whose callback V8 often fails to inline. */
function hasOpening(entries: readonly Entry[]): boolean {
  for (const entry of entries) if (opensSession(entry)) return true;
  return false;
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
