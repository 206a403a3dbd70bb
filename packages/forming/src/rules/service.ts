// An instance has no names if `clusterId` is given, or if its discovery is a function, has only IP
// addresses or has more than two names. Two members of one group accept each other whatever their
// names, if one knows the other's address.
import { RaftError, shown } from "@quorate/core";
import { times } from "./limits.ts";
import type { Announcement } from "./view.ts";

type Named = Pick<Announcement, "clusterId" | "names" | "address" | "seed"> & Partial<Announcement>;

/**
 * Whether two instances belong to one service, judging by the names that their discovery looks up. Names
 * that overlap are of one service, so that it can be renamed in two deploys. An instance without names,
 * which has a list of addresses or is of an earlier version, fits any service.
 */
export function isOneService(
  names: readonly string[] = [],
  others: readonly string[] = [],
): boolean {
  return names.length === 0 || others.length === 0 || names.some((name) => others.includes(name));
}

/**
 * Returns why the instance that announces `theirs` cannot be in a group with this one, or undefined if it
 * can. The reason completes the sentence "discovery names ADDRESS, but …".
 */
export function mismatchOf(ours: Named, theirs: Named): string | undefined {
  if (theirs.clusterId !== ours.clusterId) {
    return (
      `that belongs to the cluster ${shown(theirs.clusterId)}, not to ${shown(ours.clusterId)}: ` +
      "give each its own name for discovery"
    );
  }
  if (isOneService(ours.names, theirs.names)) return undefined;
  // Two machines may each be given the name of the other.
  if (ours.seed === theirs.address && theirs.seed === ours.address) return undefined;
  // Members of one group may have been given different names, and forget at a restart what they learned.
  const origin = ours.member?.origin ?? "";
  const isKnown =
    ours.known?.includes(theirs.address) === true || theirs.known?.includes(ours.address) === true;
  if (isKnown && origin !== "" && origin === theirs.member?.origin) return undefined;
  return (
    `that belongs to the service ${shown(theirs.names?.join())}, not to ${shown(ours.names?.join())}. ` +
    "If the address has passed from one service to the other, this ends by itself. If it is the seed of a " +
    `new instance, that joins once the seed has run for ${times.staleAnswer / 1000} s. If the service was ` +
    "renamed, deploy it once with both names in QUORATE_DISCOVER. To have no names compared, set " +
    "QUORATE_CLUSTER_ID=default"
  );
}

/** Throws `wrong_identity` if a directory that was used under the names `recorded` is of another service. */
export function checkService(recorded?: readonly string[], names?: readonly string[]): void {
  if (isOneService(recorded, names)) return;
  throw new RaftError(
    "wrong_identity",
    `the data directory belongs to the service ${shown(recorded?.join())}, not to ${shown(names?.join())}. ` +
      "If it was copied, start with an empty one. If the service was renamed, or is to take over this " +
      "data, start it once with both names in QUORATE_DISCOVER, or with QUORATE_CLUSTER_ID set",
  );
}
