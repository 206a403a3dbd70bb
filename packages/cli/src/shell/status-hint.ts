// This has a file of its own so that only a command that finds its group unavailable loads the adapters.
import { shellWord } from "@quorate/node";
import type { Command } from "commander";

/** The command line that shows the status of the nodes that `command` has asked. */
export function statusCommandBeside(command: Command | undefined): string {
  if (command?.getOptionValueSource("endpoints") !== "cli") return "quorate status";
  return `quorate status --endpoints ${shellWord(String(command.getOptionValue("endpoints")))}`;
}
