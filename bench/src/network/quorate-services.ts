import { text } from "node:stream/consumers";
import type * as Library from "@quorate/app";
import { type Launch, padded, type Service } from "./service.ts";

/** Starts a replica with default options, whose state machine does next to nothing. */
export async function replicaService({ id, cluster, dataDir, library }: Launch): Promise<Service> {
  const { startReplica } = await load(library);
  const replica = await startReplica({ id, cluster, dataDir, stateMachine: registers() });
  return {
    write(key, value, bytes) {
      const command = Buffer.allocUnsafe(bytes).fill(0);
      command.writeUint32BE(key, 0);
      command.writeUint32BE(value, 4);
      return replica.propose(command);
    },
    read: async (key) => (await replica.read(key)).answer,
    ...leadershipOf(() => replica),
  };
}

/** Opens the store of an instance with default options, so with a thread and with encrypted connections. */
export async function storeService(launch: Launch): Promise<Service> {
  const { id, cluster, dataDir, secret, library } = launch;
  const { openStore } = await load(library);
  const discover = Object.values(cluster).join(",");
  const host = `machine-${id}`;
  const store = await openStore({ dataDir, discover, listen: cluster[id], secret, host });
  return {
    write: (key, value, bytes) => store.put(`registers/${key}`, padded(value, bytes)),
    async read(key) {
      const entry = await store.get(`registers/${key}`);
      return entry === undefined ? null : Number.parseInt(String(entry.value), 10);
    },
    withLock: (work) =>
      store.withLock(host, async ({ signal }) => {
        await work();
        signal.throwIfAborted();
      }),
    ...leadershipOf(() => store.replica),
  };
}

function load(library: string | undefined): Promise<typeof Library> {
  return import(library ?? "@quorate/app");
}

function leadershipOf(
  replica: () => Pick<Library.Replica<never, unknown>, "status" | "transferLeadership">,
): Pick<Service, "standing" | "lead"> {
  return {
    async standing() {
      const { role, term, confState } = replica().status();
      return { isLeader: role === "leader", term, voterCount: confState.voters.length };
    },
    lead: () => replica().transferLeadership(replica().status().id),
  };
}

function registers(): Library.StateMachine<number, number | null> {
  const noResult = new Uint8Array(0);
  let values: Record<number, number> = {};
  return {
    apply: (entries) =>
      entries.map(({ data }) => {
        const command = new DataView(data.buffer, data.byteOffset);
        values[command.getUint32(0)] = command.getUint32(4);
        return noResult;
      }),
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
