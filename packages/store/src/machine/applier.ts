import { type Entry, type LogIndex, none, RaftError, type Term } from "@quorate/core";
import { changedAdmin } from "../admin/changes.ts";
import { epochOf, isFounding, settledIndexOf, withRestore } from "../admin/restore.ts";
import { decodeStoreCommand, formatOf, mayGrow, type Step } from "../format/command.ts";
import {
  encodePlainResult,
  type NoCommand,
  type PlainCommand,
  type PlainResult,
} from "../format/plain.ts";
import { readerOf } from "../format/reader.ts";
import {
  failureOf,
  type StepFailure,
  type StepOutcome,
  writeStepOutcome,
} from "../format/result.ts";
import { definitionOf } from "../format/steps.ts";
import { Writer } from "../format/writer.ts";
import type { Alarm, Caller } from "../model/admin.ts";
import { bumpedRevision } from "../model/bump.ts";
import { byteStringOf } from "../model/bytes.ts";
import { counterIn, type Increment, type Incremented } from "../model/counter.ts";
import { endOfKeys, type LeaseId, noLease } from "../model/keys.ts";
import { numberedLeaseId } from "../model/lease-id.ts";
import { type HistoryLimits, sharedResultBytesMax, storeFormat } from "../model/limits.ts";
import {
  isSeries,
  type Operation,
  type OperationResult,
  type PutOperation,
  type TransactionOperation,
} from "../model/operations.ts";
import { turnRequestIn } from "../model/turns.ts";
import { allHold, Execution } from "../state/execution.ts";
import { Hash } from "../state/hash.ts";
import type { State } from "../state/state.ts";
import { type Change, plainKey, tombstone, type Version } from "../state/version.ts";
import {
  checkpointSince,
  checkRevision,
  currentOf,
  keysOfLease,
  type ReplicatedLease,
  newLease,
  oldestRevisionOf,
} from "../state/view.ts";
import type { TimeSlicer, Work } from "../tree/work.ts";
import { endKeys } from "./ending.ts";
import type { MachineObserver } from "./observer.ts";

type TimeStep = Extract<Step, { kind: "clock" | "date" | "expire-keys" | "drop-windows" }>;

/** What commands do to a state. That depends on the log alone, and not on where the work is interrupted. */
export class Applier {
  readonly state: State;
  /**
   * One instance of each class whose others live only while an entry is applied. Without them, V8 would
   * forget their shapes when it tries to free memory, as it does in an idle process, and would discard all
   * compiled code that uses them.
   */
  readonly specimens: readonly object[];
  readonly #slicer: TimeSlicer;
  readonly #observer: MachineObserver;
  readonly #results = new Writer();
  /** The changes from this position of the history on have no revision yet. */
  #committedEnd = 0;
  /** The time of the group's clock according to the present command, or `Infinity` if it gives none. */
  #timeMs = Infinity;

  constructor(state: State, slicer: TimeSlicer, observer: MachineObserver) {
    this.state = state;
    this.#slicer = slicer;
    this.#observer = observer;
    this.specimens = [readerOf(new Uint8Array(0)), new Hash(), this.#execution(none)];
  }

  /** Returns the result. Throws `unsupported_version` for a command that other members may be applying. */
  apply(entry: Entry): Work<Uint8Array> {
    const command = decodeStoreCommand(entry.data, "views");
    this.#committedEnd = this.state.history.end;
    this.#timeMs = Infinity;
    return command.kind === "steps"
      ? this.#steps(command.steps, entry)
      : this.#withoutSteps(command, entry);
  }

  *#withoutSteps(command: PlainCommand | NoCommand, entry: Entry): Work<Uint8Array> {
    switch (command.kind) {
      case "put":
      case "delete":
        return (
          this.#refusal(command) ?? encodePlainResult(yield* this.#plain(command, entry.index))
        );
      case "malformed":
        return encodePlainResult(command);
      case "unsupported":
        throw new RaftError(
          "unsupported_version",
          `the entry at ${entry.index} has a command of version ${command.version}; upgrade this node`,
        );
    }
  }

