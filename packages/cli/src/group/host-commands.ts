// The commands `member` and `group` for hosts.
import type { MemberWish } from "@quorate/runtime";
import type { HostChange } from "@quorate/server/internal";
import type { Command } from "commander";
import type { ClientSettings } from "../shell/client.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { print, writeOutput } from "../shell/output.ts";
import { printable, printableJson } from "../shell/printable.ts";
import { type HostClient, needHost } from "./host-client.ts";
import { groupTable, hostTable } from "./host-status.ts";

/** The settings of a command that can print JSON. */
export interface JsonSettings extends ClientSettings {
  readonly json: boolean;
}

/** The value of `--timeout-ms`, unless it is the default. A host then waits for as long as its work goes on. */
export function givenTimeoutMs(command: Command): number | undefined {
  const isGiven = command.getOptionValueSource("timeoutMs") !== "default";
  return isGiven ? command.opts<ClientSettings>().timeoutMs : undefined;
}

/** Prints the hosts. */
export async function hostListCommand(host: HostClient, settings: JsonSettings): Promise<number> {
  const status = await host.pollHosts(settings.timeoutMs);
  print(settings.json ? JSON.stringify({ hosts: status.hosts }) : hostTable(status));
  return exitStatus.ok;
}

/** Returns the change of hosts that `wish` stands for. Throws `CommandError` if hosts have none like it. */
export function hostChangeOf(wish: MemberWish): HostChange {
  if (wish.kind === "remove") return { kind: "remove", id: wish.id };
  if (wish.kind === "add") return { kind: "add", id: wish.id, address: wish.address ?? "" };
  const instead =
    wish.kind === "replace"
      ? "use member add for the new host, and member remove for the old one"
      : "they choose their voters and leaders, and tell each other their addresses. Use member add, drain or remove";
  throw new CommandError(`member ${wish.kind} is not for hosts: ${instead}`);
}

/** Adds, drains or removes a host. */
export async function hostChangeCommand(
  host: HostClient,
  change: HostChange,
  command: Command,
): Promise<number> {
  for (const option of command.options) {
    const name = option.attributeName();
    const isForOneGroup = ["dryRun", "ifIndex", "learner", "priority"].includes(name);
    if (!isForOneGroup || command.getOptionValueSource(name) !== "cli") continue;
    throw new CommandError(
      `${option.long ?? name} is not for hosts, which place their copies and leaders themselves`,
    );
  }
  await host.change(change, givenTimeoutMs(command));
  const outcome = {
    add: "was added, and now takes its share of the copies",
    drain: "holds no copies, and takes none until member add is run for it",
    remove: "was removed for good",
  };
  print(
    command.opts<JsonSettings>().json
      ? JSON.stringify(change)
      : `host ${change.id} ${outcome[change.kind]}`,
  );
  return exitStatus.ok;
}

/** Prints the groups, with a line for each shard. */
export async function groupListCommand(settings: JsonSettings): Promise<number> {
  const host = await needHost(settings.endpoints, "group list");
  const { groups } = await host.pollHosts(settings.timeoutMs);
  const text = groups.length === 0 ? "There are no groups." : undefined;
  await writeOutput(
    `${settings.json ? printableJson({ groups }) : (text ?? groupTable(groups))}\n`,
  );
  return exitStatus.ok;
}

/** Removes a group, or a set of shards. */
export async function groupRemoveCommand(name: string, settings: ClientSettings): Promise<number> {
  const host = await needHost(settings.endpoints, "group remove");
  if (!(await host.remove(name, settings.timeoutMs))) {
    const hint = /\/\d+$/.test(name)
      ? ". Shards are removed together, by the name before the slash"
      : "";
    throw new CommandError(`there is no group ${printable(name)}${hint}`, exitStatus.notFound);
  }
  print(`removed ${printable(name)}`);
  return exitStatus.ok;
}
