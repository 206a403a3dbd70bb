import { resolve } from "node:path";
import { endpointIn } from "@quorate/client/internal";
import { defaultDataDir, shellWord } from "@quorate/node";

/** The command that shows the group of the instance in `dataDir`, in the directory where it was started. */
export function statusCommand(dataDir: string): string {
  const path = resolve(dataDir);
  if (path === resolve(defaultDataDir)) return "npx --no-install quorate status";
  return `npx --no-install quorate status --endpoints ${shellWord(endpointIn(path))}`;
}
