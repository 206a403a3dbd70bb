import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { ApiError, type Client } from "@quorate/client";
import type { NodeId } from "@quorate/core";
import {
  type Address,
  formatAddress,
  hideFromGit,
  openDirectory,
  openSnapshotArchive,
  privateFileMode,
  restoreSnapshot,
  type SnapshotArchive,
  type SnapshotInfo,
  summarizeStore,
} from "@quorate/node";
import type { SnapshotTaken } from "@quorate/runtime";
import type { SnapshotSummary } from "@quorate/store";
import { type ClientSettings, withClient } from "../shell/client.ts";
import { describeConfState, describeOrigin, witnessMark } from "../group/member-command.ts";
import { formatCluster } from "../shell/addresses.ts";
import { dataDirError } from "../shell/data-dir-error.ts";
import { CommandError, exitStatus } from "../shell/exit-status.ts";
import { print } from "../shell/output.ts";
import { printableJson } from "../shell/printable.ts";
import { instanceSteps, localStep, serveLine } from "./recovery-text.ts";

/** The settings of `snapshot restore`. */
export interface RestoreSettings {
  readonly dataDir: string;
  /**
   * The id of the restored node. Both `id` and `cluster` are missing for a group that forms itself.
   */
  readonly id?: NodeId;
  readonly cluster?: ReadonlyMap<NodeId, Address>;
  readonly clusterId?: string;
}

/** Takes a snapshot on a node and, if `path` is given, copies it to that file and verifies it. */
export async function snapshotSaveCommand(
  path: string | undefined,
  settings: ClientSettings,
): Promise<number> {
  if (path !== undefined && existsSync(path)) {
    throw new CommandError(`${path} already exists; give another name`);
  }
  return withClient(settings, async (client) => {
    const endpoint = await client.readyEndpoint();
    const others = settings.endpoints.filter((other) => other !== endpoint);
    // A witness has no state, and is only ever reached through its directory.
    const mayBeWitness = others.length > 0 && endpoint.startsWith("dir:");
    if (mayBeWitness && (await client.status(endpoint)).isWitness === true) {
      return snapshotSaveCommand(path, { ...settings, endpoints: others });
    }
    const tell = ({ index, term, bytes }: SnapshotTaken): void => {
      // A durable state machine keeps the state itself, unless a file is asked for.
      const size = bytes === 0 && path === undefined ? "" : `: ${bytes} bytes of state`;
      print(`${endpoint} took a snapshot at index ${index}, term ${term}${size}`);
    };
    if (path === undefined) {
      tell(await client.takeSnapshot(endpoint));
      return exitStatus.ok;
    }
    const part = `${path}.part-${randomBytes(4).toString("hex")}`;
    try {
      await hideFromGit(dirname(path));
      await writeFile(part, (take) => copySnapshot(client, endpoint, take));
      const { archive, store } = await verify(part);
      if (archive.info.external) {
        throw new CommandError(
          `${endpoint} has sent a snapshot without the state, which its state machine keeps itself: ` +
            "use --endpoints dir:PATH, with the data directory of that replica",
          exitStatus.failed,
        );
      }
      await rename(part, path);
      // Makes the name durable.
      await (await openDirectory(dirname(path))).syncDirectory();
      const { index, term, contentBytes: bytes } = archive.info;
      tell({ index, term, bytes });
      const keys = store === undefined ? "" : `, ${store.keyCount} keys`;
      print(`saved to ${path}: index ${index}${keys}, verified`);
    } catch (error) {
      await rm(part, { force: true });
      throw dataDirError(error);
    }
    return exitStatus.ok;
  });
}

/** A node that fails half-way can only end the connection, of which Node.js says no more than "aborted". */
async function copySnapshot(
  client: Client,
  endpoint: string,
  take: (chunk: Uint8Array) => Promise<void>,
): Promise<void> {
  let hasBegun = false;
  try {
    await client.saveSnapshot(endpoint, (chunk) => {
      hasBegun = true;
      return take(chunk);
    });
  } catch (error) {
    if (!hasBegun || !(error instanceof ApiError) || error.code !== "unavailable") throw error;
    const hint = `${endpoint} has ended, cannot be reached, or says why in its log`;
    throw new ApiError(error.code, `the copy broke off (${error.message}): ${hint}`);
  }
}

