import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type * as Library from "quorate";
import { at } from "@quorate/scripts/at";
import { none } from "quorate/core";
import { type Launch, padded, type Service } from "./service.ts";

const shardCount = 5;

/** Starts a replica with default options and no encryption, whose state machine does next to nothing. */
export async function replicaService(launch: Launch): Promise<Service> {
  const { id, cluster, dataDir, library } = launch;
  const { startReplica } = await load(library);
  const replica = await startReplica({
    id,
    cluster,
    dataDir,
    insecure: true,
    stateMachine: registers(launch),
  });
  return { close: () => replica.close(), ...serviceOf([replica]) };
}

/** Starts a host with default options and no encryption, and with a copy of each of several such groups. */
export async function hostService(launch: Launch): Promise<Service> {
  const { id, cluster, dataDir, library } = launch;
  const { startHost } = await load(library);
  const host = await startHost({ id, cluster, dataDir, insecure: true });
  const { all } = await host.shards("registers", {
    count: shardCount,
    copies: Object.keys(cluster).length,
    stateMachine: () => registers(launch),
    timeoutMs: 120_000,
  });
  return { close: () => host.close(), ...serviceOf(all) };
}

/** Opens the store of an instance with default options, so with encrypted connections. */
export async function storeService(launch: Launch): Promise<Service> {
  const { id, cluster, dataDir, secret, library } = launch;
  const { openStore } = await load(library);
  const discover = Object.values(cluster).join(",");
  const host = `machine-${id}`;
  const thread = launch.system === "store-no-thread" ? false : undefined;
  let hasThread = false;
  process.once("worker", () => (hasThread = true));
  const store = await openStore({ dataDir, discover, listen: cluster[id], secret, host, thread });
  // A store whose thread cannot start runs without one, and would be measured as another system.
  assert(
    hasThread === (launch.system === "store"),
    "the store has a thread unless it is to have none",
  );
  return {
    write: (key, value, bytes, timeoutMs) =>
      store.put(`registers/${key}`, padded(value, bytes), optionsOf(timeoutMs)),
    async read(key) {
      const entry = await store.get(`registers/${key}`);
      return entry === undefined ? null : Number.parseInt(String(entry.value), 10);
    },
    count: async () => (await store.update<number>("counter", (n = 0) => n + 1)).value,
    withLock: (work) =>
      store.withLock(host, async ({ signal }) => {
        await work();
        signal.throwIfAborted();
      }),
    close: () => store.close(),
    ...leadershipOf(() => [store.replica]),
  };
}

function load(library: string | undefined): Promise<typeof Library> {
  return import(library ?? "quorate");
}

function optionsOf(timeoutMs: number | undefined): { readonly timeoutMs: number } | undefined {
  return timeoutMs === undefined ? undefined : { timeoutMs };
}

/** Spreads the registers over the groups of `replicas`. */
function serviceOf(replicas: readonly Library.Replica<number, number | null>[]): Service {
  const replicaOf = (key: number) => at(replicas, key % replicas.length);
  return {
    write(key, value, bytes, timeoutMs) {
      const command = Buffer.allocUnsafe(bytes).fill(0);
      command.writeUint32BE(key, 0);
      command.writeUint32BE(value, 4);
      return replicaOf(key).propose(command, optionsOf(timeoutMs));
    },
    read: async (key) => (await replicaOf(key).read(key)).answer,
    ...leadershipOf(() => replicas),
  };
}

function leadershipOf(
  replicas: () => readonly Pick<Library.Replica<never, unknown>, "status" | "transferLeadership">[],
): Pick<Service, "raftStatus" | "lead"> {
  return {
    async raftStatus() {
      const all = replicas().map((replica) => replica.status());
      return {
        isLeader: all.some(({ role }) => role === "leader"),
        term: all.reduce((sum, { term }) => sum + term, 0),
        voterCount: Math.min(...all.map(({ confState }) => confState.voters.length)),
        isHandingOver: all.some(({ transferTarget }) => transferTarget !== none),
      };
    },
    lead: () => Promise.all(replicas().map((each) => each.transferLeadership(each.status().id))),
  };
}

function registers({ commandMs }: Launch): Library.StateMachine<number, number | null> {
  const noResult = new Uint8Array(0);
  let values: Record<number, number> = {};
  return {
    apply(entries) {
      const results = entries.map(({ data }) => {
        const command = new DataView(data.buffer, data.byteOffset);
        values[command.getUint32(0)] = command.getUint32(4);
        return noResult;
      });
      return commandMs === undefined ? results : delay(commandMs * entries.length, results);
    },
    query: (key) => values[key] ?? null,
    snapshots: {
      kind: "memory",
      save: () => [Buffer.from(JSON.stringify(values))],
      async restore(chunks) {
        // oxlint-disable-next-line typescript/no-unsafe-assignment -- `save` has written it
        values = JSON.parse(await text(chunks));
      },
    },
  };
}
