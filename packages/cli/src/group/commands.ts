import { adminTimeoutMsMax } from "@quorate/client/internal";
import type { NodeId } from "@quorate/core";
import type { MemberOrNew, MemberWish } from "@quorate/runtime";
import { type Command, Option } from "commander";
import { parseMembers, parseNodeId, parsePeerAddress, repeatedMember } from "../shell/addresses.ts";
import { CommandError, type Done, exitStatus } from "../shell/exit-status.ts";
import { forgetLeaderHelp, groupHelp, memberHelp } from "../shell/help.ts";
import {
  addClientOfOneOptions,
  addClientOptions,
  addHostOptions,
  checked,
  type ClientOfOneSettings,
  type ClientTimeout,
  integer,
} from "../shell/options.ts";
import { type ClientSettings, withClient } from "../shell/client.ts";
import { hostsAmong, needHost } from "./host-client.ts";
import {
  groupListCommand,
  groupRemoveCommand,
  hostChangeCommand,
  hostChangeOf,
  hostListCommand,
  type JsonSettings,
} from "./host-commands.ts";
import { type ChangeSettings, memberChangeCommand, memberListCommand } from "./member-command.ts";

const priorityMax = 1000;
/** The default and the maximum timeout of a change of members, or of a snapshot, in milliseconds. */
export const changeTimeoutMs: ClientTimeout = { usual: 60_000, most: adminTimeoutMsMax };
const transferTimeoutMs = { usual: 10_000, most: adminTimeoutMsMax };

/** Adds the commands for the members of the group. */
export function addMember(program: Command, done: Done): void {
  const member = program
    .command("member")
    .description("list or change the members of a running group, or the hosts of many groups")
    .addHelpText("after", memberHelp);
  addClientOptions(member.command("list"), transferTimeoutMs)
    .description("show the members of the group, or the hosts")
    .option("--json", "print the result as JSON", false)
    .action(async (settings: JsonSettings) => {
      const [host] = await hostsAmong(settings.endpoints);
      done(await (host ? hostListCommand(host, settings) : memberListCommand(settings)));
    });
  addAdd(member, done);
  addDrain(member, done);
  addById(member, done);
  addReplace(member, done);
  addSet(member, done);
  addUpdate(member, done);
}

interface AddSettings extends ChangeSettings {
  readonly learner: boolean;
  readonly priority?: number;
}

function addAdd(member: Command, done: Done): void {
  change(member.command("add"))
    .description("add a node or a host that was started with --join, or the option join")
    .argument("<id>", "an id that no node of the group has ever had", checked(parseNodeId))
    .argument("<host:port>", "where the other nodes reach the member", checked(parsePeerAddress))
    .option("--learner", "add the node as a learner, which does not vote", false)
    .addOption(priorityOption())
    .action(async (id: NodeId, address: string, settings: AddSettings, command: Command) => {
      const { learner, priority } = settings;
      const as = learner ? "learner" : "voter";
      done(await changeCommand({ kind: "add", id, address, as, priority }, command));
    });
}

function addDrain(member: Command, done: Done): void {
  addHostOptions(member.command("drain"), changeTimeoutMs)
    .description("move all copies off a host, which takes none until it is added again")
    .argument("<id>", "the host", checked(parseNodeId))
    .option("--json", "print the result as JSON", false)
    .action(async (id: NodeId, { endpoints }: ClientSettings, command: Command) => {
      const host = await needHost(endpoints, "member drain");
      done(await hostChangeCommand(host, { kind: "drain", id }, command));
    });
}

function addById(member: Command, done: Done): void {
  for (const [kind, description] of [
    ["remove", "remove a node or a host for good: its id can never be used again"],
    ["promote", "make a learner a voter, once it has caught up"],
    ["demote", "make a voter a learner"],
  ] as const) {
    change(member.command(kind))
      .description(description)
      .argument("<id>", "the member", checked(parseNodeId))
      .action(async (id: NodeId, _: ChangeSettings, command: Command) =>
        done(await changeCommand({ kind, id }, command)),
      );
  }
}

function addReplace(member: Command, done: Done): void {
  change(member.command("replace"))
    .description("replace a node that lost its disk or machine with a new one")
    .argument("<id>", "the member to replace", checked(parseNodeId))
    .argument("<new-id>", "an id that no node of the group has ever had", checked(parseNodeId))
    .argument("<host:port>", "where the other nodes reach the new one", checked(parsePeerAddress))
    .addOption(priorityOption())
    .action(
      async (
        id: NodeId,
        newId: NodeId,
        address: string,
        settings: ChangeSettings & { readonly priority?: number },
        command: Command,
      ) => {
        const by = { id: newId, address, priority: settings.priority };
        done(await changeCommand({ kind: "replace", id, by }, command));
      },
    );
}

