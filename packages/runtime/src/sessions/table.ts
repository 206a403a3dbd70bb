import { assert, type LogIndex, recognizeCopies } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import type { CommandOfSession, CommandOnce } from "./command.ts";
import {
  resultBytesMax,
  resultOverheadBytes,
  sessionCountMax,
  sessionResultBytesMax,
  sessionResultCountMax,
} from "./limits.ts";
import type { SessionResult } from "./result.ts";
import { sessionTraces } from "./traces.ts";
import { UseOrder } from "./use-order.ts";

/** Identifies a session: the index at which it was opened, or the key of a command that is applied once. */
export type SessionName = LogIndex | string;

/** The first result of a command. */
export interface KeptResult {
  /** The log index at which the command was applied. */
  readonly index: LogIndex;
  /**
   * A checksum of the command. Together with `commandBytes`, it distinguishes the command from
   * others.
   */
  readonly digest: number;
  readonly commandBytes: number;
  readonly result: Uint8Array;
}

/** One session at some moment. */
export interface SessionView {
  readonly name: SessionName;
  readonly ttlMs: number;
  /** The log time at which the session was last used. */
  readonly usedAt: number;
  /**
   * The lowest number of a command that the session remembers. A command with a lower number is not
   * applied, whether or not it was applied before.
   */
  readonly floor: number;
  readonly results: ReadonlyMap<number, KeptResult>;
}

/** All sessions at some moment, least recently used first. */
export interface SessionsView {
  /** The greatest stamp of all commands so far. */
  readonly logTime: number;
  readonly sessions: readonly SessionView[];
}

interface Session extends SessionView {
  usedAt: number;
  floor: number;
  readonly results: Map<number, KeptResult>;
  /** What its results count towards the limits. */
  bytes: number;
  /** The table's count of views when this copy was made. If that has grown, a view shares this copy. */
  readonly viewCount: number;
}

/** What to do with a command. */
export type SessionAdmission =
  /** Apply the command, and then call `keep`. */
  | { readonly kind: "apply" }
  /** Return this result, and apply nothing. */
  | { readonly kind: "answer"; readonly result: SessionResult };

/**
 * The sessions of a replicated state (thesis §6.3): which of their commands were applied, and with what
 * results. Every decision depends only on the commands, in log order: tables that were given the same
 * commands are equal.
 *
 * Time is log time, the greatest stamp of all commands so far. A session expires once log time is past its
 * last use by more than its `ttlMs`, so only a later command can make it expire.
 *
 * A clock that is behind matters only in an idle group, where a use is then dated too early. One that is
 * ahead makes sessions expire early, and then not at all until the other clocks catch up.
 *
 * A new number is applied, and a known one returns the first result and its index, or `reused` if the
 * command has another CRC-32C or length. A number below the floor and an unknown session are `expired`. An
 * unknown idempotency key opens a session of its own.
 *
 * A state machine may drive a table itself: it calls `admit` before a command, passes the result to `keep`,
 * and stores `view` with its state. Unless `apply` awaits something before it calls `admit`, the replica
 * finds the table, and as a leader refuses the new keys that would displace one of the last minute.
 */
export class SessionTable {
  static {
    recognizeCopies(this, "SessionTable");
  }

  /** Called with the name of a session that the table no longer has, or never had. @internal */
  onForgotten: ((name: SessionName) => void) | undefined;
  readonly #sessions = new UseOrder<SessionName, Session>();
  #logTime = 0;
  #bytes = 0;
  #viewCount = 0;
  #keyCount = 0;
  #restoreCount = 0;

  constructor() {
    sessionTraces.strayTableCount += 1;
  }

  /** The number of sessions. */
  get size(): number {
    return this.#sessions.size;
  }

  /** The size of all kept results, as it counts towards the limits. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The greatest stamp of all commands so far. @internal */
  get logTime(): number {
    return this.#logTime;
  }

