import type { Term } from "@quorate/core";
import { type Clock, LeaderWork, type Replica, type ReplicaEvent } from "@quorate/runtime";

/** What the work of `whileLeader` is given. */
export interface Run {
  readonly signal: AbortSignal;
  readonly term: Term;
}

/** Resolves when the signal of `run` aborts. */
export function untilAborted({ signal }: Run): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

/** Does what `whileLeader` does, on the clock of a test, and records the runs of the work. */
export class LeaderRuns {
  readonly all: Run[] = [];
  /** The warnings that the replica had no function for. */
  readonly printed: unknown[] = [];
  readonly stop: () => Promise<void>;

  constructor(
    clock: Clock,
    replica: Pick<Replica<never, unknown>, "status" | "subscribe">,
    work: (run: Run) => unknown = untilAborted,
  ) {
    const recorded = (run: Run): unknown => {
      this.all.push(run);
      return work(run);
    };
    const running = new LeaderWork(replica, recorded, {
      clock,
      newAbortController: () => new AbortController(),
      warn: (error) => this.printed.push(error),
    });
    this.stop = () => running.stop();
  }

  /** For each run so far, whether its signal has aborted. */
  get states(): ("aborted" | "live")[] {
    return this.all.map(({ signal }) => (signal.aborted ? "aborted" : "live"));
  }
}

/** Collects what `replica` reports from now on of its role, its leader and its failure. */
export function leadershipEventsOf(
  replica: Pick<Replica<never, unknown>, "subscribe">,
): ReplicaEvent[] {
  const events: ReplicaEvent[] = [];
  replica.subscribe((event) => {
    if (["role-changed", "leader-changed", "failed"].includes(event.kind)) events.push(event);
  });
  return events;
}

/** The events of a leader of `term` that stops without a successor. */
export function stoppedIn(term: Term): ReplicaEvent[] {
  return [
    { kind: "role-changed", term, role: "follower", reason: "shutting-down" },
    { kind: "leader-changed", term, leader: 0 },
  ];
}

/** A part of the status of such a leader. */
export const stoppedStatus = { role: "follower", leader: 0, progress: [] } as const;
