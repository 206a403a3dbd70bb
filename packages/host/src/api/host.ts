import type { NodeId } from "@quorate/core";
import type {
  CallOptions,
  Finding,
  GivenMachine,
  NewMember,
  NewStateMachine,
  Replica,
  ReplicaOptions,
} from "@quorate/runtime";
import type { StateMachineMaker } from "@quorate/typed";
import type { HostBackups } from "./backups.ts";
import type { HostInspector } from "./overview.ts";
import type { HostStatus } from "./status.ts";

/** The limits of a replica that a group may set for itself. The host provides all other options. */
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
 * The state machine of a group on a host, or a way to create it.
 *
 * A copy may leave this host and return later, and then needs an empty state again. For that
 * purpose, a plain state machine is restored to its initial state. Without snapshots of the kind
 * `memory` that is impossible, so such a machine can serve only one copy.
 *
 * A copy runs only once its host knows the state machine. After some seconds without one, the host warns,
 * and another host takes the copy if it can. If a copy fails, or the function that creates its state
 * machine throws, only that copy stops, with a warning. The state machine runs in the asynchronous context
 * of the call that gave it.
 */
export type GroupMachine<Query, Answer> = GivenMachine<Query, Answer>;

/** A copy that has started on a host, as `Host.onCopy` tells of it. */
export interface StartedCopy {
  /** The name that was given to `Host.replica` or `Host.shards`. */
  readonly name: string;
  /** The number of the shard, or 0 in a group without shards. */
  readonly shard: number;
  readonly replica: Replica<unknown, unknown>;
}

/**
 * The options of `Host.replica`. The options that say where the copies go count only in the call
 * that creates the group.
 */
export interface GroupOptions<Query, Answer> extends GroupLimits, CallOptions {
  /**
   * The result of `replicated`, a function that makes a state machine, or a state machine.
   *
   * @default what the option `groups` of the host gives for the name, with its limits
   */
  readonly stateMachine?: GroupMachine<Query, Answer> | undefined;
  /**
   * With `true`, the call creates the group if there is none. Otherwise it rejects with `group_not_found`, so
   * that a late request cannot bring a removed group back, empty. What any host has created before the call is
   * found. Without a majority of the hosts, only a name that this host already knows is found, and the call
   * otherwise waits.
   *
   * @default false
   */
  readonly create?: boolean | undefined;
  /**
   * How many hosts hold a copy, and vote: at most 9.
   *
   * @default 3, or all hosts while there are fewer
   */
  readonly copies?: number | undefined;
  /**
   * The hosts that hold the copies. Copies that are placed this way move only when one of these
   * hosts is drained or removed.
   *
   * @default the hosts with the fewest copies
   */
  readonly hosts?: readonly NodeId[] | undefined;
}

/** The options of `Host.shards`. */
export interface ShardsOptions<Query, Answer> extends GroupLimits, CallOptions {
  /** The number of shards, which can never be changed. */
  readonly count: number;
  /**
   * The result of `replicated`, or a function that makes the state machine of a shard.
   *
   * @default what the option `groups` of the host gives for the name, with its limits
   */
  readonly stateMachine?:
    | StateMachineMaker<Query, Answer>
    | NewStateMachine<Query, Answer>
    | undefined;
  /**
   * With `false`, the call never creates the shards, and rejects with `group_not_found` if there are none.
   * What any host has created before the call is found. Without a majority of the hosts, only a name that
   * this host already knows is found, and the call otherwise waits.
   *
   * @default true
   */
  readonly create?: boolean | undefined;
  /**
   * How many hosts hold a copy of each shard, and vote: at most 9.
   *
   * @default 3, or all hosts while there are fewer
   */
  readonly copies?: number | undefined;
}

/** A fixed number of groups, among which keys are spread by a hash. */
export interface Shards<Query, Answer> {
  /**
   * Returns the shard that `key` belongs to. A key has the same shard on every host, and in every version.
   * The shard is `MurmurHash3_x86_32(key, seed 0) mod count`, with an unsigned hash. A string is hashed as
   * UTF-8 and an integer as its decimal digits, so `42` and `"42"` are the same key.
   */
  of(key: string | number | Uint8Array): Replica<Query, Answer>;
  /** All shards, indexed by their numbers. */
  readonly all: readonly Replica<Query, Answer>[];
}

/**
 * The methods that change which hosts a cluster has. Every method works on every host, and is safe
 * to repeat. Without a `timeoutMs`, `drain` and `remove` wait for as long as copies move, up to an hour.
 */
