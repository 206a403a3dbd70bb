import type { NodeId } from "@quorate/core";
import type { HostSettings } from "@quorate/host";
import type { CallOptions } from "@quorate/runtime";
import type { StartOptions } from "../replica/options.ts";

/** The options of `startHost`. */
export interface HostOptions
  extends
    Pick<HostSettings, "id" | "join" | "tickMs" | "limits" | "groups" | "signal">,
    Pick<
      StartOptions<never, unknown>,
      | "adminSocket"
      | "listen"
      | "advertise"
      | "secret"
      | "tls"
      | "insecure"
      | "connections"
      | "onRefused"
      | "onFlightRecord"
    > {
  /**
   * The address of each host, by id: `HOST:PORT` or `[IPV6]:PORT`. A record or a map that includes `id`.
   *
   * On an empty data directory, these are the hosts that the cluster starts with, and must be the same on
   * each of them; a host that joins need only list itself. After that, the cluster keeps track of its hosts.
   */
  readonly cluster: Readonly<Record<NodeId, string>> | ReadonlyMap<NodeId, string>;

  /**
   * The directory for the logs of all copies on this host. It must be on a local disk and be used
   * by this host only, and is created if it is missing. A host that has lost its directory must not
   * come back under the same id; replace it with a new host.
   */
  readonly dataDir: string;

  /**
   * The name of the cluster: 1 to 255 bytes of UTF-8, the same on every host. It keeps out the hosts of
   * another cluster that were given the wrong addresses.
   *
   * @default "default"
   */
  readonly clusterId?: string | undefined;

  /**
   * How many bytes the states and the logs of all copies on this host may take in memory together.
   *
   * @default 0.8 times what the process may use, less 128 MiB for everything else
   */
  readonly memoryBytesMax?: number | undefined;

  /**
   * Receives a warning when something makes no progress, with what to do about it. Each cause is
   * reported once, however many groups it affects.
   *
   * @default warnings are printed on standard error
   */
  readonly onError?: ((error: Error) => unknown) | undefined;
}

/** The options of `recoverGroups`. */
export interface RecoverGroupsOptions extends Pick<HostOptions, "onError"> {
  /** The data directories of the hosts that are left. No host may run on them, and they are not changed. */
  readonly dataDirs: readonly string[];
  /** The option `groups` of those hosts. A name for which it returns undefined is left out. */
  readonly groups: NonNullable<HostOptions["groups"]>;
  /** The folder for the backups. It is created if it is missing, and needs room for a second copy of the largest group. */
  readonly into: string;
}

/** What `recoverGroups` has done for one group, or for a set of shards. */
export interface RecoveredGroup {
  readonly name: string;
  /** The files of its backup, one for each shard. There are none if there is an `error`. */
  readonly paths: readonly string[];
  /** Whether the copies that are not here were a majority, and so may have had later writes. */
  readonly mayBeLost: boolean;
  readonly error: Error | undefined;
}

/** The options of `restoreGroup`. */
export interface RestoreGroupOptions extends CallOptions {
  /**
   * The name of the group whose backup this must be. A file of another group is refused. In a folder, it
   * picks the files. A file of `backUpReplica` names no group, and so needs this option.
   *
   * @default the name in the files, which must all have the same
   */
  readonly name?: string | undefined;
  /**
   * The name that the restored group gets.
   *
   * @default the name that it had
   */
  readonly as?: string | undefined;
}
