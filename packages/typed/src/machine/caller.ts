import { hasCode, ignoreError, isTransient, type LogIndex, RaftError } from "@quorate/core";
import {
  type CallOptions,
  type Clock,
  type CommandOfSession,
  demandTerm,
  encodeSessionCommand,
  idempotencyKeyOf,
  innerOf,
  type InstanceLife,
  type LocalCopy,
  outcomeOfNamed,
  type Proposer,
  proposeWithKey,
  type ReadOptions,
  type Replica,
  ReplicaSession,
  retryingTimeoutMsOf,
  Scope,
  type Session,
  stampOf,
  type TermOption,
  throwNotApplied,
} from "@quorate/runtime";
import { encodeData } from "../values/encoder.ts";
import { itemsOf } from "../values/plain.ts";
import { argumentsOf, ownArguments } from "./arguments.ts";
import { encodeTypedCommand } from "./command.ts";
import type { Definition } from "./definition.ts";
import type { Formats, TypedFormat } from "./format.ts";
import { type LiveAnswer, type LiveOptions, LiveQueries } from "./live.ts";
import type { DistantQuery, NewFieldsQuery, ReplicatedQuery } from "./defined.ts";
import { decodeTypedResult, encodeAnswer, valueOf } from "./result.ts";
import { StepRunner } from "./steps.ts";

/** A replica that was started with typed state. */
export type ReplicatedReplica = Replica<ReplicatedQuery, unknown>;

/** How long one attempt to open a session may take, in milliseconds. Calls have their own deadlines. */
const openingMs = 10_000;
/** How often a replica of a host is asked whether its group has a newer format, in milliseconds. */
const formatMs = 1000;

/** How long a rehearsal waits for a leader, in milliseconds. */
const rehearsalMs = 250;
/** How long a command waits for a deploy by default, and how often it is tried meanwhile, in milliseconds. */
const deployMs = { max: 3_600_000, retry: 250 };

/** The options of a command. */
export interface CommandOptions extends CallOptions, TermOption {
  readonly idempotencyKey?: unknown;
  readonly waitsForDeploy?: boolean | undefined;
}

/** The number of a command in the session of a remote client. */
export type SessionPlace = Pick<CommandOfSession, "session" | "sequence" | "floor">;

/** What a caller demands of a command. With neither a key nor a place, it goes into this caller's session. */
interface Conditions {
  readonly ifTerm?: TermOption["ifTerm"];
  /** The idempotency key, if any. */
  readonly key?: Uint8Array | undefined;
  readonly place?: SessionPlace | undefined;
  /** Whether the result must have the first format, which every client reads. */
  readonly isRemote?: boolean;
}

/** What a caller has in one group. */
interface Opened {
  readonly session: Session;
  readonly proposer: Proposer;
  readonly originCount: number;
  secret?: Uint8Array;
  /** Calls that find no secret all propose this one. */
  candidate?: Uint8Array;
}

const formatQuery: NewFieldsQuery = { kind: "new-fields", isForFormat: true };

/** Makes the calls of a definition on one replica. Its commands share a session. */
export class Caller {
  /** Every call but a local read first waits for what this says. */
  readonly steps: StepRunner;
  readonly #definition: Definition;
  readonly #replica: ReplicatedReplica;
  /** The state of the instance behind the replica. Undefined for a fixed member. */
  readonly #life: InstanceLife | undefined;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #formats: Formats;
  /** The format that the replica has switched to. It is known before there is a session. */
  #used: () => number = () => 1;
  /** Each group needs a session, and the initial fields before any command. */
  #opened: Opened | undefined;
  #opening: Promise<void> | undefined;
  /** Defined if the state may be on another host, where only plain data arrives. */
  readonly #local: LocalCopy | undefined;
  #formatAskedMs = -Infinity;
  #live: LiveQueries<ReplicatedQuery, unknown> | undefined;

