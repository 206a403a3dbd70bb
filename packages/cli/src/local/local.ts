import { listenToHangup } from "../shell/hangup.ts";
import { LocalCluster, type LocalOptions } from "./cluster.ts";
import { LogOutput } from "../logging/output.ts";
import { claimDataDir, etcdAddresses, localAddresses, refuseBusyPorts } from "./set-up.ts";

/**
 * Runs a cluster of child processes until a signal asks it to stop. Resolves with the exit status once all
 * have ended. Nodes that die are not restarted: the user is told how to do that. Rejects with a
 * `CommandError` before starting anything if a port is in use, or the data belongs to another cluster.
 */
export async function local(options: LocalOptions): Promise<number> {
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
