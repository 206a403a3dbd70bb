import type { ReplicaCounts } from "./counts/replica-meters.ts";
import type { SnapshotOptions } from "quorate";

/** How to set up a measured replica. */
export interface ReplicaConfig {
  readonly id: number;
  readonly cluster: Readonly<Record<number, string>>;
  readonly dataDir: string;
  readonly tickMs: number;
  /** Whether to count what the process does, which slows it down. */
  readonly isCounted?: boolean;
  /** Differences from a replica with default options and a state machine that counts commands. */
  readonly settings?: ReplicaSettings | undefined;
}

/** How a measured replica differs from the default one. */
export interface ReplicaSettings {
  /** The size of a state that consists only of bytes to be streamed. */
  readonly stateBytes?: number;
  /** Whether to take no snapshots of the count, so that the log keeps all its entries. */
  readonly keepsLog?: boolean;
  /** The limits must be finite, since they are sent as JSON. */
  readonly snapshots?: SnapshotOptions;
}

/** The commands of the parent to a replica's process. */
export type Command =
  | {
      readonly kind: "load";
      readonly clients: number;
      readonly bytes: number;
      readonly writes: number;
      readonly seconds: number;
      /** Ends the load when this event has happened, named as in `events`. */
      readonly until?: string;
    }
  | { readonly kind: "status" }
  /** Waits until another node than `besides` leads and has committed a new write. */
  | { readonly kind: "first-commit"; readonly besides: number }
  /** Requests the counts so far. The replica must have been started with counting. */
  | { readonly kind: "counts" }
  | { readonly kind: "reach"; readonly index: number }
  | { readonly kind: "collections" }
  | { readonly kind: "events" }
  | { readonly kind: "snapshot" }
  /** Of a host: waits until each of `groups` has answered a write, or else a linearizable read. */
  | { readonly kind: "serve"; readonly groups: readonly number[]; readonly isWrite: boolean }
  | { readonly kind: "host-status" }
  | { readonly kind: "close" };

/** The result of a load. */
export interface LoadResult {
  readonly writes: number;
  readonly seconds: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** The answers of a replica's process. */
export type Reply =
  | { readonly kind: "started" }
  | { readonly kind: "load"; readonly result: LoadResult }
  | {
      readonly kind: "status";
      readonly role: string;
      readonly leader: number;
      readonly appliedIndex: number;
      readonly commitIndex: number;
    }
  | { readonly kind: "first-commit"; readonly atMs: number }
  | { readonly kind: "counts"; readonly counts: ReplicaCounts }
  /** The given index has been applied. Times are in milliseconds since 1970, with fractions. */
  | { readonly kind: "reached"; readonly atMs: number }
  /** The times of events, by name: the kind of the event, and the peer if there is one. */
  | { readonly kind: "events"; readonly timesMs: Readonly<Record<string, readonly number[]>> }
  | { readonly kind: "snapshot"; readonly bytes: number }
  | { readonly kind: "collections"; readonly fullCount: number }
  | { readonly kind: "served"; readonly atMs: number }
  /** The groups that a host leads, numbered from 1. */
  | { readonly kind: "host-status"; readonly led: readonly number[] }
  | { readonly kind: "closed" }
  | { readonly kind: "failed"; readonly reason: string };
