// Members that have all lost their data begin anew as if for the first time, and so does each replica of a
// service that knows no other. Nothing fails, so an empty directory is the only sign.
import { readdir, readFile, realpath } from "node:fs/promises";
import { dirname } from "node:path";
import { RaftError } from "@quorate/core";
import { watchFileName } from "@quorate/forming";
import { isLoopback, isUndeployed, platformOf } from "@quorate/node";
import type { MemberConfig } from "./environment.ts";
import { hostIn, misconfigured, type ProcessEnvironment } from "./variables.ts";

type Options = Pick<MemberConfig["options"], "id" | "cluster" | "dataDir" | "join">;

/** What to say if a deployed member is about to start without data. Never rejects. */
export async function emptyStartWarning(
  { variables }: Pick<ProcessEnvironment, "variables">,
  { id, cluster, dataDir, join }: Options,
): Promise<RaftError | undefined> {
  if (isUndeployed(variables)) return undefined;
  const platform = platformOf(variables);
  const isLocal = [...cluster.values()].every((address) => isLoopback(hostIn("CLUSTER", address)));
  if (isLocal && platform === undefined) return undefined;
  const names = await readdir(dataDir).catch(() => []);
  const harmless = ["lost+found", watchFileName];
  if (names.some((name) => !name.startsWith(".") && !harmless.includes(name))) return undefined;
  const place = await fleetingPlaceOf(dataDir);
  const fleeting = `${dataDir} is in ${place ?? ""}, which a deploy or a restart empties`;
  if (platform !== undefined && join !== true && (isLocal || cluster.size === 1)) {
    return misconfigured(
      `this instance starts a group of its own, so if ${platform} runs several instances, each runs ` +
        "every job. In that case, list them all in QUORATE_CLUSTER, or set QUORATE_ENDPOINTS instead" +
        (place === undefined ? "" : `. And ${fleeting}`),
    );
  }
  const remedy =
    "set QUORATE_DATA_DIR to a volume, or make this process a client with QUORATE_ENDPOINTS";
  if (place !== undefined) return misconfigured(`${fleeting}: ${remedy}`);
  if (join === true || cluster.size === 1) return undefined;
  return new RaftError(
    "log_lost",
    `node ${id} finds no data in ${dataDir}. If this is its first start, all is well. Otherwise it has ` +
      `lost its keys, fencing tokens and records of past job runs: ${remedy}`,
  );
}

/** Where `path` is or will be, if that does not last. Only Linux tells. */
async function fleetingPlaceOf(path: string): Promise<string | undefined> {
  const real = await realpath(path).catch(() => undefined);
  if (real === undefined) {
    return dirname(path) === path ? undefined : fleetingPlaceOf(dirname(path));
  }
  return fleetingMountOf(real, await readFile("/proc/self/mountinfo", "utf8").catch(() => ""));
}

/**
 * Describes the mount that holds the real path `path`, if files there do not last. `mountinfo` is
 * the text of `/proc/self/mountinfo`.
 */
export function fleetingMountOf(path: string, mountinfo: string): string | undefined {
  let nearest = { point: "", root: "", type: "" };
  for (const line of mountinfo.split("\n")) {
    const [, root = "", escaped, type = ""] =
      /^(?:\S+ ){3}(\S+) (\S+) .*? - (\S+)/.exec(line) ?? [];
    const point = escaped?.replaceAll("\\040", " ").replace(/\/?$/, "/");
    if (point === undefined || !`${path}/`.startsWith(point)) continue;
    if (point.length >= nearest.point.length) nearest = { point, root, type };
  }
  if (nearest.root.includes("/kubernetes.io~empty-dir/")) return "an emptyDir";
  if (["tmpfs", "ramfs"].includes(nearest.type)) return "memory";
  return /overlay/.test(nearest.type) ? "the container's own layer" : undefined;
}