function addSet(member: Command, done: Done): void {
  change(member.command("set"))
    .description("make these the voters and learners, and remove all others")
    .argument(
      "<id[=host:port],...>",
      "the voters; new ones with their address",
      checked(parseMembers),
    )
    .option("--learners <id[=host:port],...>", "the learners", checked(parseMembers))
    .action(
      async (
        voters: readonly MemberOrNew[],
        settings: ChangeSettings & { readonly learners?: readonly MemberOrNew[] },
        command: Command,
      ) => {
        const { learners } = settings;
        const both = repeatedMember([...voters, ...(learners ?? [])]);
        if (both !== undefined) {
          throw new CommandError(`node ${both} cannot be both a voter and a learner`);
        }
        done(await changeCommand({ kind: "set", voters, learners }, command));
      },
    );
}

function addUpdate(member: Command, done: Done): void {
  change(member.command("update"))
    .description("change the address or priority of a member")
    .argument("<id>", "the member", checked(parseNodeId))
    .option(
      "--address <host:port>",
      "where the other nodes reach the member",
      checked(parsePeerAddress),
    )
    .addOption(priorityOption())
    .action(
      async (
        id: NodeId,
        settings: ChangeSettings & { readonly address?: string; readonly priority?: number },
        command: Command,
      ) => {
        const { address, priority } = settings;
        if (address === undefined && priority === undefined) {
          throw new CommandError("give --address, --priority or both");
        }
        const wish: MemberWish = { kind: "update", id, address, priority };
        done(await changeCommand(wish, command));
      },
    );
}

/** Carries out `wish` on the hosts, if one runs at an endpoint of `command`, and otherwise on the group. */
async function changeCommand(wish: MemberWish, command: Command): Promise<number> {
  const settings = command.opts<ChangeSettings>();
  const [host] = await hostsAmong(settings.endpoints);
  return host
    ? hostChangeCommand(host, hostChangeOf(wish), command)
    : memberChangeCommand(wish, settings);
}

/** Adds the commands for the groups on hosts. */
export function addGroup(program: Command, done: Done): void {
  const group = program
    .command("group")
    .description("list or remove the groups on hosts")
    .addHelpText("after", groupHelp);
  addHostOptions(group.command("list"), transferTimeoutMs)
    .description("show each group and each shard, with its hosts, its leader and its health")
    .option("--json", "print the result as JSON", false)
    .action(async (settings: JsonSettings) => done(await groupListCommand(settings)));
  addHostOptions(group.command("remove"), changeTimeoutMs)
    .description("delete a group, or all shards of a name, with all data")
    .argument("<name>", "the name that the program has given")
    .action(async (name: string, settings: ClientSettings) =>
      done(await groupRemoveCommand(name, settings)),
    );
}

/** Adds what all commands that change members have in common. */
function change(command: Command): Command {
  return addClientOptions(command, changeTimeoutMs)
    .option(
      "--dry-run",
      "print the steps and how many failures each tolerates, but change nothing",
      false,
    )
    .option(
      "--if-index <index>",
      "only if the configuration is still the one at this index, which --dry-run prints",
      integer(0, Number.MAX_SAFE_INTEGER),
    )
    .option("--json", "print the result as JSON", false);
}

/** The option for a node's priority for becoming leader. */
export function priorityOption(): Option {
  return new Option(
    "--priority <number>",
    `how strongly to prefer the member as leader, 0 to ${priorityMax}`,
  ).argParser(integer(0, priorityMax));
}

/** Adds the command that transfers leadership. */
export function addTransfer(program: Command, done: Done): void {
  addClientOptions(program.command("transfer"), transferTimeoutMs)
    .description("hand leadership over to a given node, or to the voter that is most up to date")
    .argument("[id]", "the voter that should lead", checked(parseNodeId))
    .action(async (to: NodeId | undefined, settings: ClientSettings) => {
      const leader = await withClient(settings, (c) => c.transferLeadership(to));
      process.stdout.write(`node ${leader} leads\n`);
      done(exitStatus.ok);
    });
}

/** Adds the command that makes one node forget its leader. */
export function addForgetLeader(program: Command, done: Done): void {
  addClientOfOneOptions(program.command("forget-leader"), transferTimeoutMs)
    .description("make one node forget its leader, if you know that the leader is gone")
    .addHelpText("after", forgetLeaderHelp)
    .action(async (given: ClientOfOneSettings) => {
      const endpoint = given.endpoints;
      const settings = { ...given, endpoints: [endpoint] };
      const forgotten = await withClient(settings, (c) => c.forgetLeader(endpoint));
      process.stdout.write(`${endpoint} forgot node ${forgotten}\n`);
      done(exitStatus.ok);
    });
}
