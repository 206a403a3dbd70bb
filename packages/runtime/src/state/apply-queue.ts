import {
  assert,
  at,
  dropFirst,
  type Entry,
  isHollow,
  lastOf,
  type LogIndex,
  none,
  RaftError,
  sliceOf,
  type Snapshot,
} from "@quorate/core";
import { isStateDamage } from "../api/failure.ts";
import type { LoopWith } from "../base/components.ts";
import { nextDigestIndex } from "../options/digests.ts";
import type { ApplyPace } from "./pace.ts";
import { checked, settle } from "./results.ts";
import { inboxOf, isPromiseLike, type StateMachine } from "../api/state-machine.ts";
import type { Context } from "../time/context.ts";

/** The functions of a state machine that the queue calls, and that a wrapper must therefore pass on. */
export type CalledMachine<Query, Answer> = Pick<
  StateMachine<Query, Answer>,
  "apply" | "query" | "snapshots"
>;

/** A query that waits for the state machine. */
export interface Requester<Query, Answer> {
  readonly query: Query;
  /** The context of the reader, in which the query runs. */
  readonly context?: Context | undefined;
  /** The state must have been applied up to this index (thesis §6.4). */
  readonly readIndex: LogIndex;
  /** The answer, and up to which index the state was applied. */
  onAnswer(index: LogIndex, answer: Answer): void;
  /** The query threw this error. */
  onError(error: unknown): void;
}

/** A snapshot from which to restore the state machine. */
export interface Restorable {
  /** The last entry that it covers, and the configuration at that entry. */
  readonly snapshot: Snapshot;
  /** The member table at the same entry, encoded. */
  readonly members: Uint8Array;
  /** Whether the state is in the inbox of the state machine, and not in `chunks`. */
  readonly isInInbox?: boolean;
  /** The state. Read once, after everything that was queued before has been applied. */
  chunks(): AsyncIterable<Uint8Array>;
}

/** Work that is done between applies, while the state machine does not change. */
export interface ExclusiveTask {
  /**
   * Called when no apply is running; none starts before the returned promise settles. Must not throw or
   * reject.
   */
  run(): void | Promise<void>;
  /** Called instead of `run` if the queue has stopped or failed. */
  onStopped(): void;
}

/** Who is told what the state machine has done. After `onMachineFailed`, nothing more is applied. */
type Loop = LoopWith<
  "onEntriesApplied" | "onApplied" | "onRestored" | "onMachineFailed" | "resume"
>;

/** A function of the state machine that keeps later entries from being applied. */
export type RunningCall = "apply" | "restore" | "query" | "pin or digest";

/** The next work for the state machine. */
type Step =
  | { readonly kind: "apply"; readonly entries: Entry[] }
  | { readonly kind: "restore"; readonly from: Restorable };

/**
 * The only access to the state machine. It applies entries in log order, one call at a time, with as many
 * in one call as its pace allows; a snapshot takes its place in that order. Queries run between applies: none
 * starts while an apply or a restore is running, and these wait for running queries, so that a query sees a
 * single state from start to end. Exclusive tasks also run between applies, possibly alongside running
 * queries.
 *
 * The length of the queue is limited by the core, which hands out only `applyBytesMax` before `onApplied`.
 */
export class ApplyQueue<Query, Answer> {
  /** A further index that no later call to `apply` goes past, unless the state has already reached it. */
  restIndex: LogIndex = none;
  readonly #loop: Loop;
  /** Limits the size of calls, and pauses between them. Without it, a call gets all that is queued. */
  readonly #pace: ApplyPace | undefined;
  readonly #stateMachine: CalledMachine<Query, Answer>;
  #steps: Step[] = [];
  #appliedIndex: LogIndex;
  readonly #restEveryCount: number;
  /** The apply, restore or exclusive task that is running, if any. */
  #busy: RunningCall | undefined;
  /** Whether the loop is being told what was applied. */
  #isTelling = false;
  readonly #exclusiveTasks = new Set<ExclusiveTask>();
  #askingCount = 0;
  readonly #requesters = new Set<Requester<Query, Answer>>();
  /** At most the lowest read index of the waiting queries. */
  #readIndexLeast: LogIndex = Number.POSITIVE_INFINITY;
  /**
   * The end of the first entries that were queued. Queries wait for it, and not just for the first batch of
   * a replay.
   */
  #replayIndex: LogIndex | undefined;
  #stopped = false;
  #onIdle: (() => void) | undefined;