  constructor(definition: Definition, replica: ReplicatedReplica, clock: Clock, formats: Formats) {
    this.#definition = definition;
    this.#replica = replica;
    this.#life = innerOf(replica).life;
    this.#clock = innerOf(replica).simulated?.clock ?? clock;
    this.steps = new StepRunner(definition.steps, replica, this.#clock);
    this.#timeoutMs = retryingTimeoutMsOf(replica);
    this.#formats = formats;
    this.#local = innerOf(replica).localCopy;
  }

  async command(
    name: string,
    given: readonly unknown[],
    options: CommandOptions,
  ): Promise<unknown> {
    if (options.waitsForDeploy === true) return this.#onceDeployed(name, given, options);
    const scope = this.scopeOf(options);
    const { idempotencyKey, ifTerm } = options;
    const key = idempotencyKey === undefined ? undefined : idempotencyKeyOf(idempotencyKey);
    const { commandBytesMax } = innerOf(this.#replica);
    const args = await argumentsOf(this.#definition, name, given, scope, commandBytesMax);
    const stepping = this.steps.before(scope);
    if (stepping !== undefined) await stepping;
    const { format, result } = await this.propose(name, args, { key, ifTerm }, scope);
    return valueOf(format.decodeResult(result, this.#definition.errors));
  }

  async query(name: string, given: readonly unknown[], options: ReadOptions): Promise<unknown> {
    const scope = this.scopeOf(options);
    const args = await argumentsOf(this.#definition, name, given, scope);
    if (options.consistency !== "local") await this.steps.before(scope);
    const left = { ...options, ...scope.left };
    if (this.#local === undefined) {
      return (await this.#replica.read({ kind: "query", name, args }, left)).answer;
    }
    const [answer, thrown] = itemsOf((await this.#replica.read(distant(name, args), left)).answer);
    if (!(thrown instanceof Uint8Array)) return answer;
    throw decodeTypedResult(thrown, this.#definition.errors).value;
  }

  /** See `Replicated.watch`. */
  async *watch(name: string, given: readonly unknown[], options: CallOptions): AsyncGenerator {
    if (options.signal?.aborted === true) return;
    const scope = this.scopeOf(options);
    const args = await argumentsOf(this.#definition, name, given, scope);
    const stepping = this.steps.before(scope);
    await (stepping && (innerOf(this.#replica).simulated?.attend(stepping) ?? stepping));
    for await (const { bytes } of this.follow(name, args, scope.left)) {
      yield valueOf(decodeTypedResult(bytes, this.#definition.errors));
    }
  }

  /** Starts the scope of a call. Throws as `Scope.ofCall` does. */
  scopeOf(options: CallOptions): Scope {
    return Scope.ofCall(this.#clock, options, this.#timeoutMs);
  }

  /**
   * Resolves with the encoded result of a query whose arguments are valid. The query waits for `announce`, which is
   * called once this replica is known to be able to answer.
   */
  async answer(
    name: string,
    args: readonly unknown[],
    scope: Scope,
    announce?: () => Promise<void>,
  ): Promise<Uint8Array> {
    let confirmed: ReadOptions = {};
    if (announce !== undefined) {
      const originCount = this.#originCount;
      const { index } = await this.#replica.read(formatQuery, scope.left);
      await scope.wait("the client to read", announce());
      // An index counts only within one group.
      if (originCount === this.#originCount) confirmed = { consistency: "local", atLeast: index };
    }
    const { answer } = await this.#replica.read(distant(name, args), {
      ...scope.left,
      ...confirmed,
    });
    return resultOfDistant(answer);
  }

  /** Follows the encoded results of a query whose arguments are valid. */
  follow(
    name: string,
    args: readonly unknown[],
    options: LiveOptions,
  ): AsyncGenerator<LiveAnswer, void> {
    const [replica, clock] = [this.#replica, this.#clock];
    this.#live ??= new LiveQueries({ replica, clock, probe: formatQuery, encode: resultOfDistant });
    const key = encodeData([name, args]).toBase64();
    return this.#live.follow({ key, name, query: distant(name, args) }, options);
  }

  /** Proposes a command whose arguments are valid, and resolves with its encoded result. */
  async propose(
    name: string,
    args: readonly unknown[],
    conditions: Conditions,
    scope: Scope,
  ): Promise<{ readonly format: TypedFormat; readonly result: Uint8Array }> {
    const { key, place, ifTerm, isRemote = false } = conditions;
    for (;;) {
      const originCount = this.#originCount;
      try {
        demandTerm(this.#replica, ifTerm);
        const opened = this.#opened?.originCount === originCount ? this.#opened : undefined;
        const { session, proposer } = opened ?? (await this.#untilOpened(scope));
        if (this.#local !== undefined) this.#followFormat();
        // However often it is repeated, and whenever the group switches, it keeps these bytes. A command with
        // a key must also have the same bytes in every process, so it always has the first format.
        const formatMax = key === undefined && !isRemote ? this.#formats.newest : 1;
        const format = this.#formats.at(Math.min(this.#used(), formatMax));
        const command = format.encodeCommand({ name, args, fields: undefined });
        if (this.#definition.rehearse) await this.#rehearse(command, scope);
        const left =
          ifTerm === undefined ? scope.leftToWrite() : { ifTerm, ...scope.leftToWrite() };
        const { result } = await (place !== undefined
          ? this.#proposeAt(place, proposer, command, left)
          : key === undefined
            ? session.propose(command, left)
            : proposeWithKey({ replica: proposer, clock: this.#clock }, key, command, left));
        return { format, result };
      } catch (error) {
        // A command that was refused while the replica changed its group is made again.
        if (!isRefusal(error) || originCount === this.#originCount) throw error;
      }
    }
  }

  /** Opens a session for a remote client, and resolves with its id. */
  async openSession(ttlMs: number, scope: Scope): Promise<LogIndex> {
    const { proposer } = await this.#untilOpened(scope);
    const open = encodeSessionCommand({ kind: "open", stamp: stampOf(this.#clock.wall()), ttlMs });
    return (await proposer.propose(open, scope.leftToWrite())).index;
  }

  /** What `readSecret` has last found in the replica's present group. */
  get knownSecret(): Uint8Array | undefined {
    return this.#opened?.originCount === this.#originCount ? this.#opened.secret : undefined;
  }

  /**
   * Reads the secret that all handlers of the group share. If there is none, the group gets one from `draw`. The
   * latest proposal counts, so that replicas agree again after one has lost the secret to an older version.
   */
  async readSecret(draw: () => Uint8Array, scope: Scope): Promise<Uint8Array> {
    const query: NewFieldsQuery = { kind: "new-fields", isForSecret: true };
    for (;;) {
      const opened = await this.#untilOpened(scope);
      const { answer } = await this.#replica.read(query, scope.left);
      if (answer instanceof Uint8Array) return (opened.secret = answer);
      if (answer !== undefined) {
        throw new RaftError(
          "unavailable",
          "the replica that has answered has an older version of Quorate",
        );
      }
      const args = [undefined, (opened.candidate ??= draw())];
      const command = encodeTypedCommand({ name: undefined, args, fields: undefined });
      await opened.session.propose(command, scope.leftToWrite());
    }
  }

  /** How many groups the replica has been in. */
  get #originCount(): number {
    return this.#life?.originCount ?? 1;
  }

  async #untilOpened(scope: Scope): Promise<Opened> {
    while (this.#opened?.originCount !== this.#originCount) {
      this.#opening ??= this.#open().finally(() => (this.#opening = undefined));
      await scope.wait("a leader: is a majority of the group running?", this.#opening);
    }
    return this.#opened;
  }

  /** The client repeats the command itself. A repetition here would hide from it that there were two attempts. */
  async #proposeAt(
    place: SessionPlace,
    proposer: Proposer,
    command: Uint8Array,
    left: CallOptions,
  ) {
    const stamp = stampOf(this.#clock.wall());
    const numbered = encodeSessionCommand({ kind: "command", stamp, ...place, command });
    return outcomeOfNamed(await proposer.propose(numbered, left));
  }

  /** Each attempt has the usual timeout, so that a command which is lost on its way is soon repeated. */
  async #onceDeployed(name: string, given: readonly unknown[], options: CommandOptions) {
    const scope = Scope.ofCall(this.#clock, options, deployMs.max);
    const args = ownArguments(name, given);
    for (;;) {
      const timeoutMs = Math.min(this.#timeoutMs, scope.leftMs);
      try {
        return await this.command(name, args, { ...options, timeoutMs, waitsForDeploy: false });
      } catch (error) {
        const mayPass = hasCode(error, "unsupported_version") || isTransient(error);
        if (!isRefusal(error) || !mayPass || scope.isOverdue(2 * deployMs.retry)) throw error;
      }
      await scope.pause("every member to have the command", deployMs.retry);
    }
  }

  /** Throws only the verdict of the rehearsal. Whatever else is wrong, the write itself meets as it would without one. */
  async #rehearse(command: Uint8Array, scope: Scope): Promise<void> {
    for (const consistency of ["linearizable", "local"] as const) {
      const timeoutMs = Math.max(1, Math.min(rehearsalMs, scope.leftMs / 4));
      try {
        await this.#replica.read(
          { kind: "rehearse", command },
          { ...scope.left, timeoutMs, consistency },
        );
        return;
      } catch (error) {
        if (!(error instanceof RaftError) || error.code === "invalid_argument") throw error;
      }
    }
  }

  /** Until it is known that the group has switched, commands keep the older format, which stays valid. */
  #followFormat(): void {
    if (this.#used() >= this.#formats.newest) return;
    const nowMs = this.#clock.now();
    if (nowMs - this.#formatAskedMs < formatMs) return;
    this.#formatAskedMs = nowMs;
    this.#replica.read(formatQuery, { consistency: "local" }).then(({ answer }) => {
      if (typeof answer === "number" && answer > this.#used()) this.#used = () => answer;
    }, ignoreError);
  }

  /** The replica, which is as good as closed once it is in another group than it is now. */
  #inThisGroup(): Proposer {
    const [replica, originCount] = [this.#replica, this.#originCount];
    if (this.#life === undefined) return replica;
    return {
      propose: (command, options) =>
        originCount === this.#originCount
          ? replica.propose(command, options)
          : Promise.reject(new RaftError("closed", "this instance has joined another group")),
      status: () => replica.status(),
    };
  }

  /** Opens the session, and puts new initial fields into the log. Resolves without one if time runs out. */
  async #open(): Promise<void> {
    const replica = this.#replica;
    const timeoutMs = openingMs;
    const startMs = this.#clock.now();
    const [proposer, originCount] = [this.#inThisGroup(), this.#originCount];
    try {
      const query: NewFieldsQuery =
        this.#local === undefined
          ? { kind: "new-fields", onFormat: (used) => (this.#used = used) }
          : { kind: "new-fields" };
      const { answer: fields } = await replica.read(query, { timeoutMs });
      if (!(fields instanceof Map)) {
        throw new RaftError(
          "invalid_argument",
          "the replica was started with another state machine",
        );
      }
      const options = { clock: this.#clock, timeoutMs };
      const session = await new ReplicaSession(proposer, this.#life, options, {
        isOwn: true,
      }).open();
      if (fields.size > 0) {
        await session.propose(encodeTypedCommand({ name: undefined, args: [], fields }));
      }
      this.#opened = { session, proposer, originCount };
    } catch (error) {
      if (originCount !== this.#originCount) return;
      // An attempt that fails for good does so at once, at the latest the next time.
      if (this.#clock.now() - startMs < timeoutMs / 2) throwNotApplied(error);
    }
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof RaftError && error.outcome === "not-applied";
}

function distant(name: string, args: readonly unknown[]): DistantQuery {
  return { kind: "query", name, args, encodesErrors: true };
}

/** The answer to a `DistantQuery`, encoded like the result of a command. */
function resultOfDistant(answer: unknown): Uint8Array {
  const [value, thrown] = itemsOf(answer);
  return thrown instanceof Uint8Array ? thrown : encodeAnswer(value);
}