export interface HostMembers {
  /** Adds a host that is started with `join`. It then takes its share of copies and of leaders. */
  add(host: Pick<NewMember, "id" | "address">, options?: CallOptions): Promise<void>;
  /**
   * Moves all copies off a host, and resolves once it holds none. A later `add` lets the host take copies
   * again. A drained host can still call every group. The call is refused if a group has no other host for
   * its copy, given the hosts that are already being drained. A refused call changes nothing.
   */
  drain(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Drains a host, which may be down, and removes it for good. A host that does not answer must really be
   * stopped, because the removal of a group no longer waits for that host to stop its copy. A group that
   * has no other host continues with fewer copies, and grows again when a host is added.
   */
  remove(id: NodeId, options?: CallOptions): Promise<void>;
}

/**
 * A process that holds copies of many groups. It has one port, and one link to each other host.
 *
 * Calls that create, move or remove a group time out after 60 seconds by default. A host refuses the data
 * directory of a single replica, and a replica that of a host.
 */
export interface Host extends AsyncDisposable {
  readonly id: NodeId;
  readonly members: HostMembers;
  /**
   * For metrics and the dashboard.
   *
   * @internal
   */
  readonly inspector: HostInspector;
  /**
   * For `backUpGroup`, `restoreGroup` and the command.
   *
   * @internal
   */
  readonly backups: HostBackups;
  /**
   * Opens the group `name`, which must exist unless `create` is true. The result works wherever the
   * copies are, even while they move. If this host has no copy, calls go to a host that has one. A program may
   * call this for each request, and need not close the results. While the name is being restored, the call waits.
   *
   * Without a copy here, queries and answers must be plain data, and a `local` read sees the host that was
   * asked. `status` and `members.list` then know only the voters, the last leader found, and the calls in
   * progress. Commands keep their order only while the same host leads and answers. They can also change
   * their order while a copy arrives here or leaves, or while the disk of this host is full.
   *
   * `close` ends only the returned object, whose calls in progress go on. Changes through `members` reject
   * with `invalid_change`. The id of a copy is that of its host, plus a multiple of 10,000 if it was added later.
   * `transferLeadership` takes either, and its choice holds for 600 election timeouts. Otherwise leaders
   * are spread evenly: a host that returns gets its share back within seconds, unless it is slow or keeps
   * failing. There are no priorities.
   */
  replica<Query, Answer>(
    name: string,
    options?: GroupOptions<Query, Answer>,
  ): Promise<Replica<Query, Answer>>;
  /**
   * Opens `count` groups under one name, among which keys are spread by a hash, and creates them if
   * they do not exist. Each shard works like a result of `replica`.
   */
  shards<Query, Answer>(
    name: string,
    options: ShardsOptions<Query, Answer>,
  ): Promise<Shards<Query, Answer>>;
  /**
   * Calls `listener` for each copy that votes on this host now, and for each that does later, until the returned
   * function is called. The listener may return a function, or a promise of one, such as the result of
   * `whileLeader` or `onApplied`. That function is called when the copy ends, because it moves, fails or is
   * removed, or because the host closes. It is also called when you stop listening. Errors of both go to `onError`.
   */
  onCopy(listener: (copy: StartedCopy) => unknown): () => void;
  /**
   * Removes a group, or shards, with their logs and the folders of their state machines, from all hosts. Once this has resolved, the name
   * is free again, and the old group acknowledges no call that begins later, even on hosts that are
   * cut off. Only `local` reads, which may always be stale, are still answered by a host that has
   * not heard of the removal.
   *
   * The removal needs a majority of the copies of each group to have stopped. If their hosts cannot
   * be reached in time, the call rejects with `deadline_exceeded` and names those hosts, and the
   * removal goes on by itself. Hosts that are lost for good are no longer waited for once they were
   * passed to `members.remove`.
   */
  remove(name: string, options?: CallOptions): Promise<void>;
  /**
   * Returns what this host knows about the hosts and the groups. The details of a group are in the
   * status of its replica.
   */
  status(): HostStatus;
  /**
   * Returns what is wrong with the hosts and with the copies on this host, and what to do, most
   * important first. Each cause is listed once, however many groups it affects. The list is empty
   * if all is well.
   */
  explain(): Finding[];
  /**
   * Transfers the leadership of the groups that this host leads, and stops all its copies. Safe to
   * call again.
   */
  close(): Promise<void>;
}
