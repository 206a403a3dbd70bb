import { Option, type Command } from "commander";
import {
  levels,
  type MoreServices,
  parseSeedRange,
  seedMax,
  services,
  type SimSettings,
} from "../campaigns/settings.ts";
import type { Done } from "../shell/exit-status.ts";
import { type CheckSettings, formats, models } from "./check-settings.ts";
import { checkHelp, simHelp } from "../shell/help.ts";
import { checked, integer } from "../shell/options.ts";

/** Adds the command that runs simulations: of the core, of the built-in services, and of `more`. */
export function addSim(program: Command, done: Done, more?: MoreServices): void {
  program
    .command("sim")
    .description("search for bugs in Quorate itself, in simulated clusters drawn from seeds")
    .addOption(new Option("--level <level>", "what to simulate").choices(levels).default("core"))
    .addOption(
      new Option(
        "--service <name>",
        "what whole replicas run; by default the seed picks registers or store",
      )
        .choices([...services, ...(more?.simulations.keys() ?? [])])
        .conflicts("replay"),
    )
    .option("--seeds <A-B>", "run these seeds; 1-1000 by default", checked(parseSeedRange))
    .addOption(
      new Option("--seed <seed>", "run one seed")
        .argParser(integer(0, seedMax))
        .conflicts(["seeds", "minutes", "replay"]),
    )
    .option(
      "--minutes <count>",
      "run new seeds, or those of --seeds, for this long",
      integer(1, 100_000),
    )
    .option("--jobs <count>", "number of seeds to run at a time", integer(1, 256), 1)
    .option("--failures <file>", "where to keep the seeds that failed", "sim-failures.jsonl")
    .addOption(
      new Option(
        "--replay <file>",
        "replay the scenario in this file instead of running seeds",
      ).conflicts(["seeds", "minutes"]),
    )
    .option("--print", "print every event of the seed or scenario")
    .addOption(
      new Option("--open", "show the seed or scenario in the dashboard, in a browser").conflicts([
        "print",
        "trace",
        "tla",
      ]),
    )
    .option("--trace <file>", "write every event of the seed or scenario as a line of JSON")
    .option("--tla <file>", "write a trace that TLC can check; runs the nodes without pre-vote")
    .option("--no-shrink", "do not search for the smallest scenario that shows a failure")
    .addHelpText("after", simHelp)
    .action(async (settings: SimSettings) => {
      // Loaded only here, so that other commands start faster.
      const { simCommand } = await import("./run-command.ts");
      done(await simCommand(settings, more));
    });
}

/** Adds the command that checks histories. */
export function addCheck(program: Command, done: Done): void {
  program
    .command("check <file>")
    .description("check whether a history of client calls is linearizable; - reads standard input")
    .addOption(
      new Option(
        "--format <format>",
        "the format of the file; by default, detected from how it begins",
      ).choices(formats),
    )
    .addOption(
      new Option(
        "--model <model>",
        "the model to check against; by default, detected from the operations",
      ).choices(models),
    )
    .option("--budget <steps>", "maximum number of search steps", integer(1, 1e15))
    .option("--memory-mib <count>", "memory for the search, in MiB", integer(1, 1_000_000))
    .option("--json", "print everything as JSON", false)
    .addHelpText("after", checkHelp)
    .action(async (file: string, settings: CheckSettings) => {
      const { checkCommand } = await import("./check-command.ts");
      done(await checkCommand(file, settings));
    });
}
