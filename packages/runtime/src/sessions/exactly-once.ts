import { type Entry, newEntry, RaftError, recognizeCopies } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import { checked, type Given, inTurn } from "../state/results.ts";
import { type CommandOfSession, type CommandOnce, decodeSessionCommand } from "./command.ts";
import { encodeSessionResult } from "./result.ts";
import { encodeSessions, readSessions } from "./snapshot.ts";
import { SessionTable } from "./table.ts";
import { sessionTraces } from "./traces.ts";
import { isPromiseLike, type MemorySnapshots, type StateMachine } from "../api/state-machine.ts";

/**
 * Wraps the state machine `inner` so that its commands may belong to a session (thesis §6.3). When a
 * proposer does not know what became of a command and repeats it, the command can be in the log more than
 * once. It is applied only the first time; every later occurrence returns the first result. `openSession`
 * proposes such commands.
 *
 * The sessions are part of the replicated state, and of its snapshots. Plain commands are passed to `inner`
 * unchanged, so existing logs and snapshots of `inner` alone remain readable. Only if a plain command may
 * consist of any bytes at all must it be encoded as `plain`.
 *
 * How long a session is remembered depends only on the log: on the time of day with which proposers stamp
 * their commands, and on limits that are the same everywhere. If a clock is wrong, sessions expire too early
 * or too late, but nothing worse happens: a command of an unknown session is not applied.
 *
 * Throws `invalid_options` if `inner` is durable by itself: its sessions must be part of the transaction
 * that makes a command durable, so it has to keep a `SessionTable` of its own.
 */
export function exactlyOnce<Query, Answer>(
  inner: StateMachine<Query, Answer>,
): StateMachine<Query, Answer> {
  if (typeof inner?.apply !== "function") {
    const message =
      "exactlyOnce takes a state machine with apply; replicated(…) has sessions without it";
    throw new RaftError("invalid_options", message);
  }
  const { snapshots } = inner;
  if (snapshots?.kind === "durable") {
    throw new RaftError(
      "invalid_options",
      "a state machine that is durable by itself must also keep its own sessions",
    );
  }
  return new ExactlyOnce(inner, snapshots);
}

/** A state machine that `exactlyOnce` has wrapped. */
export class ExactlyOnce<Query, Answer> implements StateMachine<Query, Answer> {
  static {
    recognizeCopies(this, "ExactlyOnce");
  }

  readonly snapshots: MemorySnapshots | undefined;
  /** Present if the inner machine has one. */
  digest?: () => Uint8Array | Promise<Uint8Array>;
  /** Present if the inner machine has it, too. */
  memoryBytes?: () => number;
  frees?: (command: Uint8Array) => boolean;
  readonly #inner: StateMachine<Query, Answer>;
  readonly #table = new SessionTable();
  #isClaimed = false;

  constructor(inner: StateMachine<Query, Answer>, snapshots: MemorySnapshots | undefined) {
    this.#inner = inner;
    sessionTraces.wrapped.add(inner);
    this.snapshots = snapshots === undefined ? undefined : this.#with(snapshots);
    if (inner.digest !== undefined) this.digest = () => this.#digest(inner.digest?.() ?? nothing);
    if (inner.memoryBytes !== undefined) {
      this.memoryBytes = () => (inner.memoryBytes?.() ?? 0) + this.#table.bytes;
    }
    if (inner.frees !== undefined) this.frees = (bytes) => this.#frees(bytes);
  }

  /** Whether `machine` was wrapped, and so gets no commands of sessions unless it is used by itself. */
  static isInside(machine: object): boolean {
    return sessionTraces.wrapped.has(machine);
  }

