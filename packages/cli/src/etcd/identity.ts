import { existsSync } from "node:fs";
import { join } from "node:path";
import { type NodeId, RaftError } from "@quorate/core";
import type { EtcdFounder } from "@quorate/etcd";
import { groupNameOf, nodeIdOf } from "@quorate/etcd/internal";
import { awaitInvitation, inspectDataDir } from "@quorate/node";
import { logRefused } from "../serve/reporting.ts";
import type { NodeProcess } from "../serve/process.ts";
import { addressOf, ownOf, type PeerSettings } from "./peers.ts";
import { unusable } from "./raw-settings.ts";

/** Which node of which group a member is. */
export interface Identity {
  readonly id: NodeId;
  readonly clusterId: string;
  /** The addresses of the founders; only its own for a member that does not know them. */
  readonly cluster: ReadonlyMap<NodeId, string>;
  /** Empty for such a member. */
  readonly founders: readonly EtcdFounder[];
}

/** How long a member that joins waits to be called. The others call at least every two seconds. */
const invitationMs = 20_000;

/**
 * Finds out who this member is: its log says so or, at its first start, its flags or its cluster. Rejects
 * with a `CommandError` or a `RaftError`.
 */
export async function identify(
  dataDir: string,
  peers: PeerSettings,
  { log, signal }: Pick<NodeProcess, "log" | "signal">,
): Promise<Identity> {
  refuseForeign(dataDir);
  const found = existsSync(dataDir) ? await inspectDataDir(dataDir) : undefined;
  if (found?.log.identity !== undefined) {
    const { nodeId: id, clusterId } = found.log.identity;
    const known = found.members.find((member) => member.id === id)?.address || undefined;
    const given = peers.advertised?.[0];
    const address = given === undefined ? known : addressOf(given);
    return identityOf({ id, clusterId }, peers, address);
  }
  const own = ownOf(peers);
  if (peers.isNew) {
    const clusterId = groupNameOf(peers.named.map(({ id }) => id));
    return identityOf({ id: nodeIdOf(own.id), clusterId }, peers, undefined);
  }
  log.info("waiting to be called by the cluster");
  const { listen, tls } = peers;
  const onRefused = logRefused.bind(undefined, log);
  try {
    const invitation = await awaitInvitation({
      listen,
      tls,
      timeoutMs: invitationMs,
      signal,
      onRefused,
    });
    return identityOf(invitation, peers, undefined);
  } catch (error) {
    if (!(error instanceof RaftError) || error.code !== "unavailable") throw error;
    const urls = own.peerUrls.join(",");
    throw unusable(
      `${error.reason}: run etcdctl member add ${own.name} --peer-urls=${urls} first, and make sure that ` +
        "the cluster can reach that URL",
    );
  }
}

/** `--initial-cluster` counts only if it describes the founders of this very group. */
function identityOf(
  { id, clusterId }: Pick<Identity, "id" | "clusterId">,
  peers: PeerSettings,
  address: string | undefined,
): Identity {
  const { named, name, advertised } = peers;
  const isFounder =
    clusterId === groupNameOf(named.map((member) => member.id)) &&
    named.some((member) => nodeIdOf(member.id) === id);
  const founders = isFounder ? named : [];
  const urls = named.find((member) => member.name === name)?.peerUrls ?? advertised;
  const own = address ?? addressOf(urls?.[0]);
  const others = founders
    .map((member): [NodeId, string] => [nodeIdOf(member.id), addressOf(member.peerUrls[0])])
    // This member may have moved to where a founder was.
    .filter(([, theirs]) => theirs !== own);
  return { id, clusterId, founders, cluster: new Map([...others, [id, own]]) };
}

/** Whoever has put the data of etcd there expects to get it served, not other data beside it. */
function refuseForeign(dataDir: string): void {
  if (!["wal", "snap"].some((name) => existsSync(join(dataDir, "member", name)))) return;
  throw unusable(
    `${dataDir} holds data of etcd, which stays untouched: to take it over, start with another ` +
      `--data-dir and --import ${dataDir}`,
  );
}
