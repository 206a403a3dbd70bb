// What is checked and locked before an instance starts. An application does this on its own thread, which
// therefore needs none of the instance's code.
import { type ErrorCode, punctuated, RaftError, shown } from "@quorate/core";
import type { AbortSignalLike } from "@quorate/runtime";
import { type ClaimedDirectory, claimDirectory } from "../disk/claim.ts";
import { checkNotOfHost } from "../disk/host-directory.ts";
import { refusal } from "../disk/new-directory.ts";
import { refuseWitness, validateDataDir } from "../replica/validate.ts";
import type { PeerTlsOptions } from "../tls/peers.ts";
import { tlsOfSecrets } from "../tls/secret.ts";
import { type Discovery, discoveryOf } from "./discovery.ts";
import { folderWithLog } from "./earlier-folder.ts";
import type { DiscoverOptions, InstanceStartOptions } from "./options.ts";

type EarlyOptions = DiscoverOptions & Pick<InstanceStartOptions<never, unknown>, "dataDir" | "tls">;

/** What follows from the options of an instance. A local group has no discovery. */
export interface CheckedOptions {
  readonly discovery: Discovery | undefined;
  readonly tls: PeerTlsOptions | undefined;
}

/** Whether `options`, which may come from JavaScript, are those of a group that forms itself. */
export function discovers(options: unknown): options is DiscoverOptions {
  return (
    typeof options === "object" &&
    options !== null &&
    Reflect.get(options, "discover") !== undefined
  );
}

/**
 * Checks what can be checked before an instance touches its directory, and returns what follows from that.
 * Throws `invalid_options`.
 */
export function checkInstanceOptions(options: EarlyOptions): CheckedOptions {
  const { dataDir, discover, ignore, leavesAtSignal = true } = options;
  refuseWitness(options, "a group that forms itself has its backup target as an arbiter instead");
  validateDataDir(dataDir);
  for (const name of ["id", "cluster", "join"]) {
    if (Reflect.get(options, name) !== undefined) {
      throw refusal(`give discover or ${name}, not both`);
    }
  }
  if (typeof leavesAtSignal !== "boolean") {
    throw refusal(`leavesAtSignal must be true or false: got ${shown(leavesAtSignal)}`);
  }
  const discovery = discover === "local" ? undefined : discoveryOf(discover, ignore);
  return { discovery, tls: tlsOf(options) };
}

/**
 * Locks the folder below `root` in which an instance keeps its log, unless its group is local. Rejects as
 * `startInstance` does.
 */
export async function claimFolder(
  root: string,
  signal: AbortSignalLike | undefined,
): Promise<ClaimedDirectory> {
  try {
    await checkNotOfHost(root);
    return await claimDirectory(await folderWithLog(root), signal);
  } catch (error) {
    throw withRemedy(error, false);
  }
}

/** Returns `error`, which has kept an instance from taking its directory, with what to do about it. */
export function withRemedy(error: unknown, isLocal: boolean): unknown {
  if (!(error instanceof RaftError)) return error;
  const remedies: Partial<Record<ErrorCode, string | false>> = {
    locked:
      !isLocal &&
      "Give each instance its own QUORATE_DATA_DIR, or set QUORATE_DISCOVER=local to let the " +
        "processes of one machine share the directory",
    storage_failed: "QUORATE_DATA_DIR must be a directory that this process can write to",
  };
  const remedy = remedies[error.code];
  return remedy
    ? new RaftError(error.code, `${punctuated(error.reason)} ${remedy}`, { cause: error })
    : error;
}

/**
 * Returns the TLS options, or undefined if the instance is `insecure` or uses the secret of a local group.
 */
function tlsOf({
  secret,
  tls,
  insecure = false,
  discover,
}: EarlyOptions): PeerTlsOptions | undefined {
  if (typeof insecure !== "boolean") {
    throw refusal(`insecure must be true or false: got ${shown(insecure)}`);
  }
  if (secret !== undefined && tls !== undefined) {
    throw refusal("give a secret or certificates (tls), not both");
  }
  if (secret !== undefined) return tlsOfSecrets(secret);
  if (tls !== undefined || insecure || discover === "local") return tls;
  throw refusal(
    "the instances need a shared secret, or anyone who can reach one could read and change the data. " +
      'Run "npx --no-install quorate secret" once, and set QUORATE_SECRET (or the option secret) to its output on ' +
      "every instance",
  );
}
