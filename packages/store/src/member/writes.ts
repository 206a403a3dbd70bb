import { at, hasCode, RaftError } from "@quorate/core";
import {
  type AppliedOnce,
  checkCallOptions,
  checkCommandBytes,
  Envelope,
  innerOf,
  Scope,
  subcodeOf,
  TicketQueue,
} from "@quorate/runtime";
import {
  checkStep,
  formatOf,
  isReserved,
  mayGrow,
  type Step,
  writeStep,
} from "../format/command.ts";
import { decodeStoreResult, errorOf, type StepOutcome } from "../format/result.ts";
import { Writer } from "../format/writer.ts";
import type { Group } from "../group/group.ts";
import type { GroupClock } from "../leases/group-clock.ts";
import type { KeyExpiry } from "../leases/key-expiry.ts";
import type { OverdueKeys } from "../leases/overdue-keys.ts";
import type { StoreMachine } from "../machine/machine.ts";
import { anonymous } from "../model/admin.ts";
import type { Incremented } from "../model/counter.ts";
import { type Operation, type OperationResult, valueBytesOf } from "../model/operations.ts";
import type { RawWriteOptions, RawWritten } from "../model/raw-store.ts";
import type { CompleteMemberOptions } from "./options.ts";
import { foreignSession, type MemberSession } from "./proposer.ts";
import type { Views } from "./views.ts";

/**
 * The result of a step that was applied. A step without an operation has the result of an empty
 * transaction.
 */
export type Written<Result = OperationResult> = RawWritten & { readonly result: Result };

type AnyWritten = Written<OperationResult | Incremented>;

/**
 * A caller that waits for a step. `end` is the offset in the batch's command at which that step
 * ends.
 */
interface Waiter {
  readonly end: number;
  readonly mayGrow: boolean;
  /** The time to live of an increment. */
  readonly ttlMs: number | undefined;
  resolve(written: AnyWritten): void;
  reject(error: unknown): void;
}

/**
 * How steps affect the memory of the state. A leader that is short of memory refuses an entry as a whole, so
 * only steps of one kind share an entry. Those of locks and jobs do so whether they put or delete. A step is
 * `neutral` if it puts or counts, and a full store accepts it nevertheless.
 */
type Demand = "none" | "neutral" | "ordinary" | "reserved";

/** The other parts of a member that its writes need. */
export interface WriteParts {
  readonly group: Group;
  readonly views: Views;
  readonly groupClock: GroupClock;
  readonly keyExpiry: KeyExpiry;
  readonly overdueKeys: OverdueKeys;
}

/** The steps that share one entry. If the entry cannot be committed, they all fail. */
interface Batch {
  readonly options: RawWriteOptions;
  readonly timeoutMs: number;
  readonly scope: Scope;
  /** The oldest format that can express all steps of the batch. */
  format: number;
  readonly demand: Demand;
  /** Whether the steps come from clients, whose calls have no order among one another. */
  readonly isOfClients: boolean;
  /** Whether a step may have a large result, so that the command may end early. */
  mayEndEarly: boolean;
  /** Whether a step may begin an implicit lease. */
  hasTtl: boolean;
  /** Whether a step may prolong a key, or go on counting in it, although its time is over. */
  mayRevive: boolean;
  /** Whether the callers are answered only once this member has applied the entry too. */
  isAwaitedHere: boolean;
  readonly callers: Waiter[];
}

/** The most steps in an entry. */
const batchCountMax = 256;
/** A buffer that has held a longer command than this, in bytes, is not kept for the next command. */
const reusedBytesMax = 2 * 1024 * 1024;
const nothing: OperationResult = { kind: "transaction", succeeded: true, results: [] };

/**
 * Batches the writes of one member. Writes that are made together share an entry, and with it the
 * cost of their session. No write waits for others to arrive: a batch is sent as soon as the code
 * that is running has finished.
 *
 * The result of an entry has to fit into a frame. From format 3 on, a command therefore ends early
 * once its result is large, and each remaining step is proposed again by itself. Later writes may
 * overtake those steps, so only the writes of clients take that risk. Any other write gets an entry
 * to itself if its result may be large.
 *
 * The writes of clients share an entry because Kubernetes' updates may return a value. A follower often
 * hears a result before it has applied the entry. It answers a client only once it has, since etcd's clients
 * expect a member to have what it has acknowledged.
 */
