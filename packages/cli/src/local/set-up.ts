import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { messageOf, type NodeId } from "@quorate/core";
import { type Address, openDataDirectory, systemCode, writePrivateFile } from "@quorate/node";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError } from "../shell/exit-status.ts";

/** Where the nodes of a local cluster listen. */
export interface LocalAddresses {
  /** For connections between nodes. */
  readonly peers: ReadonlyMap<NodeId, Address>;
  /** For clients. */
  readonly http: ReadonlyMap<NodeId, Address>;
  /** For clients of etcd, on those nodes that serve them. */
  readonly etcd?: ReadonlyMap<NodeId, Address> | undefined;
}

/** The maximum number of nodes in a local cluster. */
export const nodeCountMax = 9;

const host = "127.0.0.1";

/**
 * Consecutive ports, starting at the two given ones. Throws a `CommandError` if they overlap, or exceed the
 * range of ports.
 */
export function localAddresses(
  nodeCount: number,
  httpPort: number,
  peerPort: number,
): LocalAddresses {
  if (Math.abs(httpPort - peerPort) < nodeCount) {
    throw new CommandError(
      `${nodeCount} ports from ${httpPort} for clients and from ${peerPort} for peers overlap; ` +
        "choose others with --http-port and --peer-port",
    );
  }
  const last = Math.max(httpPort, peerPort) + nodeCount - 1;
  if (last > 65_535) throw new CommandError(`port ${last} does not exist; the last is 65535`);
  const ids = Array.from({ length: nodeCount }, (_, at) => at + 1);
  return {
    peers: new Map(ids.map((id) => [id, { host, port: peerPort + id - 1 }])),
    http: new Map(ids.map((id) => [id, { host, port: httpPort + id - 1 }])),
  };
}

/** Throws a `CommandError` that lists every port which is already in use. */
export async function refuseBusyPorts({ peers, http }: LocalAddresses): Promise<void> {
  const busy: string[] = [];
  for (const [what, option, addresses] of [
    ["clients", "--http-port", http],
    ["peers", "--peer-port", peers],
  ] as const) {
    for (const [id, address] of addresses) {
      const reason = await whyBusy(address);
      if (reason === undefined) continue;
      busy.push(
        `port ${address.port}, where ${what} reach node ${id}, ${reason}; choose another with ${option}`,
      );
    }
  }
  if (busy.length > 0) throw new CommandError([...busy, otherPortsHint()].join("\n"));
}

/**
 * The consecutive ports from `first` for etcd's API, except those that cannot be used: a group works without
 * them. `others` are the ports that it needs.
 */
export async function etcdAddresses(
  first: number,
  others: LocalAddresses,
): Promise<{ readonly free: Map<NodeId, Address>; readonly remarks: string[] }> {
  const taken = [...others.http.values(), ...others.peers.values()].map(({ port }) => port);
  const free = new Map<NodeId, Address>();
  const remarks: string[] = [];
  for (const id of others.http.keys()) {
    const address = { host, port: first + id - 1 };
    let reason: string | undefined;
    if (address.port > 65_535) reason = "does not exist";
    else reason = taken.includes(address.port) ? "is in use" : await whyBusy(address);
    if (reason === undefined) free.set(id, address);
    else remarks.push(`Node ${id} does not serve etcd's API: port ${address.port} ${reason}.`);
  }
  if (remarks.length > 0) remarks.push(otherPortsHint("--etcd-port PORT"));
  return { free, remarks };
}

/** How to choose ports, in the way in which this process was started: npm keeps options before `--`. */
export function otherPortsHint(options = "--http-port PORT --peer-port PORT"): string {
  const command =
    process.env["npm_lifecycle_event"] === "start"
      ? "npm start --"
      : "npx --no-install quorate local";
  return `For other ports: ${command} ${options}`;
}

function whyBusy({ host: name, port }: Address): Promise<string | undefined> {
  return new Promise((resolve) => {
    const probe = createServer();
    probe.once("error", (error: Error & { code?: string }) => {
      resolve(error.code === "EADDRINUSE" ? "is in use" : `cannot be used (${error.message})`);
    });
    probe.listen({ host: name, port, exclusive: true }, () =>
      probe.close(() => resolve(undefined)),
    );
  });
}

/**
 * Creates the data directory, or checks that it holds a cluster with the same number of nodes, and throws a
 * `CommandError` if it does not. With more nodes, a majority could form that never heard of acknowledged
 * writes.
 */
export async function claimDataDir(dataDir: string, nodeCount: number): Promise<void> {
  const path = join(dataDir, "cluster.json");
  const wanted = `${JSON.stringify({ nodes: nodeCount })}\n`;
  try {
    await openDataDirectory(dataDir);
  } catch (error) {
    throw dataDirError(error, ["storage_failed"]);
  }
  try {
    await writePrivateFile(path, wanted);
  } catch (error) {
    if (systemCode(error) !== "EEXIST") {
      throw new CommandError(`cannot use ${dataDir}: ${messageOf(error)}`);
    }
    const found = await readFile(path, "utf8").catch((cause: unknown) => String(cause));
    if (found === wanted) return;
    throw new CommandError(
      `${path} says ${found.trim()}, which is not a cluster of ${nodeCount}; ` +
        "give the same --nodes as before, or another --data-dir",
    );
  }
}
