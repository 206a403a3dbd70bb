import { type Entry, type LogIndex, none } from "@quorate/core";
import type { Append } from "@quorate/wal";
import { CommitMonitor } from "./commit-monitor.ts";
import type {
  AppliedBatch,
  PersistedBatch,
  ProposalStages,
  ReplicaObserver,
} from "../api/replica-observer.ts";
import type { Clock } from "../api/ports.ts";
import type { Proposal } from "../calls/proposal.ts";
import { ProposalMonitor } from "../calls/proposal-monitor.ts";
import { isPromiseLike, type StateMachine } from "../api/state-machine.ts";
import { guarded } from "../time/guarded.ts";

/** Takes the measurements for a replica's observers. */
export class Instrumentation {
  readonly #onPersisted: (batch: PersistedBatch) => void;
  readonly #onApplied: (batch: AppliedBatch) => void;
  readonly #onProposal: (stages: ProposalStages) => void;
  readonly #clock: Clock;
  /** Follows commands; undefined while nobody observes them. */
  monitor: ProposalMonitor<Proposal> | undefined;
  readonly #added: ReplicaObserver[] = [];
  readonly #commits: CommitMonitor;
  #timesCommits = false;
  /** The entries up to this index were in the log at the start, or were committed without this replica. */
  #backlogIndex: LogIndex;
  #hasHadAppend = false;

  /** What `observer` returns goes to its guard, which warns if that is a promise that rejects. */
  constructor(
    observer: ReplicaObserver,
    clock: Clock,
    lastIndex: LogIndex,
    warn?: (error: unknown) => void,
  ) {
    this.#backlogIndex = lastIndex;
    this.#clock = clock;
    const guard = <Measured>(tell: (one: ReplicaObserver, measured: Measured) => void) =>
      guarded(
        clock,
        (measured: Measured) => {
          for (const added of this.#added) tell(added, measured);
          return tell(observer, measured);
        },
        warn,
      );
    this.#onPersisted = guard((one, batch) => one.onPersisted?.(batch));
    this.#onApplied = guard((one, batch) => one.onApplied?.(batch));
    this.#onProposal = guard((one, stages) => one.onProposal?.(stages));
    this.#commits = new CommitMonitor(
      clock,
      guard((one, batch) => one.onCommitted?.(batch)),
    );
    this.#measureFor(observer);
  }

  /** Also tells `observer` from now on, which must not throw. */
  add(observer: ReplicaObserver): void {
    this.#added.push(observer);
    this.#measureFor(observer);
  }

  #measureFor(observer: ReplicaObserver): void {
    this.#timesCommits ||= observer.onCommitted !== undefined;
    if (observer.onProposal === undefined) return;
    this.monitor ??= new ProposalMonitor(this.#clock, this.#onProposal);
  }

  /** Measures a write that was just started, and settles as it does. */
  async persist({ entries }: Append, write: Promise<void>): Promise<void> {
    const begin = this.#clock.now();
    if (this.#timesCommits) this.#commits.written(entries);
    await write;
    this.monitor?.persisted(entries.at(-1)?.index ?? none);
    this.#onPersisted({
      entryCount: entries.length,
      bytes: entries.reduce((sum, { data }) => sum + data.length, 0),
      ms: this.#clock.now() - begin,
    });
  }

  /** An append has arrived from a leader with this commit index. The first one tells what this replica missed. */
  onAppend(commitIndex: LogIndex): void {
    if (this.#hasHadAppend) return;
    this.#hasHadAppend = true;
    this.#backlogIndex = Math.max(this.#backlogIndex, commitIndex);
  }

  /** The state machine was restored from the snapshot that ends at `index`. */
  restored(index: LogIndex): void {
    this.#commits.restored(index);
  }

  /** Calls the `apply` of `stateMachine`, and measures it. */
  apply(
    stateMachine: Pick<StateMachine<never, unknown>, "apply">,
    entries: readonly Entry[],
  ): ReturnType<StateMachine<never, unknown>["apply"]> {
    const begin = this.#clock.now();
    const index = entries.at(-1)?.index ?? none;
    this.monitor?.committed(index);
    this.#commits.committed(index);
    const firstNew = entries.findIndex((entry) => entry.index > this.#backlogIndex);
    const backlogCount = firstNew < 0 ? entries.length : firstNew;
    const results = stateMachine.apply(entries);
    const tell = (): void => {
      const ms = this.#clock.now() - begin;
      this.#onApplied({ entryCount: entries.length, backlogCount, ms });
    };
    if (!isPromiseLike(results)) {
      tell();
      return results;
    }
    return results.then((given) => {
      tell();
      return given;
    });
  }
}
