import type { Command } from "commander";
import type { Done } from "../shell/exit-status.ts";
import { localHelp } from "../shell/help.ts";
import type { LocalOptions } from "./cluster.ts";
import { nodeCountMax } from "./set-up.ts";
import { local } from "./local.ts";
import { logLevelOption } from "../logging/log.ts";
import { integer, defaultHttpPort, defaultPeerPort } from "../shell/options.ts";

const defaultEtcdPort = 2379;

/** Adds the command that runs a whole cluster. */
export function addLocal(program: Command, done: Done): void {
  program
    .command("local")
    .description("run a whole cluster on this machine, to try it out")
    .option("--nodes <count>", "number of nodes", integer(1, nodeCountMax), 3)
    .option("--data-dir <dir>", "where the nodes keep their logs", "data/local")
    .option(
      "--http-port <port>",
      "port for the clients of node 1; the other nodes use the next ones",
      integer(1, 65_535),
      defaultHttpPort,
    )
    .option(
      "--peer-port <port>",
      "port for the peers of node 1; the other nodes use the next ones",
      integer(1, 65_535),
      defaultPeerPort,
    )
    .option(
      "--etcd-port <port>",
      "port for etcd's API on node 1; the other nodes use the next ones",
      integer(1, 65_535),
      defaultEtcdPort,
    )
    .option("--no-etcd", "do not serve etcd's API")
    .addOption(logLevelOption("warn"))
    .addHelpText("after", localHelp)
    .action(async (options: LocalOptions) => done(await local(options)));
}
