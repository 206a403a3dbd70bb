import { type Entry, type LogIndex, none } from "@quorate/core";
import type { Append } from "@quorate/wal";
import type { CalledMachine } from "../state/apply-queue.ts";
import { CommitMonitor } from "./commit-monitor.ts";
import type { AppliedBatch, PersistedBatch, ReplicaObserver } from "../api/replica-observer.ts";
import type { Clock } from "../api/ports.ts";
import type { Proposal } from "../calls/proposal.ts";
import { ProposalMonitor } from "../calls/proposal-monitor.ts";
import { isPromiseLike, type StateMachine } from "../api/state-machine.ts";
import { guarded } from "../time/guarded.ts";

/** Takes the measurements for a replica's observer. */
export class Instrumentation {
  readonly #onPersisted: (batch: PersistedBatch) => void;
  readonly #onApplied: (batch: AppliedBatch) => void;
  readonly #clock: Clock;
  /** Follows commands; undefined if nobody observes them. */
  readonly monitor: ProposalMonitor<Proposal> | undefined;
  readonly #observer: ReplicaObserver;
  readonly #commits: CommitMonitor;
  /** The entries up to this index were in the log at the start, or were committed without this replica. */
  #backlogIndex: LogIndex;
  #hasHadAppend = false;

  constructor(
    observer: ReplicaObserver,
    clock: Clock,
    lastIndex: LogIndex,
    warn?: (error: unknown) => void,
  ) {
    this.#backlogIndex = lastIndex;
    const guard = <Measured>(tell: (measured: Measured) => void) => guarded(clock, tell, warn);
    this.#onPersisted = guard((batch) => observer.onPersisted?.(batch));
    this.#onApplied = guard((batch) => observer.onApplied?.(batch));
    this.#clock = clock;
    this.monitor =
      observer.onProposal === undefined
        ? undefined
        : new ProposalMonitor(
            clock,
            guard((stages) => observer.onProposal?.(stages)),
          );
    this.#observer = observer;
    this.#commits = new CommitMonitor(
      clock,
      guard((batch) => observer.onCommitted?.(batch)),
    );
  }

  /** Measures a write that was just started, and settles as it does. */
  async persist({ entries }: Append, write: Promise<void>): Promise<void> {
    const begin = this.#clock.now();
    // The observer of a store gains this method when its metrics are first asked for.
    if (this.#observer.onCommitted !== undefined) this.#commits.written(entries);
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

  /** The functions of `stateMachine` that the apply queue uses, with measurements. */
  machine<Query, Answer>(stateMachine: StateMachine<Query, Answer>): CalledMachine<Query, Answer> {
    return {
      apply: (entries) => this.#apply(stateMachine, entries),
      query: (query) => stateMachine.query(query),
      snapshots: stateMachine.snapshots,
    };
  }

  #apply(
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
