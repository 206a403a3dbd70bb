import { Option, type Command } from "commander";
import { parseAddress } from "@quorate/node";
import { storeFormat } from "@quorate/store";
import { parsePeerAddress } from "../shell/addresses.ts";
import { priorityOption } from "../group/commands.ts";
import type { Done } from "../shell/exit-status.ts";
import { serveHelp } from "../shell/help.ts";
import { checked, integer, parseEndpoints } from "../shell/options.ts";
import { addDiscover, settleOptions } from "./discover-options.ts";
import { addIdentity, addLog, addTiming } from "./node-options.ts";
import { addSecurity } from "./security.ts";
import { serve, serveInstance } from "./serve.ts";

const mebi = 1024 * 1024;

/** Adds the command that runs one node. */
export function addServe(program: Command, done: Done): void {
  const command = program.command("serve").description("run one node");
  addIdentity(command, false);
  command
    .option("--http <host:port>", "where clients reach this node", checked(parseAddress))
    .option("--no-dashboard", "do not serve the dashboard at the address in --http")
    .addHelpText("after", serveHelp)
    .action(async () => {
      const forming = settleOptions(command);
      done(
        await (forming === undefined
          ? serve(command.opts())
          : serveInstance(
              command.opts(),
              forming,
              command.getOptionValueSource("clusterId") !== "default",
            )),
      );
    });
  addDiscover(command);
  addEtcd(command);
  addMembership(command);
  addLog(command);
  addTiming(command);
  addStorage(command);
  addStore(command);
  addSecurity(command);
  command.addOption(
    new Option("--exit-with-parent", "stop when the parent process ends").default(false).hideHelp(),
  );
}

function addEtcd(command: Command): void {
  command
    .option(
      "--etcd <host:port>",
      "where clients of etcd reach this node, with the same certificates as --http",
      checked(parseAddress),
    )
    .option(
      "--etcd-quota-bytes <bytes>",
      "with --etcd, raise the alarm NOSPACE when the store is this large (default: 2 GiB)",
      integer(1, 1e15),
    )
    .addOption(new Option("--etcd-optional", "go on if the port in --etcd is taken").hideHelp());
}

function addMembership(command: Command): void {
  command
    .option(
      "--join [url,...]",
      "join an existing group; given URLs of its nodes, ask them to add this one",
      checked(parseEndpoints),
    )
    .option("--learner", "join as a learner, which does not vote", false)
    .addOption(priorityOption())
    .option(
      "--listen <host:port>",
      "where to listen for peers, if not at the address in --cluster, or the port in --discover",
      checked(parsePeerAddress),
    )
    .option(
      "--advertise <host:port>",
      "where peers reach this node, if not at the address in --cluster, or where it listens",
      checked(parsePeerAddress),
    );
}

function addStore(command: Command): void {
  command
    .option(
      "--history-count <count>",
      "how many changes to keep for watches and older reads; the same on all nodes (at first: 100000)",
      integer(0, 1e12),
    )
    .option(
      "--history-bytes <bytes>",
      "bytes of history to keep for watches (at first: 16 MiB, or less with little memory or disk)",
      integer(0, 1e15),
    )
    .option(
      "--format-max <format>",
      "keep the group from switching to a newer format, so that an upgrade can be undone",
      integer(1, storeFormat),
    )
    .option(
      "--digest-every-count <count>",
      "compare states after this many entries: a power of two, the same on all nodes",
      integer(1, 2 ** 30),
      4096,
    );
}

function addStorage(command: Command): void {
  command
    .option(
      "--snapshot-every-count <count>",
      "take a snapshot after this many entries",
      integer(1, 1e12),
      100_000,
    )
    .option(
      "--snapshot-every-bytes <bytes>",
      "take a snapshot after this many bytes of entries",
      integer(1, 1e15),
      64 * mebi,
    )
    .option(
      "--snapshot-tail-count <count>",
      "how many entries from before a snapshot to keep",
      integer(0, 1e12),
      10_000,
    )
    .option(
      "--segment-bytes <bytes>",
      "the size of each file of the log (default: grows with the log, up to 16 MiB)",
      integer(2048, 1024 * mebi),
    )
    .option(
      "--reserve-bytes <bytes>",
      "disk space to hold in reserve for when the disk is full (default: as --segment-bytes if that is " +
        "given; otherwise it grows with the data, up to 64 MiB)",
      integer(0, 1e15),
    )
    .option(
      "--memory-bytes <bytes>",
      "memory for keys, values and the log; writes beyond it are refused (default: most of what is allowed)",
      integer(1, 1e15),
    );
}
