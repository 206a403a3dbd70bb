import { type Command, Option } from "commander";
import { parseCluster, parseNodeId } from "../shell/addresses.ts";
import { changeTimeoutMs } from "../group/commands.ts";
import { hostsAmong } from "../group/host-client.ts";
import { givenTimeoutMs } from "../group/host-commands.ts";
import { CommandError, type Done } from "../shell/exit-status.ts";
import { withInput, withOutput } from "../shell/files.ts";
import { restoreHelp, saveHelp } from "../shell/help.ts";
import type { ClientSettings } from "../shell/client.ts";
import { addClientOptions, checked, parseEndpoints, timeoutOption } from "../shell/options.ts";
import {
  groupRestoreCommand,
  groupSaveCommand,
  type GroupSnapshotSettings,
} from "./group-snapshots.ts";
import {
  snapshotExtractCommand,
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
  addSave(snapshot, done);
  snapshot
    .command("inspect")
    .description("describe a snapshot and check that it is intact; changes nothing")
    .argument(
      "<path>",
      "a file, - for standard input, or the data directory of a node, running or not",
    )
    .option("--json", "print the result as JSON", false)
    .action(async (path: string, settings: { readonly json: boolean }) =>
      done(await withInput(path, (file) => snapshotInspectCommand(file, settings))),
    );
  snapshot
    .command("extract")
    .description("write the state in a backup to a file, such as the database of replicatedSqlite")
    .argument("<file>", "the backup of a replica or of one group, or - for standard input")
    .argument("<out>", "the file to create, or - for standard output")
    .action(async (path: string, out: string) =>
      done(
        await withInput(path, (from) => withOutput(out, (to) => snapshotExtractCommand(from, to))),
      ),
    );
  addRestore(snapshot, done);
}

function addSave(snapshot: Command, done: Done): void {
  addClientOptions(snapshot.command("save"), changeTimeoutMs)
    .description("make a node take a snapshot with every write acknowledged so far, and copy it")
    .argument(
      "[file]",
      "the file to create, - for standard output, or for hosts a folder; without it, the node only keeps the snapshot and compacts its log",
    )
    .option("--group <name>", "on hosts: the group or the shards to save")
    .addOption(new Option("--all", "on hosts: save every group").conflicts("group"))
    .addHelpText("after", saveHelp)
    .action(async (path: string | undefined, settings: ClientSettings, command: Command) => {
      const ofGroups = groupSettingsOf(command);
      if (ofGroups.all === true || ofGroups.group !== undefined) {
        return done(await groupSaveCommand(path, ofGroups));
      }
      if ((await hostsAmong(settings.endpoints)).length > 0) {
        throw new CommandError("a host has many groups: give --group NAME or --all");
      }
      done(await withOutput(path, (file) => snapshotSaveCommand(file, settings)));
    });
}

function groupSettingsOf(command: Command): GroupSnapshotSettings {
  return { ...command.opts<GroupSnapshotSettings>(), transferMs: givenTimeoutMs(command) };
}

const forDirectory = ["dataDir", "id", "cluster", "clusterId"];

function addRestore(snapshot: Command, done: Done): void {
  snapshot
    .command("restore")
    .description("start a new group from a snapshot: in a new data directory, or on running hosts")
    .argument(
      "<path>",
      "a file, - for standard input, the data directory of a node, or for hosts a folder of backups",
    )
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
    .option("--data-dir <dir>", "the directory to create; it must be missing or empty")
    .option(
      "--cluster-id <name>",
      "the name of the new group; by default, the old name and a suffix",
    )
    .addOption(
      new Option(
        "--endpoints <dir:path>",
        "in place of --data-dir: the data directory of a running host",
      )
        .argParser(checked(parseEndpoints))
        .env("QUORATE_ENDPOINTS"),
    )
    .addOption(
      new Option("--group <name>", "on hosts: the group whose backup this must be").conflicts(
        forDirectory,
      ),
    )
    .addOption(
      new Option("--as <name>", "on hosts: restore the group under this name").conflicts(
        forDirectory,
      ),
    )
    .addOption(
      new Option(
        "--all",
        "on hosts: restore every group in the folder whose name is free",
      ).conflicts(["group", "as", ...forDirectory]),
    )
    .addOption(timeoutOption(changeTimeoutMs))
    .addHelpText("after", restoreHelp)
    .action(async (path: string, settings: Partial<RestoreSettings>, command: Command) =>
      done(await restore(path, settings, command)),
    );
}

function restore(
  path: string,
  settings: Partial<RestoreSettings>,
  command: Command,
): Promise<number> {
  const { dataDir } = settings;
  const source = command.getOptionValueSource("endpoints");
  const isForDirectory = forDirectory.some((name) => command.getOptionValue(name) !== undefined);
  if (isForDirectory && source === "cli") {
    throw new CommandError(
      "--endpoints restores into running hosts, and cannot be combined with the options for a new data directory",
    );
  }
  if (dataDir !== undefined) {
    return withInput(path, (file) => snapshotRestoreCommand(file, { ...settings, dataDir }));
  }
  if (isForDirectory || source === undefined) {
    command.error(
      "error: required option '--data-dir <dir>' not specified, nor --endpoints for hosts",
    );
  }
  return withInput(path, (file) => groupRestoreCommand(file, groupSettingsOf(command)));
}