/** Describes the snapshot at `path`, a file or a data directory, and checks whether it is intact. */
export async function snapshotInspectCommand(
  path: string,
  settings: { readonly json: boolean },
): Promise<number> {
  const { archive, store } = await verify(path);
  print(settings.json ? jsonOf(archive, store) : render(archive, store));
  return exitStatus.ok;
}

/** Writes the state machine's own bytes from the snapshot at `path` to the new file `out`. */
export async function snapshotExtractCommand(path: string, out: string): Promise<number> {
  if (existsSync(out)) throw new CommandError(`${out} already exists; give another name`);
  const journal = [`${out}-wal`, `${out}-journal`].find((name) => existsSync(name));
  if (journal !== undefined) {
    throw new CommandError(
      `${journal} exists, and SQLite would apply it to ${out}; give another name, or remove that file`,
    );
  }
  const archive = await openSnapshotArchive(path);
  const part = `${out}.part-${randomBytes(4).toString("hex")}`;
  try {
    if (archive === undefined || archive.info.external || archive.info.isWitness === true) {
      throw new CommandError(`${path} has no copy of the state: make one with snapshot save FILE`);
    }
    await writeFile(part, async (take) => {
      for await (const chunk of archive.content()) await take(chunk);
    });
    await rename(part, out);
    await (await openDirectory(dirname(out))).syncDirectory();
  } finally {
    await Promise.all([archive?.close(), rm(part, { force: true })]);
  }
  print(`extracted to ${out}: ${archive.info.contentBytes} bytes, verified`);
  return exitStatus.ok;
}

/** Creates the data directory of one node of a new group, which starts with the state of the snapshot. */
export async function snapshotRestoreCommand(
  path: string,
  { dataDir, id, cluster, clusterId: given }: RestoreSettings,
): Promise<number> {
  const fixed = id === undefined || cluster === undefined ? undefined : { id, cluster };
  if (fixed === undefined && (id ?? cluster) !== undefined) {
    throw new CommandError("give --id and --cluster, or for a group that forms itself neither");
  }
  const { archive, store } = await verify(path);
  if (archive.info.isWitness === true) {
    throw new CommandError(`${path} is a witness's, and holds no state`);
  }
  const common = { snapshot: archive.path, dataDir, clusterId: given };
  const { clusterId, index } = await restoreSnapshot(
    fixed === undefined ? common : { ...common, id: fixed.id, cluster: textsOf(fixed.cluster) },
  );
  const whose = fixed === undefined ? "one instance" : `node ${fixed.id}`;
  const keys = store === undefined ? "" : ` with ${store.keyCount} keys`;
  print(`${dataDir} begins at index ${index}${keys}, for ${whose} of ${clusterId}.`);
  if (store === undefined) print(replicaSteps(fixed, clusterId, dataDir));
  else if (fixed === undefined) print(instanceSteps(clusterId, dataDir));
  else print(fixedSteps(fixed, clusterId, dataDir));
  return exitStatus.ok;
}

function textsOf(cluster: ReadonlyMap<NodeId, Address>): Map<NodeId, string> {
  return new Map([...cluster].map(([node, address]) => [node, formatAddress(address)]));
}

function fixedSteps(
  { id, cluster }: Required<Pick<RestoreSettings, "id" | "cluster">>,
  clusterId: string,
  dataDir: string,
): string {
  return [
    cluster.size === 1
      ? "Start it, then let other nodes join it, each with an empty directory and the same --cluster-id:"
      : "Do the same, from the same snapshot, for every node of the cluster. Then start each:",
    "",
    serveLine(id, formatCluster(cluster), clusterId, dataDir),
  ].join("\n");
}

