import type { Command } from "commander";
import { parseCluster, parseNodeId } from "../shell/addresses.ts";
import { changeTimeoutMs } from "../group/commands.ts";
import type { Done } from "../shell/exit-status.ts";
import { restoreHelp } from "../shell/help.ts";
import type { ClientSettings } from "../shell/client.ts";
import { checked, addClientOptions } from "../shell/options.ts";
import {
  snapshotInspectCommand,
  snapshotRestoreCommand,
  snapshotSaveCommand,
  type RestoreSettings,
} from "./snapshot-command.ts";

/** Adds the commands for snapshots. */
export function addSnapshot(program: Command, done: Done): void {
  const snapshot = program
    .command("snapshot")
    .description("save the state of the group, inspect it, or start a new group from it");
  addClientOptions(snapshot.command("save"), changeTimeoutMs)
    .description("make a node take a snapshot with every write acknowledged so far, and copy it")
    .argument(
      "[file]",
      "the file to create; without it, the node only keeps the snapshot and compacts its log",
    )
    .action(async (path: string | undefined, settings: ClientSettings) =>
      done(await snapshotSaveCommand(path, settings)),
    );
  snapshot
    .command("inspect")
    .description("describe a snapshot and check that it is intact; changes nothing")
    .argument("<path>", "a file, or the data directory of a node, running or not")
    .option("--json", "print the result as JSON", false)
    .action(async (path: string, settings: { readonly json: boolean }) =>
      done(await snapshotInspectCommand(path, settings)),
    );
  snapshot
    .command("restore")
    .description("create the data directory of a node in a new group that starts from a snapshot")
    .argument("<path>", "a file, or the data directory of a node")
    .option(
      "--id <id>",
      "the id of this node, unless the group is to form itself",
      checked(parseNodeId),
    )
    .option(
      "--cluster <id=host:port,...>",
      "with --id: all nodes of the new group, the same on each",
      checked(parseCluster),
    )
    .requiredOption("--data-dir <dir>", "the directory to create; it must be missing or empty")
    .option(
      "--cluster-id <name>",
      "the name of the new group; by default, the old name and a suffix",
    )
    .addHelpText("after", restoreHelp)
    .action(async (path: string, settings: RestoreSettings) =>
      done(await snapshotRestoreCommand(path, settings)),
    );
}
