import type { Host } from "@quorate/host";
import type { HostOptions } from "./options.ts";

/**
 * The published `startHost`, without the socket for the command. `onEnded` is awaited when the host has ended,
 * before its directory is unlocked, and must not reject.
 */
export async function startHost(
  options: HostOptions,
  onEnded?: () => Promise<void>,
): Promise<Host> {
  // Most programs have one group, and need not load this.
  const { openInProcess } = await import("./open.ts");
  return openInProcess(options, onEnded);
}
