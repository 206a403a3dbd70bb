import { performance } from "node:perf_hooks";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Replica, type ReplicaEvent, startReplica } from "quorate";
import { BulkState } from "./bulk-state.ts";
import { ReplicaMeters } from "./counts/replica-meters.ts";
import type { Command, Reply, ReplicaConfig } from "./replica-protocol.ts";
import { counter, load } from "./workload.ts";

/**
 * One replica of the measured group, in a separate process. It executes its parent's commands, which arrive
 * over IPC. So the clients use the library as an application would: within the replica's process.
 */

type Bench = Replica<undefined, number>;

/** The times of events, by name. */
type EventTimes = Record<string, number[]>;

/** Proposes until a leader other than `besides` has committed a write, and returns the time of that. */
async function firstCommit(replica: Bench, besides: number): Promise<number> {
  for (;;) {
    const { leader } = replica.status();
    if (leader === 0 || leader === besides) {
      await delay(1);
      continue;
    }
    try {
      await replica.propose(Uint8Array.of(1), { timeoutMs: 60_000 });
      return Date.now();
    } catch {
      // Unknown or refused: only the first answered write counts.
    }
  }
}

/** Waits until everything up to `index` is applied here, and returns the time of that. */
async function reach(replica: Bench, index: number): Promise<number> {
  await replica.read(undefined, { consistency: "local", atLeast: index, timeoutMs: 600_000 });
  return nowMs();
}

/** The time in milliseconds, on a clock that all processes of this machine share. */
function nowMs(): number {
  return performance.timeOrigin + performance.now();
}

/** The name under which the time of an event is stored. */
function nameOf(event: ReplicaEvent): string {
  return "peer" in event ? `${event.kind} ${event.peer}` : event.kind;
}

/** What is recorded about this process while it runs. */
interface Notes {
  readonly events: EventTimes;
  readonly meters: ReplicaMeters | undefined;
}

async function handle(replica: Bench, command: Command, notes: Notes): Promise<Reply> {
  switch (command.kind) {
    case "load": {
      const isOver = (): boolean => command.until !== undefined && command.until in notes.events;
      return { kind: "load", result: await load(replica, command, isOver) };
    }
    case "status": {
      const { role, appliedIndex, commitIndex, leader } = replica.status();
      return { kind: "status", role, appliedIndex, commitIndex, leader };
    }
    case "first-commit":
      return { kind: "first-commit", atMs: await firstCommit(replica, command.besides) };
    case "counts": {
      if (notes.meters === undefined) throw new Error("this replica is not counted");
      return { kind: "counts", counts: notes.meters.read() };
    }
    case "reach":
      return { kind: "reached", atMs: await reach(replica, command.index) };
    case "events":
      return { kind: "events", timesMs: notes.events };
    case "snapshot":
      return { kind: "snapshot", bytes: (await replica.snapshot({ timeoutMs: 600_000 })).bytes };
    default:
      await replica.close();
      return { kind: "closed" };
  }
}

async function main(config: ReplicaConfig): Promise<void> {
  const { isCounted = false, settings = {}, ...options } = config;
  const { stateBytes, snapshots, keepsLog = false } = settings;
  const meters = isCounted ? new ReplicaMeters(resolve(config.dataDir)) : undefined;
  const notes: Notes = { events: {}, meters };
  const stateMachine = stateBytes === undefined ? counter(keepsLog) : new BulkState(stateBytes);
  const replica = await startReplica({ ...options, ...snapshots, insecure: true, stateMachine });
  replica.subscribe((event) => {
    (notes.events[nameOf(event)] ??= []).push(nowMs());
  });
  process.on("message", (command: Command & { id: number }) => {
    handle(replica, command, notes).then(
      (reply) => process.send?.({ ...reply, id: command.id }),
      (error: unknown) => process.send?.({ kind: "failed", reason: String(error), id: command.id }),
    );
  });
  process.send?.({ kind: "started", id: 0 });
}

process.on("disconnect", () => process.exit(0));
process.once("message", (config: ReplicaConfig) => {
  main(config).catch((error: unknown) => {
    console.error(error);
    process.exit(1);
  });
});
