import { assert, expected, none } from "@quorate/core";
import { type CallOptions, type Clock, innerOf, type Replica, Scope } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { Change } from "./changes.ts";
import { encodeChanges } from "./format.ts";
import type { CatalogMachine } from "./machine.ts";
import type { CatalogState } from "./state.ts";

/** A change that waits to be applied, and those who wait for that. */
interface Submission {
  readonly change: Change;
  readonly waiters: Waiter[];
}

interface Waiter {
  readonly isWanted: () => boolean;
  readonly resolve: () => void;
}

/** How many changes go into one entry at most. */
const batchCountMax = 2000;

const always = (): boolean => true;
const isStillWanted = ({ waiters }: Submission): boolean => waiters.some((one) => one.isWanted());

/** This host's member of the catalog's group: what it knows, and how it changes that. */
export class Catalog {
  readonly replica: Replica<undefined, undefined>;
  /**
   * Whether the state is at least as new as any that an earlier run of this host has seen. That needs a
   * majority, once in each run.
   */
  isCurrent = false;
  readonly #machine: CatalogMachine;
  readonly #clock: Clock;
  readonly #electionMs: number;
  readonly #listeners = new Set<(groups: readonly GroupId[]) => void>();
  /** By their bytes, so that a change waits only once however often it is asked for. */
  readonly #submissions = new Map<string, Submission>();
  readonly #scope: Scope;
  /** The groups whose last change a restart without a majority might not know. */
  #unsaved = new Set<GroupId>();
  #saving: Promise<void> | undefined;
  #isProposing = false;
  #hasLookedInVain = false;

  /** `machine` has applied all that `replica` knew to be committed when it started. */
  constructor(
    replica: Replica<undefined, undefined>,
    machine: CatalogMachine,
    { clock, electionMs }: { readonly clock: Clock; readonly electionMs: number },
  ) {
    this.replica = replica;
    this.#machine = machine;
    this.#clock = clock;
    this.#electionMs = electionMs;
    this.#scope = new Scope(clock);
    machine.onChanged = (groups) => {
      for (const id of groups) this.#unsaved.add(id);
      this.#tell(groups);
    };
    replica.subscribe((event) => {
      if (event.kind === "leader-changed" && !this.isCurrent) void this.catchUp();
    });
    void this.catchUp();
  }

  /** What this host has applied. */
  get state(): CatalogState {
    return this.#machine.state;
  }

  /** Whether the last attempt to catch up has found a majority, or there was none yet. */
  get hasMajority(): boolean {
    return !this.#hasLookedInVain;
  }

  /** Calls `listener` when the state or `isCurrent` may have changed, until the result is called. */
  onChange(listener: (groups: readonly GroupId[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Proposes `change` until it is applied here, and resolves then; never, if it is no longer wanted before,
   * or the host closes. Changes that wait together share an entry.
   */
  submit(change: Change, isWanted: () => boolean = always): Promise<void> {
    const key = encodeChanges([change]).join();
    const submission = this.#submissions.getOrInsertComputed(key, () => ({ change, waiters: [] }));
    if (!this.#isProposing) {
      this.#isProposing = true;
      this.#clock.defer(() => void this.#propose());
    }
    return new Promise((resolve) => submission.waiters.push({ isWanted, resolve }));
  }

  /**
   * Catches up with all that was committed before. Without a majority, that is given up after two election
   * timeouts, and from then on at once until there is a leader. Returns whether it has succeeded.
   */
  async catchUp({ signal, timeoutMs = Infinity }: CallOptions = {}): Promise<boolean> {
    if (this.#hasLookedInVain && this.replica.status().leader === none) return false;
    try {
      const options = { signal, timeoutMs: Math.min(timeoutMs, 2 * this.#electionMs) };
      await this.replica.read(undefined, options);
    } catch (error) {
      if (expected(error).code === "aborted") throw error;
      this.#hasLookedInVain = true;
      return false;
    }
    this.#hasLookedInVain = false;
    if (!this.isCurrent) {
      this.isCurrent = true;
      this.#tell([...this.state.groups.keys()]);
    }
    return true;
  }

  /**
   * Resolves once a restart would know what is now known of `groups`, or of all. A log does not store at once
   * what is committed, but a snapshot does. Only a restart without a majority needs it, so it may fail.
   */
  async save(groups?: readonly GroupId[]): Promise<void> {
    const isUnsaved = (): boolean =>
      groups?.some((id) => this.#unsaved.has(id)) ?? this.#unsaved.size > 0;
    if (!isUnsaved()) return;
    await this.#saving;
    if (isUnsaved()) await (this.#saving ??= this.#takeSnapshot());
  }

  /** Proposes nothing more, and closes the replica. */
  async close(): Promise<void> {
    this.#scope.stop();
    this.#submissions.clear();
    await this.save();
    await this.replica.close();
  }

  async #takeSnapshot(): Promise<void> {
    // The replica learns what was applied after the listeners do.
    await new Promise<void>((resolve) => this.#clock.defer(resolve));
    const covered = new Map([...this.#unsaved].map((id) => [id, this.state.groups.get(id)]));
    await this.replica.snapshot().catch((error: unknown) => {
      // One that is only late goes on, and nobody should wait for another.
      const { code } = expected(error);
      if (code === "disk_full" || code === "storage_failed") covered.clear();
    });
    const isNewer = (id: GroupId): boolean =>
      !covered.has(id) || covered.get(id) !== this.state.groups.get(id);
    this.#unsaved = new Set([...this.#unsaved].filter(isNewer));
    this.#saving = undefined;
  }

  async #propose(): Promise<void> {
    const task = innerOf(this.replica).background?.task("change-catalog");
    const retryMs = this.#electionMs / 10;
    let batch: Submission[] = [];
    while (this.#scope.isRunning && (batch = this.#filled(batch)).length > 0) {
      try {
        const command = encodeChanges(batch.map(({ change }) => change));
        const { index } = await this.replica.propose(command);
        await this.replica.read(undefined, { consistency: "local", atLeast: index });
      } catch (error) {
        const failure = expected(error);
        await this.#scope.sleep(task?.fail(failure, retryMs, () => this.#isProposing) ?? retryMs);
        continue;
      }
      task?.clear();
      for (const { waiters } of batch.splice(0)) for (const { resolve } of waiters) resolve();
    }
    this.#isProposing = false;
  }

  /** What is still wanted of a batch that has failed, or else the next one. */
  #filled(failed: readonly Submission[]): Submission[] {
    assert(this.#isProposing, "only the one loop that proposes takes changes");
    const batch = failed.filter(isStillWanted);
    if (batch.length > 0) return batch;
    for (const [key, submission] of this.#submissions) {
      this.#submissions.delete(key);
      if (isStillWanted(submission) && batch.push(submission) === batchCountMax) break;
    }
    return batch;
  }

  #tell(groups: readonly GroupId[]): void {
    for (const listener of [...this.#listeners]) listener(groups);
  }
}
