import type { NodeId } from "@quorate/core";
import type {
  CallOptions,
  Finding,
  NewMember,
  Replica,
  ReplicaOptions,
  StateMachine,
} from "@quorate/runtime";
import type { StateMachineMaker } from "@quorate/typed";
import type { HostInspector } from "./overview.ts";
import type { HostStatus } from "./status.ts";

/** The limits of a replica that a group may set for itself. The host provides all else. */
export type GroupLimits = Partial<
  Omit<
    ReplicaOptions<never, unknown>,
    | "id"
    | "voters"
    | "clusterId"
    | "stateMachine"
    | "disk"
    | "network"
    | "clock"
    | "random"
    | "join"
    | "address"
    | "addresses"
    | "companion"
    | "signal"
    | "tickMs"
  >
>;

/**
 * Makes the state machine for a copy on this host. `shard` is 0 in a group without shards. If the copy
 * `isNew`, it begins with an empty log: a state that is durable by itself must be emptied, since it is that
 * of an earlier copy.
 */
export type NewGroupMachine<Query, Answer> = (
  shard: number,
  copy: {
    readonly isNew: boolean;
    /** @internal */
    readonly group: number;
  },
) => StateMachine<Query, Answer> | StateMachineMaker<Query, Answer>;

/**
 * What a group replicates. A copy may leave this host and return, and then needs an empty state again. A
 * plain state machine is restored to its beginning for that; without snapshots of the kind `memory`, it
 * serves one copy only.
 */
export type GroupMachine<Query, Answer> =
  | StateMachine<Query, Answer>
  | StateMachineMaker<Query, Answer>
  | NewGroupMachine<Query, Answer>;

/** The options of `Host.replica`. Where the copies go is decided once, by whoever creates the group. */
export interface GroupOptions<Query, Answer> extends GroupLimits, CallOptions {
  readonly stateMachine: GroupMachine<Query, Answer>;
  /**
   * How many hosts hold a copy, and vote.
   *
   * @default 3, or all hosts while there are fewer
   */
  readonly copies?: number | undefined;
  /**
   * The hosts that hold the copies. These move only when one of them is drained or removed.
   *
   * @default those with the fewest copies
   */
  readonly hosts?: readonly NodeId[] | undefined;
}

/** The options of `Host.shards`. */
export interface ShardsOptions<Query, Answer> extends GroupLimits, CallOptions {
  /** How many shards there are. It never changes. */
  readonly count: number;
  /** The result of `replicated`, or a function that makes the state machine of a shard. */
  readonly stateMachine: StateMachineMaker<Query, Answer> | NewGroupMachine<Query, Answer>;
  /** As for a group. */
  readonly copies?: number | undefined;
}

/** A fixed number of groups, among which keys are spread by a hash. */
export interface Shards<Query, Answer> {
  /** The shard that `key` belongs to: the same on every host, and in every version. */
  of(key: string | number | Uint8Array): Replica<Query, Answer>;
  /** All shards, by their numbers. */
  readonly all: readonly Replica<Query, Answer>[];
}

/** The hosts, and how to change them. Every method works on every host, and may be repeated. */
export interface HostMembers {
  /** Adds a host that is started with `join`. It then takes its share of copies and of leaders. */
  add(host: Pick<NewMember, "id" | "address">, options?: CallOptions): Promise<void>;
  /** Moves all copies off a host, and resolves once it holds none. `add` lets it take copies again. */
  drain(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Drains a host, which may be down, and removes it for good. A host that does not answer must really be
   * off: the removal of a group no longer waits for it to stop its copy.
   */
  remove(id: NodeId, options?: CallOptions): Promise<void>;
}

/** One process that holds copies of many groups, with one port and one link to each of the others. */
export interface Host {
  readonly id: NodeId;
  readonly members: HostMembers;
  /**
   * For metrics and the dashboard.
   *
   * @internal
   */
  readonly inspector: HostInspector;
  /**
   * The group `name`, which is created unless it exists. The result works wherever the copies are, also
   * while they move: without one here, calls go to a host that has one.
   */
  replica<Query, Answer>(
    name: string,
    options: GroupOptions<Query, Answer>,
  ): Promise<Replica<Query, Answer>>;
  /** Like `replica`, for `count` groups that share their keys by a hash. */
  shards<Query, Answer>(
    name: string,
    options: ShardsOptions<Query, Answer>,
  ): Promise<Shards<Query, Answer>>;
  /**
   * Removes a group, or shards, with their data, from all hosts. Once this has resolved, the name is free
   * again, and the old group acknowledges no call that begins later, even on hosts that are cut off. Only
   * `local` reads, which may always be stale, are still answered by a host that has not heard of the removal.
   *
   * That needs most copies of each group to have stopped. If their hosts cannot be reached in time, the call
   * rejects with `deadline_exceeded` and names them, and the removal goes on by itself. Hosts that are lost
   * for good are no longer waited for once they were given to `members.remove`.
   */
  remove(name: string, options?: CallOptions): Promise<void>;
  /**
   * What this host knows of the hosts and the groups. The details of one are in the status of its replica.
   */
  status(): HostStatus;
  /**
   * What is wrong with the hosts and the copies here, and what to do; empty if all is well. One cause is told
   * once, however many groups it concerns, and the most important comes first.
   */
  explain(): Finding[];
  /** Hands over its leaderships, and stops all its copies. Safe to call again. */
  close(): Promise<void>;
}
