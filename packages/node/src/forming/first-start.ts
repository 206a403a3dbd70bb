// The rules of founding know that a start is the first. They know neither where the data is, nor whether
// the command can reach it.
import { resolve } from "node:path";
import { presentationOf, punctuated, RaftError } from "@quorate/core";
import { reworded } from "@quorate/runtime";

/** Where an instance keeps its data. */
interface Whereabouts {
  readonly dataDir?: string | undefined;
  readonly backup?: unknown;
}

/**
 * If `warning` is the news of a first start, adds where the data is, and the command that shows the group.
 * Returns any other warning as it is.
 */
export function withWhereabouts<Warning>(
  warning: Warning,
  { dataDir, backup }: Whereabouts,
  commandFor?: (dataDir: string) => string,
): Warning | RaftError {
  if (!(warning instanceof RaftError) || presentationOf(warning)?.isNews !== true) return warning;
  if (warning.code !== "log_lost" || dataDir === undefined) return warning;
  const backups = typeof backup === "string" ? `, and its backups go to ${backup}` : "";
  const look = commandFor ? ` To look at the group, run: ${commandFor(dataDir)}` : "";
  const reason = `${punctuated(warning.reason)} Its data is in ${resolve(dataDir)}${backups}.${look}`;
  return reworded(warning, reason);
}
