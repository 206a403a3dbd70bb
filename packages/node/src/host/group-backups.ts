import type { NodeId } from "@quorate/core";
import type { Host } from "@quorate/host";
import type { CallOptions } from "@quorate/runtime";
import type { RecoveredGroup, RecoverGroupsOptions, RestoreGroupOptions } from "./options.ts";

/**
 * Saves the group or the shards called `name`, with their sessions and idempotency keys, and resolves with the
 * paths of the files. It works on any host, also without a copy of the group. The state machine needs
 * snapshots. A file has every write that was acknowledged before this call, so a majority of the group's
 * copies must be running. Writes continue meanwhile, and shards are saved one after another.
 *
 * If `path` ends in a slash or is a folder, the files there are named after the group: `acme.qsnap`, or
 * `carts@7.qsnap` for a shard. A name with capital letters or unusual characters gets a hash. A missing folder is
 * created, and a new or empty one gets a `.gitignore`. Any other `path` is the file itself, which shards cannot have.
 *
 * Only this user can read a file. It appears, or replaces an older one, only once it is complete, verified and
 * synced. A crash can leave a folder `….part-…` behind. `timeoutMs` limits the whole call, and is an hour by default.
 *
 * Rejects with `group_not_found`, `invalid_argument`, `unavailable`, `deadline_exceeded`, `aborted`, `closed`,
 * `snapshot_failed`, `disk_full` or `storage_failed`.
 *
 * @example
 * ```ts
 * import { backUpGroup, replicated, restoreGroup, startHost } from "quorate";
 *
 * const wallet = replicated({ initial: () => ({ cents: 0 }), commands: {} });
 * const groups = () => ({ stateMachine: wallet });
 * const host = await startHost({ id: 1, cluster: { 1: "127.0.0.1:7001" }, dataDir: "data", groups });
 * await host.replica("acme", { stateMachine: wallet, create: true });
 * await backUpGroup(host, "acme", "backups/");
 * await host.remove("acme");
 * await restoreGroup(host, "backups/acme.qsnap", { name: "acme" });
 * await host.close();
 * ```
 */
export async function backUpGroup(
  host: Host,
  name: string,
  path: string,
  options: CallOptions = {},
): Promise<string[]> {
  const { backUpOnHost } = await import("./backup-calls.ts");
  return backUpOnHost(host, name, path, options);
}

/**
 * Creates a group, or a set of shards, from the files of `backUpGroup`. It works on any host, also of another
 * cluster, and resolves with the name and the hosts that hold copies, once all of those run.
 *
 * `source` is a file, a folder, or an array with the files of all shards in their order. In a folder, the files
 * that end in `.qsnap` or `.snap` are picked by the group that they name inside. The shards must all be there, and be of one
 * set. Files of `backUpReplica` can be restored too, and an array of those becomes shards.
 *
 * **A restore never overwrites:** the name must be free, so call `host.remove` first, or use the option `as`.
 * After a failure or a crash, the group is either whole or absent. Every host must be running, and must have
 * version 0.10.0 or later. The hosts get the state machine from the option `groups` of `startHost`.
 * `timeoutMs` is an hour by default.
 *
 * Rejects with `group_exists`, `invalid_argument` if the files do not fit the options or each other,
 * `snapshot_failed` for a file without state or of the built-in store, `corrupt`, `storage_failed`, `unavailable`,
 * `unsupported_version`, `aborted`, `closed`, or the error of a copy. Unless the outcome of the error is `unknown`,
 * no group was created.
 */
export async function restoreGroup(
  host: Host,
  source: string | readonly string[],
  options: RestoreGroupOptions = {},
): Promise<{ readonly name: string; readonly hosts: readonly NodeId[] }> {
  const { restoreOnHost } = await import("./backup-calls.ts");
  return restoreOnHost(host, source, options);
}

/**
 * Makes backups of all groups from the disks of stopped hosts, after too many others were lost for good. Each
 * group is recovered from the copy with the newest log, as by `recoverReplica`, and its state machine is run
 * without a network. Give the files to `restoreGroup` on new hosts, and never start the old ones again.
 *
 * If a copy is damaged, or lacks its state, the next best is used. A group without a usable copy has an `error`
 * in the result, which also goes to `onError`, and the other groups are still recovered.
 *
 * Rejects with `locked` if a host is running, `corrupt` if no catalog can be read, `invalid_options` or
 * `storage_failed`.
 */
export async function recoverGroups(options: RecoverGroupsOptions): Promise<RecoveredGroup[]> {
  const { recoverFromHosts } = await import("./recover-groups.ts");
  return recoverFromHosts(options);
}