export class Writes {
  readonly #parts: WriteParts;
  readonly #machine: StoreMachine;
  readonly #views: Views;
  readonly #session: MemberSession;
  readonly #options: CompleteMemberOptions;
  /** Keeps the batches in order until the session has them. */
  readonly #tickets: TicketQueue;
  #writer = new Writer();
  #batch: Batch | undefined;
  /** Whether the last ordinary batch was refused. The leader may have less free memory than this member sees. */
  #wasRefused = false;

  constructor(
    parts: WriteParts,
    machine: StoreMachine,
    session: MemberSession,
    options: CompleteMemberOptions,
  ) {
    this.#parts = parts;
    this.#machine = machine;
    this.#views = parts.views;
    this.#session = session;
    this.#options = options;
    this.#tickets = new TicketQueue(options.clock, "a leader: is a majority of the group running?");
  }

  submit(
    step: Step & { kind: "increment" },
    options: RawWriteOptions,
  ): Promise<Written<Incremented>>;
  submit(step: Step & { kind: "write" }, options: RawWriteOptions): Promise<Written>;
  submit(step: Step, options: RawWriteOptions): Promise<RawWritten>;
  submit(step: Step, options: RawWriteOptions): Promise<AnyWritten> {
    const isShared = options.idempotency?.kind === "once" && (step.caller?.user ?? "") === "";
    return isShared ? this.#submitShared(step, options) : this.#add(step, options);
  }

  /** Fails the batches that wait for their turn with `error`. Call this when the replica ends. */
  stop(error: RaftError): void {
    this.#tickets.stop(error);
  }

