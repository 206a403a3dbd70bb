import { ApiError } from "@quorate/client";
import { limitedMessage, RaftError } from "@quorate/core";
import { version } from "@quorate/node";
import { Command, CommanderError } from "commander";
import { CommandError, type Done, exitStatus, exitStatusOf } from "./shell/exit-status.ts";
import { generalHelp } from "./shell/general-help.ts";

/** Commands that are defined by the same modules. */
export interface CommandGroup {
  readonly names: readonly string[];
  /** Loads the functions that add them to the program. */
  readonly load: () => Promise<readonly ((program: Command, done: Done) => void)[]>;
  /** For a command with a syntax of its own: runs it with the words after its name, instead. */
  readonly run?: (argv: readonly string[]) => Promise<number>;
}

/**
 * Runs the command line `argv`, without the name of the program, and resolves with the exit status. Anything
 * that a user can cause ends in a message, never in an exception.
 */
export async function runCommandLine(
  groups: readonly CommandGroup[],
  argv: readonly string[],
): Promise<number> {
  // The reader of the output may stop before its end. That is no reason for a node to stop serving, or to
  // complain.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
  let status: number = exitStatus.ok;
  let running: Command | undefined;
  try {
    const { run } = groups.find(({ names }) => names.includes(argv[0] ?? "")) ?? {};
    if (run !== undefined) return await run(argv.slice(1));
    const program = await createProgram(neededBy(groups, argv), (result) => {
      status = result;
    });
    program.hook("preAction", (_, command) => void (running = command));
    await program.parseAsync(argv, { from: "user" });
    return status;
  } catch (error) {
    if (error instanceof CommanderError) {
      return error.exitCode === 0 ? exitStatus.ok : exitStatus.usage;
    }
    if (error instanceof CommandError) return complain(error.message, error.status);
    if (error instanceof ApiError) {
      const { describe } = await import("./shell/error-text.ts");
      return complain(await describe(error, running), exitStatusOf(error));
    }
    if (error instanceof RaftError && error.code === "invalid_options") {
      return complain(error.reason, exitStatus.usage);
    }
    throw error;
  }
}

async function createProgram(groups: readonly CommandGroup[], done: Done): Promise<Command> {
  const program = new Command("quorate")
    .description(
      "Runs a replicated key-value store, and operates any Raft group or host of Quorate.",
    )
    .version(version)
    .exitOverride()
    .configureOutput({ outputError: (text, write) => write(limitedMessage(text)) })
    .showHelpAfterError("(--help lists the options)")
    .addHelpText("after", generalHelp)
    .hook("preAction", (_, command) => refuseEmpty(command));
  for (const add of (await Promise.all(groups.map(({ load }) => load()))).flat()) {
    add(program, done);
  }
  trimVariables(program);
  return program;
}

/**
 * Takes the white space from around the variables that stand for options: a file of variables with the line
 * ends of Windows leaves a CR in each. In a password, it counts.
 */
function trimVariables({ options, commands }: Command): void {
  for (const { envVar = "" } of options) {
    const value = process.env[envVar];
    if (value === undefined || (envVar === "QUORATE_USER" && value.includes(":"))) continue;
    process.env[envVar] = value.trim();
  }
  for (const command of commands) trimVariables(command);
}

/**
 * Refuses options without a value, as an unset variable in a script leaves them: they would otherwise name a
 * file without a name.
 */
function refuseEmpty(command: Command): void {
  for (const option of command.options) {
    const name = option.attributeName();
    if (command.getOptionValue(name) !== "") continue;
    const variable = command.getOptionValueSource(name) === "env" ? option.envVar : undefined;
    command.error(`error: ${variable ?? option.long ?? option.flags} is empty`);
  }
}

/** The groups that `argv` needs: the one that it names, or all of them to list or to guess what was meant. */
function neededBy(
  groups: readonly CommandGroup[],
  [first = ""]: readonly string[],
): readonly CommandGroup[] {
  if (first === "--version" || first === "-V") return [];
  const named = groups.find(({ names }) => names.includes(first));
  return named === undefined ? groups : [named];
}

function complain(message: string, status: number): number {
  process.stderr.write(`quorate: ${message}\n`);
  return status;
}
