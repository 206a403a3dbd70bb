import { hasCode, ignoreError, messageOf, RaftError } from "@quorate/core";
import {
  type ArgumentSchema,
  type CallOptions,
  checkCommandBytes,
  type Clock,
  demandTerm,
  idempotencyKeyOf,
  innerOf,
  type InstanceLife,
  issuesText,
  type LocalCopy,
  type Proposer,
  proposeWithKey,
  type ReadOptions,
  type Replica,
  ReplicaSession,
  retryingTimeoutMsOf,
  Scope,
  type Session,
  type TermOption,
  throwNotApplied,
} from "@quorate/runtime";
import { copyOf, isObject, itemsOf } from "../values/plain.ts";
import { encodeTypedCommand } from "./command.ts";
import type { Definition } from "./definition.ts";
import type { Formats } from "./format.ts";
import type { DistantQuery, NewFieldsQuery, ReplicatedQuery } from "./machine.ts";
import { decodeTypedResult, type TypedResult } from "./result.ts";

/** A replica that was started with typed state. */
export type ReplicatedReplica = Replica<ReplicatedQuery, unknown>;

/** How long one attempt to open a session may take, in milliseconds. Calls have their own deadlines. */
const openingMs = 10_000;
/** How often a replica of a host is asked whether its group has a newer format, in milliseconds. */
const formatMs = 1000;

/** What a caller demands of a command. */
interface Conditions {
  readonly ifTerm: TermOption["ifTerm"];
  /** The idempotency key, if any. */
  readonly key: Uint8Array | undefined;
}

/** Makes the calls of a definition on one replica. Its commands share a session. */
export class Caller {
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
  #opened:
    | { readonly session: Session; readonly proposer: Proposer; readonly originCount: number }
    | undefined;
  #opening: Promise<void> | undefined;
  /** Defined if the state may be on another host, where only plain data arrives. */
  readonly #local: LocalCopy | undefined;
  #formatAskedMs = -Infinity;

  constructor(definition: Definition, replica: ReplicatedReplica, clock: Clock, formats: Formats) {
    this.#definition = definition;
    this.#replica = replica;
    this.#life = innerOf(replica).life;
    this.#clock = clock;
    this.#timeoutMs = retryingTimeoutMsOf(replica);
    this.#formats = formats;
    this.#local = innerOf(replica).localCopy;
  }