  /**
   * Members and anonymous clients have the same idempotency keys, but only the command of a client names its
   * caller, and only the same bytes get the first result. So a conflict is followed by the other form. That
   * form applies nothing: the group has a write under this key, and the conflict has made the key recent.
   */
  async #submitShared(step: Step, options: RawWriteOptions): Promise<AnyWritten> {
    const { clock } = this.#parts.group;
    const startMs = clock.now();
    try {
      return await this.#add(step, options);
    } catch (error) {
      if (!hasCode(error, "idempotency_conflict")) throw error;
      const { signal, timeoutMs = this.#options.callTimeoutMs } = options;
      const scope = new Scope(clock, signal, Math.max(1, startMs + timeoutMs - clock.now()));
      const isOfClient = step.caller !== undefined;
      // A result may hold values that the client has no right to read.
      if (isOfClient && (await this.#views.fresh(scope.left)).admin.access.isEnabled) throw error;
      const other = { ...step, caller: isOfClient ? undefined : anonymous };
      return await this.#add(other, { ...options, ...scope.left });
    }
  }

  #add(step: Step, options: RawWriteOptions): Promise<AnyWritten> {
    return new Promise((resolve, reject) => {
      const refusal = checkCallOptions(options);
      if (refusal !== undefined) throw refusal;
      checkStep(step);
      if (step.kind === "write" && step.operation.kind === "transaction") {
        checkCommandBytes(
          valueBytesOf(step.operation),
          innerOf(this.#parts.group.replica).commandBytesMax,
        );
      }
      const format = formatOf(step);
      const mayBeLarge = returnedKeysOf(step) > 1;
      const mayShare = !mayBeLarge || (step.caller !== undefined && this.#views.uses(3));
      const isAlone = options.idempotency !== undefined || !mayShare || !this.#views.uses(format);
      const batch = (isAlone ? undefined : this.#join(step, options)) ?? this.#begin(step, options);
      batch.format = Math.max(batch.format, format);
      batch.isAwaitedHere ||= step.caller !== undefined || step.kind === "administer";
      batch.mayEndEarly ||= mayBeLarge;
      const ttlMs = step.kind === "increment" ? step.ttlMs : undefined;
      batch.hasTtl ||= ttlMs !== undefined || (step.kind === "write" && format > 3);
      batch.mayRevive ||= ttlMs !== undefined || keepsValue(step);
      const end = this.#writer.length;
      const count = batch.callers.push({ end, mayGrow: mayGrow(step), ttlMs, resolve, reject });
      if (count === batchCountMax || isAlone) this.#flush();
    });
  }

  /**
   * Adds `step` to the open batch if it fits, and returns that batch. The step takes the batch's
   * deadline, whose timeout may differ from its own by one percent.
   */
  #join(step: Step, options: RawWriteOptions): Batch | undefined {
    const batch = this.#batch;
    const { timeoutMs = this.#options.callTimeoutMs, signal } = options;
    if (batch === undefined || batch.options.signal !== signal) return undefined;
    if (Math.abs(timeoutMs - batch.timeoutMs) > timeoutMs / 100) return undefined;
    if (batch.demand !== this.#demandOf(step)) return undefined;
    if (batch.isOfClients !== (step.caller !== undefined)) return undefined;
    const { length } = this.#writer;
    writeStep(this.#writer, step);
    if (this.#writer.length <= this.#options.batchBytesMax) return batch;
    this.#writer.length = length;
    return undefined;
  }

  #begin(step: Step, options: RawWriteOptions): Batch {
    this.#flush();
    const { timeoutMs = this.#options.callTimeoutMs, signal } = options;
    const scope = new Scope(this.#parts.group.clock, signal, timeoutMs);
    writeStep(this.#writer, step);
    this.#batch = {
      options,
      timeoutMs,
      scope,
      format: 2,
      demand: this.#demandOf(step),
      isOfClients: step.caller !== undefined,
      mayEndEarly: false,
      hasTtl: false,
      mayRevive: false,
      isAwaitedHere: false,
      callers: [],
    };
    void Promise.resolve().then(() => this.#flush());
    return this.#batch;
  }

  #demandOf(step: Step): Demand {
    if (isReserved(step)) return "reserved";
    if (!mayGrow(step)) return "none";
    // While enough memory is free, telling these kinds apart would only cost lookups and entries.
    const { budget } = this.#machine;
    const isTight = this.#wasRefused || budget.headroomBytes() < budget.reserveBytes();
    return isTight && !this.#machine.addsMemory(step) ? "neutral" : "ordinary";
  }

  #flush(): void {
    const batch = this.#batch;
    if (batch === undefined) return;
    this.#batch = undefined;
    const command = this.#writer.lend();
    if (command.length > reusedBytesMax) this.#writer = new Writer();
    if (batch.mayEndEarly && batch.callers.length > 1) batch.format = Math.max(batch.format, 3);
    // The first step may have begun the command in an older format than later steps need.
    command[0] = batch.format;
    this.#dispatch(new Envelope(command), batch);
  }

  #dispatch(envelope: Envelope, batch: Batch): void {
    this.#send(envelope, batch).catch((error: unknown) => {
      const { callers } = batch;
      if (batch.demand === "ordinary") this.#wasRefused = isMemoryRefusal(error);
      // The release of a lock must not fail because another lock in its entry does not fit into the reserve.
      const isForOthers = isMemoryRefusal(error) && callers.some((caller) => caller.mayGrow);
      callers.forEach((caller, place) => {
        if (isForOthers && !caller.mayGrow) this.#dispatchAlone(envelope, batch, place);
        else caller.reject(error);
      });
    });
  }

  /** Proposes the step at `place` of a batch again, in an entry of its own. */
  #dispatchAlone({ command }: Envelope, batch: Batch, place: number): void {
    const caller = at(batch.callers, place);
    // The offsets do not count a reading of the clock, which may have been put before the steps since.
    const original = command.subarray(-at(batch.callers, batch.callers.length - 1).end);
    const step = original.subarray(batch.callers[place - 1]?.end ?? 1, caller.end);
    const alone = new Writer().number(batch.format).raw(step).lend();
    this.#dispatch(new Envelope(alone), { ...batch, callers: [{ ...caller, end: alone.length }] });
  }

  async #send(envelope: Envelope, batch: Batch): Promise<void> {
    const { options, scope, callers } = batch;
    const { group, groupClock, keyExpiry } = this.#parts;
    const { originCount } = this.#views;
    let reading: Step | undefined;
    const propose = (): Promise<AppliedOnce> => {
      // A write that its caller may repeat must have the same bytes each time.
      if (batch.hasTtl && options.idempotency === undefined) reading = groupClock.reading();
      if (reading !== undefined) prependReading(reading, envelope);
      return this.#propose(envelope, batch, originCount);
    };
    const proposing = this.#isReady(batch)
      ? propose()
      : this.#tickets.run(scope, (turn) => this.#prepare(batch, turn), propose);
    const { index, isReplay, result: bytes } = await proposing;
    if (batch.demand === "ordinary") this.#wasRefused = false;
    if (batch.isAwaitedHere && !this.#views.hasApplied(index)) {
      await this.#views.untilApplied(index, scope);
    }
    // The process of the only voter may exit right after the call.
    if (batch.hasTtl && keyExpiry.hasUndated && group.isSoleVoter) {
      await keyExpiry.untilDated(scope);
    }
    const outcomes = decodeStoreResult(bytes);
    if (reading !== undefined) outcomes.shift();
    callers.forEach((caller, place) => {
      const outcome = outcomes[place];
      if (outcome === undefined) this.#dispatchAlone(envelope, batch, place);
      else if (outcome.kind !== "failed") {
        const result = this.#resultOf(outcome, caller);
        caller.resolve({ revision: outcome.revision, index, isReplay, result });
      } else caller.reject(errorOf(outcome, this.#views.restoredRevision));
    });
  }

  #resultOf(outcome: StepOutcome, { ttlMs }: Waiter): OperationResult | Incremented {
    if (outcome.kind !== "counted") return outcome.kind === "written" ? outcome.result : nothing;
    if (ttlMs === undefined) return outcome.result;
    const { succeeded, value, lease, isNewLease } = outcome.result;
    const leftMs = this.#parts.groupClock.leftMs(lease, ttlMs);
    return { succeeded, value, lease, isNewLease, leftMs };
  }

  /** Whether `batch` can go to the session at once. */
  #isReady({ format, mayRevive }: Batch): boolean {
    if (!this.#tickets.isOpen || !this.#views.isOpen || !this.#views.uses(format)) return false;
    return !mayRevive || !this.#parts.overdueKeys.mayExist;
  }

  /**
   * Waits until `batch` can go to the session. `turn` resolves when it is first in line, and only then does it
   * ask the leader.
   */
  async #prepare(batch: Batch, turn: () => Promise<void>): Promise<void> {
    const { scope, format, mayRevive } = batch;
    if (!this.#views.isOpen) await this.#views.untilWritable(scope);
    if (!this.#views.uses(format)) await this.#checkFormat(batch);
    await turn();
    if (mayRevive) await this.#parts.overdueKeys.untilGone(scope);
  }

  /** `originCount` is what the member's count was when the batch was sent. */
  #propose(envelope: Envelope, batch: Batch, originCount: number): Promise<AppliedOnce> {
    const { scope, demand } = batch;
    const { idempotency } = batch.options;
    const isOrdered = !batch.isOfClients;
    if (idempotency === undefined) {
      return this.#session.propose(envelope, scope, {
        isEssential: demand === "reserved",
        isOrdered,
      });
    }
    if (idempotency.kind === "command" && originCount !== this.#views.originCount) {
      throw foreignSession();
    }
    return this.#session.proposeNamed(envelope, idempotency, scope, isOrdered);
  }

  /**
   * Throws if the group does not use the batch's format. The member catches up first, because it
   * may merely be behind, as it is after every start until a snapshot includes the upgrade.
   */
  async #checkFormat({ format, scope }: Batch): Promise<void> {
    await this.#views.fresh(scope.left);
    const refusal = this.#views.refusalOf(format);
    if (refusal !== undefined) throw refusal;
  }
}

