import { newSecret } from "@quorate/node";
import type { Command } from "commander";
import { type Done, exitStatus } from "../shell/exit-status.ts";
import { secretHelp } from "../shell/help.ts";
import { print } from "../shell/output.ts";

/** Adds the command that makes the secret of a group. */
export function addSecret(program: Command, done: Done): void {
  program
    .command("secret")
    .description("print a new secret for the members of a group")
    .addHelpText("after", secretHelp)
    .action(() => {
      print(newSecret());
      done(exitStatus.ok);
    });
}
