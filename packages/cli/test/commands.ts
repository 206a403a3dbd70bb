import { Command } from "commander";
import { commandGroups } from "../src/main.ts";

const program = new Command("quorate");
for (const { load } of commandGroups) for (const add of await load()) add(program, () => {});

/** All commands and subcommands, each with its name below `quorate`, such as `member add`. */
export const commands: readonly (readonly [string, Command])[] = commandsBelow(program, "");

function commandsBelow(parent: Command, prefix: string): (readonly [string, Command])[] {
  return parent.commands.flatMap((command) => {
    const name = prefix + command.name();
    return [[name, command] as const, ...commandsBelow(command, `${name} `)];
  });
}