  async command(
    name: string,
    given: readonly unknown[],
    options: CallOptions & TermOption & { readonly idempotencyKey?: unknown },
  ): Promise<unknown> {
    const scope = Scope.ofCall(this.#clock, options, this.#timeoutMs);
    const { idempotencyKey, ifTerm } = options;
    const key = idempotencyKey === undefined ? undefined : idempotencyKeyOf(idempotencyKey);
    const args = await this.#arguments(name, given, scope, innerOf(this.#replica).commandBytesMax);
    let outcome: TypedResult | undefined;
    while (outcome === undefined) {
      const originCount = this.#originCount;
      try {
        outcome = await this.#propose(name, args, { key, ifTerm }, scope);
      } catch (error) {
        // A command that was refused while the replica changed its group is made again.
        const isRefused = error instanceof RaftError && error.outcome === "not-applied";
        if (!isRefused || originCount === this.#originCount) throw error;
      }
    }
    if (outcome.isThrown) throw outcome.value;
    return outcome.value;
  }

  async query(name: string, given: readonly unknown[], options: ReadOptions): Promise<unknown> {
    const scope = Scope.ofCall(this.#clock, options, this.#timeoutMs);
    const args = await this.#arguments(name, given, scope, Infinity);
    const left = { ...options, ...scope.left };
    if (this.#local === undefined) {
      return (await this.#replica.read({ kind: "query", name, args }, left)).answer;
    }
    const query: DistantQuery = { kind: "query", name, args, encodesErrors: true };
    const [answer, thrown] = itemsOf((await this.#replica.read(query, left)).answer);
    if (!(thrown instanceof Uint8Array)) return answer;
    throw decodeTypedResult(thrown, this.#definition.errors).value;
  }

  /** How many groups the replica has been in. */
  get #originCount(): number {
    return this.#life?.originCount ?? 1;
  }

  async #propose(name: string, args: unknown[], { key, ifTerm }: Conditions, scope: Scope) {
    demandTerm(this.#replica, ifTerm);
    while (this.#opened?.originCount !== this.#originCount) {
      this.#opening ??= this.#open().finally(() => (this.#opening = undefined));
      await scope.wait("a leader: is a majority of the group running?", this.#opening);
    }
    const { session, proposer } = this.#opened;
    if (this.#local !== undefined) this.#followFormat();
    // However often it is repeated, and whenever the group switches, it keeps these bytes. A command with a
    // key must also have the same bytes in every process, so it always has the first format.
    const formatMax = key === undefined ? this.#formats.newest : 1;
    const format = this.#formats.at(Math.min(this.#used(), formatMax));
    const command = format.encodeCommand({ name, args, fields: undefined });
    if (this.#definition.rehearse) {
      await this.#replica.read({ kind: "rehearse", command }, scope.left).catch(throwNotApplied);
    }
    const left = ifTerm === undefined ? scope.leftToWrite() : { ifTerm, ...scope.leftToWrite() };
    const { result } = await (key === undefined
      ? session.propose(command, left)
      : proposeWithKey({ replica: proposer, clock: this.#clock }, key, command, left));
    return format.decodeResult(result, this.#definition.errors);
  }

  /** Until it is known that the group has switched, commands keep the older format, which stays valid. */
  #followFormat(): void {
    if (this.#used() >= this.#formats.newest) return;
    const nowMs = this.#clock.now();
    if (nowMs - this.#formatAskedMs < formatMs) return;
    this.#formatAskedMs = nowMs;
    const query: NewFieldsQuery = { kind: "new-fields", isForFormat: true };
    this.#replica.read(query, { consistency: "local" }).then(({ answer }) => {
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

  #arguments(
    name: string,
    given: readonly unknown[],
    scope: Scope,
    bytesMax = Infinity,
  ): unknown[] | Promise<unknown[]> {
    const schemas = this.#definition.schemas.get(name);
    if (schemas === undefined) return ownArguments(name, given, bytesMax);
    // A schema may make an argument smaller, so the limit applies to what it returns.
    return scope.wait(
      "a schema",
      validArguments(name, ownArguments(name, given), schemas, bytesMax),
    );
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

/** How many bytes the encoding of `item` takes at least, without the contents of the values that it holds. */
function leastBytesOf(item: unknown): number {
  if (typeof item === "string") return item.length;
  if (!isObject(item)) return 0;
  if (Array.isArray(item) || item instanceof Uint8Array) return item.length;
  return item instanceof Map || item instanceof Set ? item.size : 0;
}

/**
 * A copy of the arguments of `name`, whose caller may go on to change them. Throws `invalid_argument`, or
 * `too_large` as soon as their encoding is certain to have more than `bytesMax`.
 */
export function ownArguments(
  name: string,
  args: readonly unknown[],
  bytesMax: number = Infinity,
): unknown[] {
  try {
    const copies = new Map<object, object>();
    let bytes = 0;
    const onItem = (item: unknown): void => {
      const count = leastBytesOf(item);
      // An object that occurs twice is encoded once.
      if (count === 0 || (isObject(item) && copies.has(item))) return;
      checkCommandBytes((bytes += count), bytesMax);
    };
    return args.map((value) => copyOf(value, copies, { onItem }));
  } catch (cause) {
    if (hasCode(cause, "too_large")) throw cause;
    throw new RaftError("invalid_argument", `in the arguments of ${name}, ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** What `schemas` make of the arguments. Rejects with `invalid_argument`, caused by their issues. */
async function validArguments(
  name: string,
  args: readonly unknown[],
  schemas: readonly ArgumentSchema[],
  bytesMax: number,
): Promise<unknown[]> {
  const valid = [...args];
  for (const [at, schema] of schemas.entries()) {
    const validated = await schema["~standard"].validate(args[at]);
    if (validated.issues !== undefined) {
      const message = `argument ${at + 1} of ${name}: ${issuesText(validated.issues)}`;
      throw new RaftError("invalid_argument", message, { cause: validated.issues });
    }
    valid[at] = validated.value;
  }
  return ownArguments(name, valid, bytesMax);
}