  /** The result of a plain command that may not run. It cannot say who wants it. */
  #refusal({ kind }: PlainCommand): Uint8Array | undefined {
    const { admin, revision } = this.state;
    let code: StepFailure["code"];
    if (admin.access.isEnabled) code = "anonymous";
    else if (this.#hasAlarm("corrupt")) code = "corrupt";
    else if (kind === "put" && this.#hasAlarm("no-space")) code = "quota_exceeded";
    else return undefined;
    writeStepOutcome(this.#results, { kind: "failed", revision, code });
    return this.#results.take();
  }

  #hasAlarm(kind: Alarm["kind"]): boolean {
    return this.state.admin.alarms.some((alarm) => alarm.kind === kind);
  }

  /** Throws if an alarm forbids `step`. */
  #heedAlarms(step: Step): void {
    if (this.state.admin.alarms.length === 0) return;
    const isBarred = step.caller !== undefined && step.kind !== "administer";
    if (isBarred && this.#hasAlarm("corrupt")) throw new RaftError("corrupt", "");
    if (this.#hasAlarm("no-space") && mayGrow(step)) throw new RaftError("quota_exceeded", "");
  }

  /** Throws unless `caller` may take `step`. As in etcd, alarms come before the rights to keys. */
  *#guard(step: Step, caller: Caller): Work {
    const { rights } = definitionOf(step);
    rights.checkUser?.(this.state.admin.access, caller);
    this.#heedAlarms(step);
    if (rights.checkKeys) yield* rights.checkKeys(this.state, caller, step, this.#slicer);
  }

  *#plain(command: PlainCommand, index: LogIndex): Work<PlainResult> {
    const { state } = this;
    const { kind } = command;
    const key = byteStringOf(command.key);
    const value = kind === "put" ? command.value : "";
    if (state.format === 1) {
      const before = state.overwrite(key, kind === "put" ? plainKey(key, value, index) : undefined);
      return { kind: "applied", previousIndex: before?.index ?? none };
    }
    const previousIndex = currentOf(state, key)?.index ?? none;
    yield* this.#write(kind === "put" ? { kind, key, value } : { kind, key }, index);
    return { kind: "applied", previousIndex, revision: state.revision };
  }

  /** Most steps are puts, which take less time than a generator of their own would. */
  *#steps(steps: readonly Step[], entry: Entry): Work<Uint8Array> {
    const { state } = this;
    for (const step of steps) {
      let outcome: StepOutcome;
      try {
        this.#checkFormat(step);
        const { caller } = step;
        if (caller !== undefined && state.admin.access.isEnabled) yield* this.#guard(step, caller);
        else this.#heedAlarms(step);
        if (step.kind === "write") {
          const { operation } = step;
          if (state.implicit.count > 0) this.#promoteNamed(operation);
          const execution = this.#execution(entry.index);
          const result = isSeries(operation)
            ? yield* this.#series(operation, entry.index)
            : (execution.atOnce(operation) ?? (yield* execution.run(operation)));
          while (!this.#commit()) yield;
          if (operation.kind === "transaction") this.#reportTurnRequest(operation, result, entry);
          outcome = { kind: "written", revision: state.revision, result };
        } else if (step.kind === "increment") {
          const result = this.#increment(step, entry.index);
          while (!this.#commit()) yield;
          outcome = { kind: "counted", revision: state.revision, result };
        } else {
          yield* this.#perform(step, entry);
          this.#slicer.add(4);
          outcome = { kind: "done", revision: state.revision };
        }
      } catch (error) {
        outcome = this.#failure(step, error);
      }
      writeStepOutcome(this.#results, outcome);
      // A command begins with its format.
      if (this.#results.length > sharedResultBytesMax && entry.data[0] !== 2) break;
      if (this.#slicer.spend(0.25)) yield;
    }
    return this.#results.take();
  }

  #reportTurnRequest(
    transaction: TransactionOperation,
    result: OperationResult,
    entry: Entry,
  ): void {
    const request = turnRequestIn(transaction);
    if (request === undefined || result.kind !== "transaction") return;
    this.#observer.onTurnRequest(request, result.results[0]?.kind === "put", entry.index);
  }

  #checkFormat(step: Step): void {
    const { state } = this;
    if (state.format === storeFormat) return;
    // What a bump leaves is a state of format 2, so a group that is held there can have one.
    const isExempt = step.kind === "upgrade" || (step.kind === "bump" && state.format === 2);
    if (!isExempt && state.format < formatOf(step)) throw new RaftError("unsupported_version", "");
  }

  /** Throws `error` again unless a step may fail with it. */
  #failure(step: Step, error: unknown): StepFailure {
    const { state } = this;
    const code = failureOf(error);
    if (code === undefined) throw error;
    if (code !== "compacted") return { kind: "failed", revision: state.revision, code };
    const isRepeated = step.kind === "compact" && state.compactedRevision === step.revision;
    return { kind: "failed", revision: isRepeated ? step.revision : oldestRevisionOf(state), code };
  }

  *#perform(step: Exclude<Step, { kind: "write" | "increment" }>, { index, term }: Entry): Work {
    const { state } = this;
    switch (step.kind) {
      case "upgrade":
        if (state.format === 1) this.#upgrade(step.limits, index);
        state.format = Math.max(state.format, formatOf(step));
        break;
      case "compact":
        if (step.revision === state.compactedRevision) throw new RaftError("compacted", "");
        checkRevision(state, step.revision);
        yield* state.compact(step.revision, this.#slicer);
        break;
      case "bump":
        if (step.index > settledIndexOf(state.admin)) yield* this.#bump(step);
        break;
      case "limit-history":
        state.limits = step.limits;
        while (!this.#commit()) yield;
        break;
      case "administer":
        state.setAdmin(changedAdmin(state.admin, step.change));
        this.#slicer.add(8 * (state.admin.access.users.size + state.admin.access.roles.size));
        break;
      case "grant":
        if (state.leases.get(step.id) !== undefined) throw new RaftError("lease_exists", "");
        this.#grant(newLease({ key: step.id, ttlMs: step.ttlMs, serial: ++state.grantCount }));
        break;
      case "revoke": {
        this.#promote(step.id);
        const lease = state.granted.get(step.id);
        if (lease === undefined) throw new RaftError("lease_not_found", "");
        yield* this.#end(lease, index);
        break;
      }
      case "expire": {
        const lease = state.granted.get(step.id);
        // A deposed leader forwards its proposals to the next one, which may have renewed the lease.
        if (lease?.serial === step.serial && step.term === term) yield* this.#end(lease, index);
        break;
      }
      case "checkpoint":
        if (step.term === term) this.#amend(step, { checkpoint: step.checkpoint });
        break;
      case "renewed":
        this.#amend(step, { checkpoint: undefined });
        break;
      case "unheld":
        this.#amend(step, { isUnheld: true });
        break;
      case "promote":
        this.#promote(step.id);
        break;
      default:
        yield* this.#keepTime(step, term, index);
    }
  }

  *#keepTime(step: TimeStep, term: Term, index: LogIndex): Work {
    const { state } = this;
    if (step.kind === "clock") {
      // A deposed leader forwards its proposals, and an instance may repeat one in another group.
      if (step.term !== term || step.epoch !== epochOf(state.admin)) return;
      state.clock = step.checkpoint;
      this.#timeMs = step.checkpoint.ageMs;
      this.#observer.onClock(step.checkpoint);
      return;
    }
    if (this.#timeMs === Infinity) return;
    if (step.kind === "date") {
      const onDated = (version: Version): void => this.#observer.onEndSet(version);
      this.#slicer.add(state.implicit.date(step.first, step.last, step.startMs, onDated) / 8);
      this.#observer.onDated(step.last);
      return;
    }
    yield* endKeys(state, step, index, { slicer: this.#slicer, observer: this.#observer });
    this.#committedEnd = state.history.end;
    while (!this.#commit()) yield;
  }

  /** Promotes the leases that the puts on any branch name, since a put attaches only to a granted one. */
  #promoteNamed(operation: Operation): void {
    const { kind } = operation;
    if (kind === "put") this.#promote(operation.lease ?? noLease);
    if (kind !== "transaction") return;
    for (const inner of operation.success) this.#promoteNamed(inner);
    for (const inner of operation.failure) this.#promoteNamed(inner);
  }

  /** Turns the implicit lease `id`, if there is one, into a granted lease of the same age. */
  #promote(id: LeaseId): void {
    const { state } = this;
    const implicit = state.implicit.get(id);
    if (implicit === undefined) return;
    const { key, ttlMs, endsAt } = implicit;
    const clock = endsAt === Infinity ? undefined : state.clock;
    const checkpoint = clock && checkpointSince(endsAt - ttlMs, clock);
    const lease = newLease({ key: id, ttlMs, serial: ++state.grantCount }, true, checkpoint);
    state.promoteLease(key, lease);
    this.#observer.onGranted(lease);
  }

  #grant(lease: ReplicatedLease): void {
    this.state.addLease(lease);
    this.#observer.onGranted(lease);
  }

  /** Changes what is known of the time of a lease, unless it has ended or is of another grant. */
  #amend(
    { id, serial }: { id: LeaseId; serial?: number },
    fields: Pick<ReplicatedLease, "isUnheld" | "checkpoint">,
  ): void {
    const lease = this.state.granted.get(id);
    if (lease === undefined || (serial ?? lease.serial) !== lease.serial) return;
    const checkpoint = "checkpoint" in fields ? fields.checkpoint : lease.checkpoint;
    const amended = newLease(lease, fields.isUnheld ?? lease.isUnheld, checkpoint);
    this.state.replaceLease(lease, amended);
    this.#observer.onAmended(amended);
  }

  /** Existing keys have their indexes as revisions, so the store continues above all of them. */
  #upgrade(limits: HistoryLimits, index: LogIndex): void {
    const { state } = this;
    const isEmpty = state.keys.weight === 0;
    state.limits = limits;
    state.revision = isEmpty ? 1 : index;
    state.compactedRevision = isEmpty ? 0 : index;
    this.#observer.onRevision(state.revision);
  }

  /** Skips all revisions that the group before a restore can have used, and forgets the history. */
  *#bump({ index, wallMs }: Extract<Step, { kind: "bump" }>): Work {
    const { state } = this;
    const { revision: keptRevision, grantCount } = state;
    const revision = bumpedRevision(keptRevision, wallMs);
    const restore = { index, keptRevision, revision, grantCount };
    this.#observer.onBumping();
    state.revision = revision;
    // A founded store can be read and watched from its beginning, like any new one.
    if (!isFounding(restore)) yield* state.compact(revision, this.#slicer);
    for (const some of state.granted.copy().walk({ from: "", to: endOfKeys })) {
      // Their holders may have renewed them in the lost time.
      const dated = some.filter(
        (lease) => lease.checkpoint !== undefined && lease.isUnheld !== true,
      );
      for (const { key } of dated) this.#amend({ id: key }, { checkpoint: undefined });
      if (this.#slicer.spend(some.length / 4 + 8 * dated.length)) yield;
    }
    state.setAdmin(withRestore(state.admin, restore));
    this.#observer.onRevision(revision);
  }

  #execution(index: LogIndex): Execution {
    return new Execution(this.state, index, this.#slicer, this.#timeMs);
  }

  /** Commits each put of a series by itself. If a comparison fails, the changes are left to be committed. */
  *#series(operation: TransactionOperation, index: LogIndex): Work<OperationResult> {
    if (!(yield* allHold(this.state, operation, this.#slicer))) {
      return yield* this.#execution(index).run(operation);
    }
    const results: OperationResult[] = [];
    for (const put of operation.success) results.push(yield* this.#write(put, index));
    return { kind: "transaction", succeeded: true, results };
  }

  *#write(operation: Operation, index: LogIndex): Work<OperationResult> {
    const execution = this.#execution(index);
    const result = execution.atOnce(operation) ?? (yield* execution.run(operation));
    while (!this.#commit()) yield;
    return result;
  }

  /** Leaves its change to be committed. */
  #increment(increment: Increment, index: LogIndex): Incremented {
    const { key, by, min = -Infinity, max = Infinity, ttlMs, restarts } = increment;
    const old = currentOf(this.state, key);
    const before = old === undefined ? 0 : counterIn(old.peek());
    const value = (before ?? NaN) + by;
    const lease = old?.lease ?? noLease;
    if (!Number.isSafeInteger(value) || value > max || value < min) {
      return { succeeded: false, value: before, lease, isNewLease: false };
    }
    const isNewLease = ttlMs !== undefined && (lease === noLease || restarts === true);
    const isGranted = isNewLease && this.state.format < 4;
    const put: PutOperation = {
      kind: "put",
      key,
      value: String(value),
      lease: isGranted ? this.#grantNumbered(ttlMs) : undefined,
      ttlMs: isNewLease && !isGranted ? ttlMs : undefined,
      keepLease: !isNewLease && old !== undefined,
    };
    const begun = this.#execution(index).put(put, max !== Infinity).lease;
    return { succeeded: true, value, lease: begun ?? put.lease ?? lease, isNewLease };
  }

  /** Before format 4, an increment grants a lease that nobody holds. */
  #grantNumbered(ttlMs: number): LeaseId {
    const { state } = this;
    const id = numberedLeaseId(state.freeLeaseNumber(this.#slicer));
    this.#grant(newLease({ key: id, ttlMs, serial: ++state.grantCount }, true));
    return id;
  }

  *#end(lease: ReplicatedLease, index: LogIndex): Work {
    const { state } = this;
    state.removeLease(lease);
    this.#observer.onEnded(lease);
    for (const key of yield* keysOfLease(state, lease.key, this.#slicer)) {
      state.change(state.keys.get(key), tombstone(key, state.revision + 1, index));
      if (this.#slicer.spend(8)) yield;
    }
    while (!this.#commit()) yield;
  }

  /**
   * Makes a revision of any new changes, and keeps the history within its limits. Returns false if it has to
   * go on in the next slice.
   */
  #commit(): boolean {
    const { state } = this;
    const { history } = state;
    while (this.#committedEnd < history.end) {
      const change = history.at(this.#committedEnd++);
      if (state.implicit.count > 0) this.#settleLeases(change);
      const effort = 0.25 + this.#observer.onChange(change);
      if (this.#committedEnd === history.end) this.#observer.onRevision(++state.revision);
      if (this.#slicer.spend(effort)) return false;
    }
    while (state.hasSurplus) if (this.#slicer.spend(state.forgetOldest())) return false;
    return true;
  }

  /** Ends the implicit lease that a key has lost in `change`, and reports an undated one that it has got. */
  #settleLeases({ before, after }: Change): void {
    const { implicit } = this.state;
    const had = before?.lease ?? noLease;
    if (had === after.lease) return;
    implicit.remove(had);
    const begun = this.#timeMs === Infinity ? implicit.get(after.lease) : undefined;
    if (begun !== undefined) this.#observer.onUndated(begun.number, begun.ttlMs);
  }
}
