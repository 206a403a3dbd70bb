import { randomBytes } from "node:crypto";

/**
 * What runs on each machine: a bare replica, an instance with the store and with or without its thread, a
 * host with several groups, or etcd with a client.
 */
export type System = "replica" | "store" | "store-no-thread" | "host" | "etcd";

/** What a member's process is started with. */
export interface Launch {
  readonly system: System;
  /** The id of the machine. */
  readonly id: number;
  /** The address of each member, by the id of its machine. */
  readonly cluster: Readonly<Record<number, string>>;
  readonly dataDir: string;
  readonly secret: string;
  /** The URL of another build of the package, which the member uses instead of this one. */
  readonly library: string | undefined;
  /** How long the state machine of a replica or a host waits for each command, if it waits. */
  readonly commandMs?: number;
}

/** What a member knows of its group. A host leads if it leads any group, and its terms are added up. */
export interface RaftStatus {
  readonly isLeader: boolean;
  readonly term: number;
  readonly voterCount: number;
  readonly isHandingOver?: boolean;
}

/** Numbered registers, as each system offers them. A write that had no effect has that `outcome`. */
export interface Service {
  /** Pads the value to `bytes`. Only Quorate takes a `timeoutMs`. */
  write(key: number, value: number, bytes: number, timeoutMs?: number): Promise<unknown>;
  /** The read is linearizable. A register that was never written holds null. */
  read(key: number): Promise<number | null>;
  raftStatus(): Promise<RaftStatus>;
  /** Makes this member the leader. */
  lead?(): Promise<unknown>;
  /** Shuts this member down gracefully. */
  close?(): Promise<unknown>;
  /** Adds 1 to a shared counter with `update`, and resolves with the sum. */
  count?(): Promise<number>;
  /** Holds a lock during `work`, and rejects if the lock is lost. */
  withLock?(work: () => Promise<void>): Promise<void>;
}

let noise = "";

/** A text of about `bytes` that compresses badly, from which `parseInt` gets `value` back. */
export function padded(value: number, bytes: number): string {
  if (noise.length < bytes) noise = randomBytes(bytes).toString("base64url");
  const head = `${value} `;
  return head + noise.slice(head.length, bytes);
}
