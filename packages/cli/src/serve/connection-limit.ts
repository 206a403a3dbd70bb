import { openFileCountMax } from "@quorate/node";
import type { Logger } from "pino";

/**
 * How many connections of clients may be open at once: `wanted`, and at most half of the `fileCountMax` files
 * that this process may have open. A log that cannot open its next file ends its node, so clients must not
 * take the last one.
 */
export function connectionLimit(
  wanted: number,
  log: Pick<Logger, "warn">,
  fileCountMax: number = openFileCountMax(),
): number {
  const count = Math.min(wanted, Math.max(1, Math.floor(fileCountMax / 2)));
  if (count < wanted) {
    log.warn(
      { fileCountMax },
      `${count} clients may connect at once, not ${wanted}: raise the limit of open files (ulimit -n)`,
    );
  }
  return count;
}

/**
 * Returns how many connections to etcd's API may be open at once: half of the files that the
 * `httpCount` connections of HTTP leave, and at most 10,000.
 */
export function etcdConnectionLimit(
  httpCount = 0,
  fileCountMax: number = openFileCountMax(),
): number {
  return Math.min(10_000, Math.max(1, Math.floor((fileCountMax - httpCount) / 2)));
}
