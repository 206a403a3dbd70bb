import type { Entry } from "@quorate/core";
import {
  type CommandOfSession,
  type CommandOnce,
  decodeSessionCommand,
  encodeSessionResult,
  type StateMachine,
} from "@quorate/runtime";
import { sameValue } from "./same-value.ts";

/** A session according to the rules, without any optimization. */
interface ModelSession {
  readonly ttlMs: number;
  usedAt: number;
  floor: number;
  readonly told: Map<number, { index: number; command: Uint8Array; result: Uint8Array }>;
}

/** What sessions make of an entry: its result, or a command whose result `done` turns into the entry's. */
type Admission =
  | Uint8Array
  | { readonly command: Uint8Array; readonly done: (result: Uint8Array) => Uint8Array };

/** `inner` with `NaiveSessions`. It is given one command at a time. */
export class SessionModel<Query, Answer> implements StateMachine<Query, Answer> {
  readonly #inner: StateMachine<Query, Answer>;
  readonly #sessions = new NaiveSessions();

  constructor(inner: StateMachine<Query, Answer>) {
    this.#inner = inner;
  }

  async apply([entry]: readonly Entry[]): Promise<readonly Uint8Array[]> {
    if (entry === undefined) return [];
    const admission = this.#sessions.admit(entry);
    if (admission instanceof Uint8Array) return [admission];
    const results = await this.#inner.apply([{ ...entry, data: admission.command.slice() }]);
    return results.map(admission.done);
  }

  query(query: Query): Answer | Promise<Answer> {
    return this.#inner.query(query);
  }
}

/**
 * The specification of sessions: so simple that it must be right. There are so few sessions that no limit on
 * their number is reached.
 */
export class NaiveSessions {
  readonly #sessions = new Map<string, ModelSession>();
  #logTime = 0;

  admit(entry: Entry): Admission {
    const command = decodeSessionCommand(entry.data);
    if (command.kind === "plain") return { command: command.command, done: (result) => result };
    if ("stamp" in command) this.#logTime = Math.max(this.#logTime, command.stamp);
    switch (command.kind) {
      case "open":
        this.#open(`at ${entry.index}`, command.ttlMs);
        return encodeSessionResult({ kind: "done" });
      case "close":
        this.#sessions.delete(`at ${command.session}`);
        return encodeSessionResult({ kind: "done" });
      case "command":
      case "once":
        return this.#once(entry, command);
      default:
        throw new Error(`nobody proposes what is ${command.kind}`);
    }
  }

  #open(name: string, ttlMs: number): ModelSession {
    const session = { ttlMs, usedAt: this.#logTime, floor: 1, told: new Map() };
    this.#sessions.set(name, session);
    return session;
  }

  #once(entry: Entry, command: CommandOfSession | CommandOnce): Admission {
    const isOnce = command.kind === "once";
    const name = isOnce ? `key ${command.key.join(" ")}` : `at ${command.session}`;
    const { sequence, floor } = isOnce ? { sequence: 1, floor: 1 } : command;
    const known = this.#sessions.get(name);
    const isAlive = known !== undefined && this.#logTime - known.usedAt <= known.ttlMs;
    const session = isAlive ? known : isOnce ? this.#open(name, command.ttlMs) : undefined;
    if (session === undefined) return encodeSessionResult({ kind: "expired" });
    session.usedAt = this.#logTime;
    session.floor = Math.max(session.floor, floor);
    if (sequence < session.floor) return encodeSessionResult({ kind: "expired" });
    const told = session.told.get(sequence);
    if (told !== undefined) {
      const { index, result } = told;
      const isSame = sameValue(told.command, command.command);
      return encodeSessionResult(isSame ? { kind: "replayed", index, result } : { kind: "reused" });
    }
    const done = (result: Uint8Array): Uint8Array => {
      session.told.set(sequence, { index: entry.index, command: command.command, result });
      return encodeSessionResult({ kind: "applied", result });
    };
    return { command: command.command, done };
  }
}