  /** A replica has this machine itself, so its table belongs to no other. */
  claimTable(): void {
    if (!this.#isClaimed) sessionTraces.strayTableCount -= 1;
    this.#isClaimed = true;
  }

  apply(entries: readonly Entry[]): Given {
    return inTurn(this.#steps(entries));
  }

  commandFlaw(bytes: Uint8Array): string | undefined {
    const command = decodeSessionCommand(bytes);
    if (command.kind === "unsupported") {
      return (
        `it begins like a command of version ${command.version} of sessions: if it is your own, propose it ` +
        'as encodeSessionCommand({ kind: "plain", command })'
      );
    }
    return "command" in command ? this.#inner.commandFlaw?.(command.command) : undefined;
  }

  query(query: Query): Answer | Promise<Answer> {
    return this.#inner.query(query);
  }

  /**
   * The digest of the inner machine, combined with a summary of the sessions: log time, their number, and
   * how many bytes they keep. It does not cover the contents of each session.
   */
  #digest(inner: Uint8Array | Promise<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    if (isPromiseLike(inner)) return inner.then((given) => this.#digest(given));
    const sum = new DataView(new ArrayBuffer(digestSumBytes));
    sum.setUint32(0, crc32c(this.#table.summary(), crc32c(inner)));
    const digest = new Uint8Array(Math.min(inner.length, innerDigestBytesMax) + digestSumBytes);
    digest.set(inner.subarray(0, innerDigestBytesMax));
    digest.set(new Uint8Array(sum.buffer), digest.length - digestSumBytes);
    return digest;
  }

  /** See `StateMachine`. @internal */
  mayGoBack(): boolean {
    return this.#inner.mayGoBack?.() === true;
  }

  /** See `StateMachine`. @internal */
  mayUseReserve(bytes: Uint8Array): boolean {
    const command = decodeSessionCommand(bytes);
    return "command" in command && this.#inner.mayUseReserve?.(command.command) === true;
  }

  /** See `StateMachine`. @internal */
  fitsWhenFull(bytes: Uint8Array, pendingBytes: number): boolean | "wait" {
    const command = decodeSessionCommand(bytes);
    if (!("command" in command)) return false;
    return this.#inner.fitsWhenFull?.(command.command, pendingBytes) ?? false;
  }

  #frees(bytes: Uint8Array): boolean {
    const command = decodeSessionCommand(bytes);
    // Without a session, whoever uses one could delete nothing. A new one is small, and replaces an old one.
    if (command.kind === "open" || command.kind === "close") return true;
    return "command" in command && this.#inner.frees?.(command.command) === true;
  }

  #with(inner: MemorySnapshots): MemorySnapshots {
    return {
      kind: "memory",
      save: () => {
        // Both views are taken now, so that they match.
        const sessions = encodeSessions(this.#table.view());
        return chained(sessions, inner.save());
      },
      restore: async (chunks) => {
        const source = chunks[Symbol.asyncIterator]();
        try {
          const { view, left } = await readSessions(source);
          this.#table.restore(view);
          await inner.restore(rest(left, source));
        } finally {
          await source.return?.();
        }
      },
    };
  }

  /**
   * Yields what the inner machine returns, and is resumed with its results. Consecutive plain commands are
   * passed to it together. Commands of sessions are passed one by one, since what is forgotten depends on
   * the sizes of earlier results, and must not depend on how the log is divided into batches.
   */
  *#steps(
    entries: readonly Entry[],
  ): Generator<Given, readonly Uint8Array[], readonly Uint8Array[]> {
    const results: Uint8Array[] = [];
    let plain: Entry[] = [];
    for (const entry of entries) {
      const command = decodeSessionCommand(entry.data);
      if (command.kind === "plain") {
        plain.push(command.command === entry.data ? entry : withData(entry, command.command));
        continue;
      }
      if (plain.length > 0) {
        const given = checked(yield this.#inner.apply(plain), plain.length);
        for (const result of given) results.push(result);
        plain = [];
      }
      switch (command.kind) {
        case "open":
          this.#table.open(entry.index, command.stamp, command.ttlMs);
          results.push(encodeSessionResult({ kind: "done" }));
          break;
        case "close":
          this.#table.close(command.session, command.stamp);
          results.push(encodeSessionResult({ kind: "done" }));
          break;
        case "command":
        case "once":
          results.push(yield* this.#once(entry, command));
          break;
        case "malformed":
          results.push(encodeSessionResult({ kind: "malformed" }));
          break;
        case "unsupported":
          throw new RaftError(
            "unsupported_version",
            `the entry at ${entry.index} has a command of version ${command.version}; upgrade this node`,
          );
      }
    }
    if (plain.length === 0) return results;
    const given = checked(yield this.#inner.apply(plain), plain.length);
    return results.length === 0 ? given : [...results, ...given];
  }

  /** Applies a command unless it was applied before. Returns its result. */
  *#once(
    entry: Entry,
    command: CommandOfSession | CommandOnce,
  ): Generator<Given, Uint8Array, readonly Uint8Array[]> {
    const admission = this.#table.admit(command);
    if (admission.kind === "answer") return encodeSessionResult(admission.result);
    const given = yield this.#inner.apply([withData(entry, command.command)]);
    const [result = nothing] = checked(given, 1);
    // Copied, since the proposer may modify the result that it receives.
    this.#table.keep(command, entry.index, new Uint8Array(result));
    return encodeSessionResult({ kind: "applied", result });
  }
}

const nothing = new Uint8Array(0);
/** A digest has at most 64 bytes. The last ones are a checksum of the sessions and the whole inner digest. */
const digestSumBytes = 4;
const innerDigestBytesMax = 60;

function withData({ term, index, kind }: Entry, data: Uint8Array): Entry {
  return newEntry({ term, index }, kind, data);
}

async function* chained(
  first: Iterable<Uint8Array>,
  second: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  yield* first;
  yield* second;
}

/** The rest of a partly read chunk, and all chunks after it. */
async function* rest(
  left: Uint8Array,
  source: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void> {
  if (left.length > 0) yield left;
  for (;;) {
    const next = await source.next();
    if (next.done === true) return;
    yield next.value;
  }
}