  /** How many of the sessions are idempotency keys. @internal */
  get keyCount(): number {
    return this.#keyCount;
  }

  /** How often the table was restored. @internal */
  get restoreCount(): number {
    return this.#restoreCount;
  }

  /** When this process has seen the sessions being used. That is not part of the state. @internal */
  get uses(): Pick<
    UseOrder<SessionName, SessionView>,
    "oldest" | "oldestAt" | "recentCount" | "isRecent" | "date" | "backdate" | "age"
  > {
    return this.#sessions;
  }

  /** Returns a session without using it. The next command may change the returned object. @internal */
  get(name: SessionName): SessionView | undefined {
    return this.#sessions.get(name);
  }

  /**
   * Encodes the log time, the number of sessions and the size of their results. Equal tables give
   * the same bytes.
   */
  summary(): Uint8Array {
    const view = new DataView(new ArrayBuffer(24));
    view.setFloat64(0, this.#logTime);
    view.setFloat64(8, this.size);
    view.setFloat64(16, this.#bytes);
    return new Uint8Array(view.buffer);
  }

  /** Opens a session with the command at `index`, which identifies the session from then on. */
  open(index: LogIndex, stamp: number, ttlMs: number): void {
    this.#advance(stamp);
    this.#add(index, ttlMs);
  }

  /** Forgets a session, if it exists. */
  close(session: LogIndex, stamp: number): void {
    this.#advance(stamp);
    this.#forget(session);
  }

  /** Decides whether to apply a command of a session. */
  admit(command: CommandOfSession | CommandOnce): SessionAdmission {
    this.#advance(command.stamp);
    const session = this.#use(command);
    if (session === undefined) return expired;
    const { sequence, floor } = placeOf(command);
    this.#raiseFloor(session, floor);
    if (sequence < session.floor) return expired;
    const kept = session.results.get(sequence);
    if (kept === undefined) return { kind: "apply" };
    const { index, result } = kept;
    const isSame =
      kept.commandBytes === command.command.length && kept.digest === crc32c(command.command);
    return {
      kind: "answer",
      result: isSame ? { kind: "replayed", index, result } : { kind: "reused" },
    };
  }

  /** Keeps the result of a command that was just admitted and applied at `index`. */
  keep(command: CommandOfSession | CommandOnce, index: LogIndex, result: Uint8Array): void {
    const session = this.#sessions.get(nameOf(command));
    assert(session !== undefined, "nothing is forgotten between a command and its result");
    const commandBytes = command.command.length;
    const kept = { index, digest: crc32c(command.command), commandBytes, result };
    session.results.set(placeOf(command).sequence, kept);
    this.#release(session, -sizeOf(kept));
    this.#limit(session);
  }

  /**
   * Returns all sessions at this moment. The call is cheap, because a session is copied only when
   * it changes afterwards.
   */
  view(): SessionsView {
    this.#viewCount += 1;
    return { logTime: this.#logTime, sessions: [...this.#sessions.values()] };
  }

  /** Restores the table to what it was when `view` was taken. */
  restore({ logTime, sessions }: SessionsView): void {
    this.#logTime = logTime;
    this.#sessions.clear();
    this.#bytes = 0;
    this.#keyCount = 0;
    this.#restoreCount += 1;
    for (const view of sessions) {
      if (typeof view.name === "string") this.#keyCount += 1;
      let bytes = 0;
      for (const kept of view.results.values()) bytes += sizeOf(kept);
      const results = new Map(view.results);
      this.#sessions.use(view.name, { ...view, results, bytes, viewCount: this.#viewCount });
      this.#bytes += bytes;
    }
  }

  /** Advances log time to `stamp` if that is later, and forgets sessions that have expired. */
  #advance(stamp: number): void {
    sessionTraces.onTableUsed?.(this);
    if (stamp > this.#logTime) this.#logTime = stamp;
    // Newer sessions may have expired too. Each is forgotten when it is used, or has become the oldest.
    let { oldest } = this.#sessions;
    while (oldest !== undefined && this.#isExpired(oldest)) {
      this.#forget(oldest.name);
      ({ oldest } = this.#sessions);
    }
  }

  #isExpired({ usedAt, ttlMs }: Session): boolean {
    return usedAt + ttlMs < this.#logTime;
  }

  /** The session of `command`, ready to be changed, now the most recently used; undefined if none exists. */
  #use(command: CommandOfSession | CommandOnce): Session | undefined {
    const name = nameOf(command);
    const found = this.#sessions.get(name);
    if (found === undefined || this.#isExpired(found)) {
      this.#forget(name);
      return command.kind === "once" ? this.#add(name, command.ttlMs) : undefined;
    }
    const isOwn = found.viewCount === this.#viewCount;
    const session = isOwn
      ? found
      : { ...found, results: new Map(found.results), viewCount: this.#viewCount };
    session.usedAt = this.#logTime;
    this.#sessions.use(name, session);
    return session;
  }

  #add(name: SessionName, ttlMs: number): Session {
    const results = new Map<number, KeptResult>();
    const usedAt = this.#logTime;
    const session = {
      name,
      ttlMs,
      usedAt,
      floor: 1,
      results,
      bytes: 0,
      viewCount: this.#viewCount,
    };
    this.#sessions.use(name, session);
    if (typeof name === "string") this.#keyCount += 1;
    if (this.#sessions.size > sessionCountMax) this.#forgetOldest();
    return session;
  }

  /** Enforces the limits after `session`, the most recently used one, got another result. */
  #limit(session: Session): void {
    const { results } = session;
    while (results.size > sessionResultCountMax || session.bytes > sessionResultBytesMax) {
      const floor = least(results.keys()) + 1;
      this.#raiseFloor(session, floor);
    }
    while (this.#bytes > resultBytesMax) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const { oldest } = this.#sessions;
    assert(oldest !== undefined, "a table beyond its limits has a session");
    this.#forget(oldest.name);
  }

  #forget(name: SessionName): void {
    const session = this.#sessions.get(name);
    this.#bytes -= session?.bytes ?? 0;
    if (session !== undefined && typeof name === "string") this.#keyCount -= 1;
    assert(this.#bytes >= 0 && this.#keyCount >= 0, "only what was counted is forgotten");
    this.#sessions.delete(name);
    this.onForgotten?.(name);
  }

  /** Forgets the results below `floor`. */
  #raiseFloor(session: Session, floor: number): void {
    if (floor <= session.floor) return;
    session.floor = floor;
    for (const [sequence, kept] of session.results) {
      if (sequence >= floor) continue;
      session.results.delete(sequence);
      this.#release(session, sizeOf(kept));
    }
  }

  #release(session: Session, bytes: number): void {
    session.bytes -= bytes;
    this.#bytes -= bytes;
    assert(session.bytes >= 0, "a session releases only the results that it has kept");
  }
}

const expired: SessionAdmission = { kind: "answer", result: { kind: "expired" } };

function least(numbers: Iterable<number>): number {
  let smallest = Number.POSITIVE_INFINITY;
  for (const number of numbers) if (number < smallest) smallest = number;
  return smallest;
}

function sizeOf({ result }: KeptResult): number {
  return result.length + resultOverheadBytes;
}

/** The number and the floor of a command. A command that is applied once is the only one of its session. */
export function placeOf(command: CommandOfSession | CommandOnce): {
  readonly sequence: number;
  readonly floor: number;
} {
  return command.kind === "once" ? { sequence: 1, floor: 1 } : command;
}

/** One character per byte of a key, since a map does not treat arrays with equal contents as the same key. */
export function nameOf(command: CommandOfSession | CommandOnce): SessionName {
  return command.kind === "once" ? String.fromCharCode(...command.key) : command.session;
}
