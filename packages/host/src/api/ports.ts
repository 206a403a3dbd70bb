import type { NodeId } from "@quorate/core";
import type { Clock, Disk, MachineFolder, Network, Random } from "@quorate/runtime";

/** The disks of a host: a directory for each log. Calls fail like those of a `Disk`. */
export interface Disks {
  /** The names of all directories. One that is missing at the start does not come back after a crash. */
  list(): Promise<readonly string[]>;
  /** Opens a directory, and creates it durably if it is missing. */
  open(name: string): Promise<Disk>;
  /**
   * Opens the folder for a state machine in the directory `name`, which is open. The folder is created durably
   * if it is missing, and emptied if `isNew`. Disks that are not real have no folders.
   */
  openFolder?(name: string, isNew: boolean): Promise<MachineFolder>;
  /** Removes a directory with all that is in it. After a crash, it is whole or gone. */
  remove(name: string): Promise<void>;
}

/** How queries and answers, which may be any values, cross to another host. */
export interface ValueBytes {
  /** Throws for a value that cannot cross. */
  encode(value: unknown): Uint8Array;
  decode(bytes: Uint8Array): unknown;
}

/** What a host runs on. */
export interface HostPorts {
  /** Connects the hosts, by their ids. Its peers are the members of the catalog's group. */
  readonly network: Network;
  readonly disks: Disks;
  readonly clock: Clock;
  readonly random: Random;
  readonly values: ValueBytes;
}

/** What one host may ask of another. Each kind has one handler. */
export type RequestKind = "route" | "overview" | "backup" | "drain";

/** Every version refuses a kind that it does not know with these words, so they are part of the protocol. */
export const unknownKindWords = "does not take such requests";

/** Answers a request of the host `from`. The asker gets the `RaftError` that it rejects with. */
export type RequestHandler = (
  from: NodeId,
  request: Uint8Array,
  timeoutMs: number,
) => Promise<Uint8Array>;

/** Requests between hosts, outside any group. */
export interface Requests {
  /**
   * Asks `to`, once: a request is handled at most once, even if the network repeats it. Rejects with
   * `unavailable` if it was not sent, and with an unknown outcome if the link or the time ends first.
   */
  ask(to: NodeId, kind: RequestKind, request: Uint8Array, timeoutMs: number): Promise<Uint8Array>;
  /** Sets the handler of `kind`. */
  serve(kind: RequestKind, handler: RequestHandler): void;
  /** Whether `host` is this one, or was heard within an election timeout. */
  isAlive(host: NodeId): boolean;
}
