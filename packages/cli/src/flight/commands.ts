import { open, rm } from "node:fs/promises";
import { privateFileMode } from "@quorate/node";
import { type Command, Option } from "commander";
import { withClient } from "../shell/client.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { withOutput } from "../shell/files.ts";
import { replayHelp } from "../shell/help.ts";
import { addClientOfOneOptions, type ClientOfOneSettings, integer } from "../shell/options.ts";
import { print } from "../shell/output.ts";
import type { ReplaySettings } from "./replay-command.ts";

const callTimeoutMs = { usual: 10_000, most: 3_600_000 };
const stepMax = 1e12;

/** Adds the commands for the recorded inputs of a core. */
export function addFlight(program: Command, done: Done): void {
  addClientOfOneOptions(program.command("flight-record"), callTimeoutMs, { findsNearby: true })
    .description("copy the recent inputs of one node's core, to be replayed")
    .requiredOption("--out <file>", "the file to create, or - for standard output")
    .addHelpText(
      "after",
      "\nWithout --endpoints, it asks the application in QUORATE_DATA_DIR or ./quorate-data,\n" +
        "and exits with 2 if no member or several fixed members run there.",
    )
    .action(async (settings: ClientOfOneSettings & { readonly out: string }) =>
      done(await withOutput(settings.out, (file) => flightRecordCommand(file, settings))),
    );
  program
    .command("replay <file>")
    .description("replay the recorded inputs of a node's core, step by step")
    .option("--at <step>", "show only the state after this step", integer(1, stepMax))
    .option("--from <step>", "the first step to show", integer(1, stepMax), 1)
    .option("--to <step>", "the last step to show", integer(0, stepMax))
    .option("--json", "print a line of JSON for each step, and one for the outcome", false)
    .option("--interactive", "step forward and back with commands from standard input", false)
    .addOption(
      new Option("--open", "show the record in the dashboard, in a browser")
        .conflicts(["from", "to", "json", "interactive"])
        .default(false),
    )
    .addHelpText("after", replayHelp)
    .action(async (file: string, settings: ReplaySettings) => {
      // Loaded only here, so that other commands start faster.
      const { replayCommand } = await import("./replay-command.ts");
      done(await replayCommand(file, settings));
    });
}

/** Copies the recent inputs of one node's core to the new file `path`. */
async function flightRecordCommand(path: string, given: ClientOfOneSettings): Promise<number> {
  const file = await open(path, "wx", privateFileMode).catch((error: unknown) => {
    throw error instanceof Error ? new CommandError(error.message) : error;
  });
  try {
    const endpoint = given.endpoints;
    const bytes = await withClient({ ...given, endpoints: [endpoint] }, (client) =>
      client.copyFlightRecord(endpoint, (chunk) => file.writeFile(chunk)),
    );
    print(`saved to ${path}: ${bytes} bytes`);
    return exitStatus.ok;
  } catch (error) {
    await rm(path, { force: true });
    throw dataDirError(error);
  } finally {
    await file.close();
  }
}