/** What to do with the state of a program that calls `startReplica`. */
function replicaSteps(
  fixed: Pick<Required<RestoreSettings>, "cluster"> | undefined,
  clusterId: string,
  dataDir: string,
): string {
  const joining = `Other members can then join it, each with an empty directory${fixed ? " and join: true" : ""}.`;
  const isOneOfMany = fixed !== undefined && fixed.cluster.size > 1;
  const others = isOneOfMany
    ? "Restore the same snapshot for every other node of the cluster."
    : joining;
  return [
    "Stop the old group, and start your program with these options of startReplica:",
    "",
    `  dataDir: ${JSON.stringify(dataDir)}, clusterId: ${JSON.stringify(clusterId)}`,
    "",
    `${others} Every member needs that clusterId, at every start.`,
    fixed === undefined
      ? `This directory is for a program with the option discover. ${localStep(dataDir)}\nFor fixed members, restore with --id and --cluster.`
      : "If the state machine has a database, that must be empty at first.",
  ].join("\n");
}

interface Verified {
  /** It is already closed. */
  readonly archive: SnapshotArchive;
  /** What the state holds; undefined if it is not that of a key-value store. */
  readonly store: SnapshotSummary | undefined;
}

/** Opens the snapshot at `path` and reads all of it. */
async function verify(path: string): Promise<Verified> {
  const archive = await openSnapshotArchive(path);
  if (archive === undefined) {
    throw new CommandError(`there is no snapshot in ${path}`, exitStatus.notFound);
  }
  try {
    return { archive, store: await summarizeStore(archive.content()) };
  } finally {
    await archive.close();
  }
}

function render(
  { path, fileBytes, info }: SnapshotArchive,
  store: SnapshotSummary | undefined,
): string {
  const { members, removed, contentBytes } = info;
  const checksum = info.checksum.toString(16).padStart(8, "0");
  const content = `${contentBytes} bytes, CRC-32C ${checksum}, verified`;
  const state = info.external ? "kept by the state machine itself" : content;
  const rows: (readonly [string, string])[] = [
    ["file", `${path}, ${fileBytes} bytes`],
    ...(info.group === undefined ? [] : [["group", describeGroup(info.group)] as const]),
    ["cluster", info.clusterId],
    ["origin", describeOrigin(info.origin)],
    ["node", String(info.nodeId)],
    ["index", `${info.index}, of term ${info.term}`],
    ["members", describeConfState(info.confState)],
    ...members.map(({ id, address, priority, isWitness }) => {
      const name = `${id}${witnessMark(isWitness)}`;
      return ["", `${name}: ${address || "address unknown"}, priority ${priority}`] as const;
    }),
    ["removed", removed.length === 0 ? "none" : removed.join(", ")],
    ["state", info.isWitness === true ? "none, since this node is a witness" : state],
  ];
  if (store !== undefined) rows.push(["format", String(store.format)]);
  if (store !== undefined && store.format > 1) {
    const history = `with history from ${Math.max(1, store.compactedRevision)}`;
    rows.push(["revision", `${store.revision}, ${history}`], ["leases", String(store.leaseCount)]);
  }
  if (store !== undefined) rows.push(["keys", String(store.keyCount)]);
  return rows.map(([name, text]) => `${name.padEnd(8)} ${text}`).join("\n");
}

function describeGroup({ name, id, count, shard }: NonNullable<SnapshotInfo["group"]>): string {
  const part = count === 0 ? "" : `, shard ${shard} of ${count}`;
  return `${printableJson(name)}${part}, id ${id + shard}`;
}

function jsonOf(
  { path, fileBytes, info }: SnapshotArchive,
  store: SnapshotSummary | undefined,
): string {
  const id = Buffer.from(info.id).toString("hex");
  return JSON.stringify({
    path,
    fileBytes,
    ...info,
    id,
    ...store,
    keyCount: store?.keyCount ?? null,
  });
}

/** Writes everything that `fill` provides to a new file, durably. */
async function writeFile(
  path: string,
  fill: (take: (chunk: Uint8Array) => Promise<void>) => Promise<unknown>,
): Promise<void> {
  const file = await open(path, "wx", privateFileMode);
  try {
    await fill((chunk) => file.writeFile(chunk));
    await file.sync();
  } finally {
    await file.close();
  }
}
