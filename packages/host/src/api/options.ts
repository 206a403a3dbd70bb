import type { NodeId } from "@quorate/core";
import type { AbortSignalLike, Replica } from "@quorate/runtime";
import type { GroupLimits, GroupMachine } from "./host.ts";
import type { HostPorts } from "./ports.ts";

/** What a host needs to run a copy of a group. */
export interface CopyOptions extends GroupLimits {
  readonly stateMachine: GroupMachine<never, unknown>;
}

/** The options of a host that do not depend on the platform on which it runs. */
export interface HostSettings {
  /**
   * The id of this host, from 1 to 9,999. Keep the id as long as the host's disk, and never reuse
   * an id with an empty disk.
   */
  readonly id: NodeId;
  /**
   * The name of the cluster: 1 to 255 bytes of UTF-8. A disk that belongs to another cluster is
   * refused.
   */
  readonly clusterId: string;
  /**
   * All hosts that the cluster starts with, including `id`; the same on each of them. Used only on an empty
   * disk. Empty for a host that joins.
   */
  readonly voters: readonly NodeId[];
  /**
   * Where the first hosts can be reached, in the network's notation.
   *
   * @default no addresses are known
   */
  readonly addresses?: ReadonlyMap<NodeId, string> | undefined;
  /**
   * Whether this host joins an existing cluster. On an empty disk, it then waits for `members.add`.
   *
   * @default false
   */
  readonly join?: boolean | undefined;
  /**
   * Where the others can reach this host.
   *
   * @default what `addresses` says about `id`, or empty
   */
  readonly address?: string | undefined;
  /**
   * The length of a tick of all groups, in milliseconds, 1 to 60,000.
   *
   * @default 100
   */
  readonly tickMs?: number | undefined;
  /**
   * How many bytes the states and the logs of all copies on this host may take in memory together.
   * At least 1.
   *
   * @default no limit
   */
  readonly memoryBytesMax?: number | undefined;
  /**
   * The limits of every group that does not set its own.
   *
   * @default those of a replica, but with less memory and disk for each
   */
  readonly limits?: GroupLimits | undefined;
  /**
   * Provides the state machine of a group that is placed on this host before the program has asked for it
   * with `replica` or `shards`, and for calls of those that have no `stateMachine`. Return undefined for an
   * unknown name. If this function throws, the host warns, and has no running copy of that group.
   *
   * @default such a copy waits until the program calls `replica` or `shards`
   */
  readonly groups?: ((name: string) => CopyOptions | undefined) | undefined;
  /**
   * Called when a copy or the host has failed, and when something cannot make progress: once for
   * each cause, however many groups it concerns. Must not throw.
   *
   * @default nothing is reported
   */
  readonly onError?: ((error: Error) => void) | undefined;
  /**
   * Aborts the start. Has no effect once the host has started.
   *
   * @default the start cannot be aborted
   */
  readonly signal?: AbortSignalLike | undefined;
}

/** The options of `openHost`. */
export interface OpenHostOptions extends HostSettings, HostPorts {
  /** Called when an open copy, whose log is in `directory`, has failed. Must not throw. */
  readonly onCopyFailed?: CopyFailureListener | undefined;
  /** Is shown the options of each group, to warn of unknown ones. `caller` names the call or the option. */
  readonly onGroupOptions?: ((caller: string, options: object) => void) | undefined;
  /** Called once the host has ended, also by itself, and uses no disk any more. `close` waits for it. */
  readonly onClosed?: (() => Promise<void>) | undefined;
}

/** See `OpenHostOptions.onCopyFailed`. */
export type CopyFailureListener = (
  directory: string,
  copy: Replica<unknown, unknown>,
  error: Error,
) => void;
