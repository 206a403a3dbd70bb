import { type Entry, RaftError, recognizeCopies } from "@quorate/core";
import { crc32c } from "@quorate/wire";
import {
  type BackgroundDigest,
  inBackground,
  runsInBackground,
} from "../state/background-digest.ts";
import type { Given } from "../state/results.ts";
import { decodeSessionCommand } from "./command.ts";
import { DurableKeeper } from "./durable-keeper.ts";
import type { SessionKeeper } from "./keeper.ts";
import { MemoryKeeper } from "./memory-keeper.ts";
import type { SessionTable } from "./table.ts";
import { sessionTraces } from "./traces.ts";
import {
  disposeOf,
  type DurableStateMachine,
  isPromiseLike,
  type StateMachine,
} from "../api/state-machine.ts";

/**
 * Wraps a state machine that keeps its state in a database, so that a repeated command of a session is
 * applied only once. `openSession` proposes such commands. `inner` saves the sessions in its own
 * transactions, as `DurableStateMachine` describes.
 */
export function exactlyOnce<Query, Answer>(
  inner: DurableStateMachine<Query, Answer>,
): StateMachine<Query, Answer>;
/**
 * Wraps the state machine `inner` so that its commands may belong to a session (thesis §6.3). When a
 * proposer does not know what became of a command and repeats it, the command can be in the log more than
 * once. It is applied only the first time; every later occurrence returns the first result. `openSession`
 * proposes such commands.
 *
 * The sessions are part of the replicated state, and of its snapshots. Plain commands are passed to `inner`
 * unchanged, so existing logs and snapshots of `inner` alone remain readable. Only if a plain command may
 * consist of any bytes at all must it be wrapped in `encodeSessionCommand({ kind: "plain", command })`.
 *
 * How long a session is remembered depends only on the log: on the time of day with which proposers stamp
 * their commands, and on limits that are the same everywhere. If a clock is wrong, sessions expire too early
 * or too late. A command of an expired session is not applied, but one with an expired idempotency key is.
 *
 * Throws `invalid_options` if `inner` has durable snapshots, but is not a `DurableStateMachine`.
 */
export function exactlyOnce<Query, Answer>(
  inner: StateMachine<Query, Answer>,
): StateMachine<Query, Answer>;
export function exactlyOnce<Query, Answer>(
  inner: StateMachine<Query, Answer> | DurableStateMachine<Query, Answer>,
): StateMachine<Query, Answer> {
  if (typeof inner?.apply !== "function") {
    const message =
      "exactlyOnce takes a state machine with apply; replicated(…) has sessions without it";
    throw new RaftError("invalid_options", message);
  }
  if (savesSessions(inner)) return new ExactlyOnce(inner, new DurableKeeper(inner));
  const { snapshots } = inner;
  if (snapshots?.kind === "durable") {
    throw new RaftError(
      "invalid_options",
      "a state machine that is durable by itself must also keep its own sessions: give it the method " +
        "sessionRecords, and save batch.sessionChanges(results) in apply(entries, batch)",
    );
  }
  return new ExactlyOnce(inner, new MemoryKeeper(inner, snapshots));
}

function savesSessions<Query, Answer>(
  machine: StateMachine<Query, Answer> | DurableStateMachine<Query, Answer>,
): machine is DurableStateMachine<Query, Answer> {
  const hasRecords = "sessionRecords" in machine && typeof machine.sessionRecords === "function";
  return hasRecords && machine.snapshots?.kind === "durable";
}

/** A state machine that `exactlyOnce` has wrapped. */
export class ExactlyOnce<Query, Answer> implements StateMachine<Query, Answer> {
  static {
    recognizeCopies(this, "ExactlyOnce");
  }

