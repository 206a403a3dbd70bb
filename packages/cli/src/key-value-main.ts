import { addKeyValueCommands } from "./group/key-value-commands.ts";
import { runProcess } from "./run-process.ts";

/**
 * Runs a command line that is a plain `put`, `get` or `delete`. Scripts call these in loops, so they are
 * also bundled by themselves, into one file with nothing else in it.
 */
export function main(): Promise<void> {
  return runProcess([{ names: ["put", "get", "delete"], load: async () => [addKeyValueCommands] }]);
}
