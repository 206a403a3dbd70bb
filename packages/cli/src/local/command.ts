import type { Command } from "commander";
import { logLevelOption } from "../logging/log.ts";
import { LogOutput } from "../logging/output.ts";
import type { Done } from "../shell/exit-status.ts";
import { listenToHangup } from "../shell/hangup.ts";
import { localHelp } from "../shell/help.ts";
import { integer, defaultHttpPort, defaultPeerPort } from "../shell/options.ts";
import { LocalCluster, type LocalOptions } from "./cluster.ts";
import {
  claimDataDir,
  etcdAddresses,
  localAddresses,
  nodeCountMax,
  refuseBusyPorts,
} from "./set-up.ts";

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

/**
 * Runs a cluster of child processes until a signal asks it to stop. Resolves with the exit status once all
 * have ended. Nodes that die are not restarted: the user is told how to do that. Rejects with a
 * `CommandError` before starting anything if a port is in use, or the data belongs to another cluster.
 */
async function local(options: LocalOptions): Promise<number> {
  const addresses = localAddresses(options.nodes, options.httpPort, options.peerPort);
  await refuseBusyPorts(addresses);
  await claimDataDir(options.dataDir, options.nodes);
  const output = new LogOutput(process.stdout, (count) => {
    output.write(`(${count} lines are missing here: nobody read them in time.)\n`);
  });
  const say = (text: string): void => output.write(`${text}\n`);
  const etcd = options.etcd ? await etcdAddresses(options.etcdPort, addresses) : undefined;
  const cluster = new LocalCluster(options, { ...addresses, etcd: etcd?.free }, say);
  if (etcd !== undefined && etcd.remarks.length > 0) say(`${etcd.remarks.join("\n")}\n`);
  const stop = (): void => cluster.requestStop();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, stop);
  listenToHangup({ onClosed: stop, onAsked: () => {} });
  return cluster.run();
}