  readonly snapshots: SessionKeeper["snapshots"];
  /** Present if the inner machine has one. */
  digest?: () => Uint8Array | Promise<Uint8Array>;
  /** Present if the inner machine has `memoryBytes`. */
  memoryBytes?: () => number;
  /** @internal */
  cacheBytes?: () => number;
  frees?: (command: Uint8Array) => boolean;
  /** False if the inner machine keeps no commands, since the sessions keep only copies and checksums. */
  declare readonly keepsCommands?: boolean;
  readonly #inner: Omit<StateMachine<Query, Answer>, "apply">;
  readonly #keeper: SessionKeeper;
  #isClaimed = false;

  constructor(inner: Omit<StateMachine<Query, Answer>, "apply">, keeper: SessionKeeper) {
    this.#keeper = keeper;
    this.#inner = inner;
    sessionTraces.wrapped.add(inner);
    this.snapshots = keeper.snapshots;
    if (inner.keepsCommands === false) this.keepsCommands = false;
    const innerDigest = (): Uint8Array | Promise<Uint8Array> => inner.digest?.() ?? nothing;
    if (runsInBackground(inner.digest)) {
      this.digest = inBackground(() => this.#digestInBackground(innerDigest));
    } else if (inner.digest !== undefined) this.digest = () => this.#digest(innerDigest());
    if (inner.memoryBytes !== undefined) {
      this.memoryBytes = () => (inner.memoryBytes?.() ?? 0) + keeper.bytes;
    }
    if (inner.cacheBytes !== undefined) this.cacheBytes = () => inner.cacheBytes?.() ?? 0;
    if (inner.frees !== undefined || inner.memoryBytes !== undefined) {
      this.frees = (bytes) => this.#frees(bytes);
    }
  }

  /** Whether `machine` was wrapped, and so gets no commands of sessions unless it is used by itself. */
  static isInside(machine: object): boolean {
    return sessionTraces.wrapped.has(machine);
  }

  /** Notes that a replica runs this machine directly, so its table is no sign of sessions in another one. */
  claimTable(): void {
    if (!this.#isClaimed) sessionTraces.strayTableCount -= 1;
    this.#isClaimed = true;
  }

  /** See `SessionKeeper`. */
  get table(): SessionTable | undefined {
    return this.#keeper.table;
  }

  apply(entries: readonly Entry[]): Given {
    return this.#keeper.apply(entries);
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

  [Symbol.asyncDispose](): Promise<void> {
    return disposeOf(this.#inner);
  }

  /**
   * The digest of the inner machine, combined with a summary of the sessions: log time, their number, and
   * how many bytes they keep. It does not cover the contents of each session.
   */
  #digest(inner: Uint8Array | Promise<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    if (isPromiseLike(inner)) return inner.then((given) => this.#digest(given));
    const summary = this.#keeper.summary();
    if (isPromiseLike(summary)) return summary.then((given) => combinedDigest(inner, given));
    return combinedDigest(inner, summary);
  }

  /** Gives the same bytes as `#digest`, but begins both parts at once, since commands may follow. */
  async #digestInBackground(innerDigest: BackgroundDigest): Promise<Uint8Array | undefined> {
    const [inner, summary] = await Promise.all([innerDigest(), this.#keeper.summary()]);
    return inner && combinedDigest(inner, summary);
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
    // A client needs a session before it can delete anything, so opening one is allowed even if memory is
    // full. A new session is small, and replaces an old one.
    if (command.kind === "open" || command.kind === "close") return true;
    return "command" in command && this.#inner.frees?.(command.command) === true;
  }
}

const nothing = new Uint8Array(0);
/** A digest has at most 64 bytes. The last ones are a checksum of the sessions and the whole inner digest. */
const digestSumBytes = 4;
const innerDigestBytesMax = 60;

function combinedDigest(inner: Uint8Array, summary: Uint8Array): Uint8Array {
  const sum = new DataView(new ArrayBuffer(digestSumBytes));
  sum.setUint32(0, crc32c(summary, crc32c(inner)));
  const digest = new Uint8Array(Math.min(inner.length, innerDigestBytesMax) + digestSumBytes);
  digest.set(inner.subarray(0, innerDigestBytesMax));
  digest.set(new Uint8Array(sum.buffer), digest.length - digestSumBytes);
  return digest;
}