  /**
   * `appliedIndex` is how far the state machine has already applied the log. No call to `apply` goes past an
   * index at which digests are taken every `restEveryCount` entries, so that exclusive tasks see the state at
   * exactly that index; 0 for no such limit.
   */
  constructor(
    stateMachine: CalledMachine<Query, Answer>,
    loop: Loop,
    appliedIndex: LogIndex = none,
    restEveryCount = 0,
    pace?: ApplyPace,
  ) {
    this.#loop = loop;
    this.#pace = pace;
    this.#stateMachine = stateMachine;
    this.#appliedIndex = appliedIndex;
    this.#restEveryCount = restEveryCount;
  }

  /** The call of the state machine that has not finished; undefined if there is none. */
  get running(): RunningCall | undefined {
    return this.#busy ?? (this.#askingCount > 0 ? "query" : undefined);
  }

  /** Queues committed entries, in log order. */
  push(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    assert(!isHollow(at(entries, 0)), "commands are applied with their data");
    const last = lastOf(this.#steps);
    if (last?.kind !== "apply") this.#steps.push({ kind: "apply", entries: sliceOf(entries) });
    else for (const entry of entries) last.entries.push(entry);
  }

  /** Queues a snapshot that replaces the log up to its index, after everything that was queued before. */
  install(from: Restorable): void {
    assert(this.#stateMachine.snapshots !== undefined, "the state machine can be restored");
    assert(from.snapshot.index > this.#appliedIndex, "I8: a snapshot is ahead of the state");
    this.#steps.push({ kind: "restore", from });
  }

  /** Queues work to be done between applies, ahead of everything that has not started. */
  interrupt(task: ExclusiveTask): void {
    if (this.#stopped) task.onStopped();
    else this.#exclusiveTasks.add(task);
  }

  /** Queues a query, which runs once the state is recent enough and no apply is running. */
  ask(requester: Requester<Query, Answer>): void {
    this.#requesters.add(requester);
    this.#readIndexLeast = Math.min(this.#readIndexLeast, requester.readIndex);
  }

  /** Removes a waiting query. One that is already running is still answered. */
  forget(requester: Requester<Query, Answer>): void {
    this.#requesters.delete(requester);
  }

  /** Does what can be done now. A call during a callback takes effect after that callback. */
  run(): void {
    while (!this.#stopped && !this.#isBusy() && !this.#isTelling) {
      if (this.#pace?.isPaused === true) return;
      const task =
        this.#exclusiveTasks.size > 0 ? this.#exclusiveTasks.values().next().value : undefined;
      if (task !== undefined) {
        this.#interrupt(task);
        continue;
      }
      const step = this.#steps[0];
      if (step === undefined) {
        this.#askReady();
        return;
      }
      if (this.#askingCount > 0) return;
      dropFirst(this.#steps, 1);
      if (step.kind === "apply") this.#apply(this.#takeBatch(step.entries));
      else void this.#restore(step.from);
      if (!this.#isBusy()) this.#askReady();
    }
  }

  /** Starts no more applies or queries. Resolves when those that are running have finished. */
  async stop(): Promise<void> {
    this.#end();
    this.#requesters.clear();
    if (this.running === undefined) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  #end(): void {
    this.#stopped = true;
    this.#steps = [];
    this.#pace?.stop();
    const exclusiveTasks = [...this.#exclusiveTasks];
    this.#exclusiveTasks.clear();
    for (const task of exclusiveTasks) task.onStopped();
  }

  #isBusy(): boolean {
    return this.#busy !== undefined;
  }

  #interrupt(task: ExclusiveTask): void {
    this.#exclusiveTasks.delete(task);
    this.#busy = "pin or digest";
    const running = task.run();
    if (running === undefined) {
      this.#rest();
      return;
    }
    void running.then(() => this.#loop.resume(() => this.#onDone(() => this.run())));
  }

  /** The state machine is no longer busy: continues with `next`, unless the queue was stopped. */
  #onDone(next: () => void): void {
    if (this.#rest()) next();
  }

  /** The state machine is no longer busy. Returns whether the queue goes on. */
  #rest(): boolean {
    assert(this.#isBusy(), "a call of the state machine that ends was begun");
    this.#busy = undefined;
    if (this.#stopped) this.#settleIdle();
    return !this.#stopped;
  }

  async #restore(from: Restorable): Promise<void> {
    const { snapshots } = this.#stateMachine;
    assert(snapshots !== undefined, "the state machine can be restored");
    const { index } = from.snapshot;
    this.#busy = "restore";
    try {
      const chunks = this.#untilStopped(from.chunks());
      const inbox = from.isInInbox === true ? inboxOf(this.#stateMachine) : undefined;
      await (inbox === undefined ? snapshots.restore(chunks, index) : inbox.restore(index));
      // `restore` may stop reading before the iterator has ended, so the iterator is closed here.
      await chunks.return();
    } catch (error) {
      const work = `restoring the snapshot at log index ${index}`;
      this.#loop.resume(() => this.#onDone(() => this.#fail(error, work)));
      return;
    }
    this.#loop.resume(() => this.#onDone(() => this.#onRestored(from)));
  }

  /**
   * Passes on `chunks`, but ends in an error when the queue stops, so that nobody waits for the
   * rest.
   */
  async *#untilStopped(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of chunks) {
      if (this.#stopped) throw new RaftError("closed", "the replica was closed during a restore");
      yield chunk;
    }
  }

  #onRestored(from: Restorable): void {
    assert(from.snapshot.index > this.#appliedIndex, "I8: a restore never takes the state back");
    assert(this.#askingCount === 0, "no query runs during a restore");
    this.#appliedIndex = from.snapshot.index;
    this.#isTelling = true;
    this.#loop.onRestored(from);
    this.#loop.onApplied(this.#appliedIndex);
    this.#isTelling = false;
    this.#askReady();
    this.run();
  }

  /** Returns those of `entries` that are applied in one call. The others come next. */
  #takeBatch(entries: Entry[]): readonly Entry[] {
    const every = this.#restEveryCount;
    const { index } = at(entries, 0);
    const count = Math.min(
      every === 0 ? entries.length : nextDigestIndex(index, every) - index + 1,
      this.restIndex < index ? entries.length : this.restIndex - index + 1,
      this.#pace?.limit(entries.length) ?? entries.length,
    );
    this.#replayIndex ??= this.#pace === undefined ? none : index + entries.length - 1;
    assert(count >= 1, "each batch makes progress");
    if (count >= entries.length) return entries;
    this.#steps.unshift({ kind: "apply", entries: entries.slice(count) });
    return entries.slice(0, count);
  }

  #apply(entries: readonly Entry[]): void {
    assert(
      !this.#stopped && this.running === undefined,
      "an apply has the state machine to itself",
    );
    assert(
      at(entries, 0).index === this.#appliedIndex + 1,
      "I5: each entry is applied once, in order",
    );
    const commands = commandsOf(entries);
    this.#busy = "apply";
    if (commands.length > 0) this.#pace?.begin();
    let results: readonly Uint8Array[] | PromiseLike<readonly Uint8Array[]>;
    try {
      results = commands.length === 0 ? [] : this.#stateMachine.apply(commands);
    } catch (error) {
      if (this.#rest()) this.#fail(error, applying(commands));
      return;
    }
    if (isPromiseLike(results)) this.#await(entries, commands, results);
    else if (this.#rest()) this.#onApplied(entries, commands, results);
  }

  #await(
    entries: readonly Entry[],
    commands: readonly Entry[],
    results: PromiseLike<readonly Uint8Array[]>,
  ): void {
    this.#pace?.onPromised();
    void settle(
      results,
      (given) =>
        this.#loop.resume(() => this.#onDone(() => this.#onSlow(entries, commands, given))),
      (error) => this.#loop.resume(() => this.#onDone(() => this.#fail(error, applying(commands)))),
    );
  }

  #onSlow(
    entries: readonly Entry[],
    commands: readonly Entry[],
    results: readonly Uint8Array[],
  ): void {
    this.#onApplied(entries, commands, results);
    // Under load another apply is always waiting, so queries would never run unless they went first.
    this.#askReady();
    const step = lastOf(this.#steps);
    if (step?.kind !== "apply" || this.#pace?.waitsForMore(step.entries) !== true) this.run();
  }

  #onApplied(
    entries: readonly Entry[],
    commands: readonly Entry[],
    given: readonly Uint8Array[],
  ): void {
    if (commands.length > 0) this.#pace?.onApplied(commands.length);
    let results: readonly Uint8Array[];
    try {
      results = checked(given, commands.length);
    } catch (error) {
      this.#fail(error, applying(commands));
      return;
    }
    const { index } = at(entries, entries.length - 1);
    assert(index === this.#appliedIndex + entries.length, "I5: a batch has no gap");
    assert(this.#askingCount === 0, "no query runs during an apply");
    this.#appliedIndex = index;
    this.#isTelling = true;
    this.#loop.onEntriesApplied(entries, alignedWith(entries, results));
    this.#loop.onApplied(this.#appliedIndex);
    this.#isTelling = false;
  }

  #fail(error: unknown, work: string): void {
    this.#end();
    this.#loop.onMachineFailed(error, work);
  }

  #askReady(): void {
    if (this.#stopped || this.#readIndexLeast > this.#appliedIndex) return;
    if (this.#requesters.size === 0 || this.#appliedIndex < (this.#replayIndex ?? none)) return;
    this.#readIndexLeast = Number.POSITIVE_INFINITY;
    const pace = this.#pace;
    pace?.begin();
    for (const requester of this.#requesters) {
      if (requester.readIndex > this.#appliedIndex) {
        this.#readIndexLeast = Math.min(this.#readIndexLeast, requester.readIndex);
        continue;
      }
      this.#requesters.delete(requester);
      this.#ask(requester);
      if (pace?.onQueried() === false) {
        this.#readIndexLeast = none;
        return;
      }
    }
  }

  #ask(requester: Requester<Query, Answer>): void {
    assert(this.#busy !== "apply" && this.#busy !== "restore", "a query sees a state at rest");
    const index = this.#appliedIndex;
    let answer: Answer | PromiseLike<Answer>;
    // The query is counted first, since `query` may call its replica, and so re-enter this queue.
    this.#askingCount++;
    try {
      const ask = (): Answer | Promise<Answer> => this.#stateMachine.query(requester.query);
      answer = requester.context === undefined ? ask() : requester.context(ask);
    } catch (error) {
      this.#endAsking(() => this.#onQueryFailed(requester, error));
      return;
    }
    if (!isPromiseLike(answer)) {
      const given = answer;
      this.#endAsking(() => requester.onAnswer(index, given));
      return;
    }
    void settle(
      answer,
      (settled) => this.#onAsked(() => requester.onAnswer(index, settled)),
      (error) => this.#onAsked(() => this.#onQueryFailed(requester, error)),
    );
  }

  /** Damage stops the replica first, so that the reader hears what all others do, and may try another member. */
  #onQueryFailed(requester: Requester<Query, Answer>, error: unknown): void {
    if (isStateDamage(error)) this.#fail(error, "answering a query");
    requester.onError(error);
  }

  #onAsked(tell: () => void): void {
    this.#loop.resume(() => {
      this.#endAsking(tell);
      if (!this.#stopped) this.run();
    });
  }

  #endAsking(tell: () => void): void {
    assert(this.#askingCount > 0, "a query that ends was begun");
    this.#askingCount--;
    tell();
    if (this.#stopped) this.#settleIdle();
  }

  #settleIdle(): void {
    if (this.running === undefined) this.#onIdle?.();
  }
}

/** The `results` of the commands among `entries`, each at the place of its entry. */
function alignedWith(
  entries: readonly Entry[],
  results: readonly Uint8Array[],
): readonly (Uint8Array | undefined)[] {
  if (results.length === entries.length) return results;
  let next = 0;
  return entries.map((entry) => (isCommand(entry) ? results[next++] : undefined));
}

/** Describes a call of `apply`. Only the state machine knows which command of a batch it failed at. */
function applying(commands: readonly Entry[]): string {
  const first = at(commands, 0).index;
  const last = at(commands, commands.length - 1).index;
  return first === last ? `applying log index ${first}` : `applying log index ${first} to ${last}`;
}

/** Returns the commands among `entries`, in an array that the state machine may change. */
function commandsOf(entries: readonly Entry[]): Entry[] {
  // V8 often fails to inline the callback of `every`, which then costs several times as much as this loop.
  for (let offset = 0; offset < entries.length; offset++) {
    if (!isCommand(at(entries, offset))) return entries.filter(isCommand);
  }
  return sliceOf(entries);
}

function isCommand({ kind }: Entry): boolean {
  return kind === "command";
}
