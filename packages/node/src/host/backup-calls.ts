// The code of `backUpGroup` and `restoreGroup`, which only their first call loads.
import { type NodeId, shown } from "@quorate/core";
import type { Host, HostBackups } from "@quorate/host";
import { type CallOptions, invalid, Scope } from "@quorate/runtime";
import { warnOfUnknownOptions } from "../forming/unused-options.ts";
import { GuestClock } from "../system/clock.ts";
import type { RestoreGroupOptions } from "./options.ts";
import { findGroupFiles, restoreGroupFiles } from "./restore-files.ts";
import { saveGroupFiles } from "./save-files.ts";

const timeoutMsDefault = 3_600_000;
const callNames = { timeoutMs: true, signal: true } as const;

/** See `backUpGroup`. */
export async function backUpOnHost(
  host: Host,
  name: string,
  path: string,
  options: CallOptions,
): Promise<string[]> {
  const backups = backupsOf(host);
  const call = Scope.ofCall(new GuestClock(), options, timeoutMsDefault);
  warnOfUnknownOptions("backUpGroup", options, callNames);
  if (!isText(path)) throw invalid(`path must name a file or a folder: got ${shown(path)}`);
  return saveGroupFiles(name, await backups.find(name, options), path, () => call.left);
}

/** See `restoreGroup`. */
export async function restoreOnHost(
  host: Host,
  source: string | readonly string[],
  options: RestoreGroupOptions,
): Promise<{ readonly name: string; readonly hosts: readonly NodeId[] }> {
  const backups = backupsOf(host);
  const call = Scope.ofCall(new GuestClock(), options, timeoutMsDefault);
  warnOfUnknownOptions("restoreGroup", options, { name: true, as: true, ...callNames });
  const paths: readonly unknown[] = Array.isArray(source) ? source : [source];
  if (paths.length === 0 || !paths.every(isText)) {
    throw invalid(`source must be a file, a folder or an array of files: got ${shown(source)}`);
  }
  for (const option of ["name", "as"] as const) {
    if (options[option] === undefined || isText(options[option])) continue;
    throw invalid(`${option} must be the name of a group: got ${shown(options[option])}`);
  }
  const group = await findGroupFiles(source, options.name, "the option name");
  const name = options.as ?? group.name;
  return { name, hosts: await restoreGroupFiles(backups, { ...group, name }, call.left) };
}

function backupsOf(host: Partial<Host> | null | undefined): HostBackups {
  if (host?.backups !== undefined) return host.backups;
  throw invalid("host must be a result of startHost");
}

function isText(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}