function keepsValue(step: Step): boolean {
  return (
    step.kind === "write" && step.operation.kind === "put" && step.operation.keepValue === true
  );
}

function isMemoryRefusal(error: unknown): boolean {
  return (
    error instanceof RaftError &&
    error.outcome === "not-applied" &&
    subcodeOf(error) === "no_memory"
  );
}

/** Puts a reading of the clock, at most 49 bytes, before a command's steps, and gives it that format. */
function prependReading(reading: Step, envelope: Envelope): void {
  const writer = new Writer();
  writeStep(writer, reading);
  envelope.replaceFirstByte(writer.lend());
}

/**
 * Returns the maximum number of keys in the result of `step`, or `Infinity` if the result may
 * contain a value, which can be large.
 */
function returnedKeysOf(step: Step | Operation): number {
  switch (step.kind) {
    case "write":
      return returnedKeysOf(step.operation);
    case "transaction":
      return Math.max(returnedKeysOfAll(step.success), returnedKeysOfAll(step.failure));
    case "put":
    case "delete":
      return step.previous === true ? Infinity : 0;
    case "range":
      if (step.count === "only") return 0;
      if (step.keysOnly !== true) return Infinity;
      return step.end === undefined ? 1 : (step.limit ?? 0) || Infinity;
    default:
      return 0;
  }
}

function returnedKeysOfAll(operations: readonly Operation[]): number {
  return operations.reduce((sum, operation) => sum + returnedKeysOf(operation), 0);
}
