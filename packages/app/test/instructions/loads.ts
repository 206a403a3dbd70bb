import type { Store } from "@quorate/coordinate";
import type { Replica } from "@quorate/runtime";
import type { Build } from "../days/releases.ts";
import { Loop, newDisk, Wires } from "./ports.ts";

/** One caller's call. */
type Call = () => Promise<unknown>;

/** What is counted. */
export interface Load {
  /** Starts a group of three, and returns its callers. */
  readonly start: (build: Build) => Promise<readonly Call[]>;
  /** How many calls each caller makes before the count, so that V8 compiles the code, and during it. */
  readonly warmUpCount: number;
  readonly count: number;
}

const ids = [1, 2, 3];
const nothing = new Uint8Array(0);

/** Returns the ports and the identity of each of three members. All options are the default ones. */
function newGroup() {
  const loop = new Loop();
  const wires = new Wires(loop);
  loop.step();
  return ids.map((id) => {
    let state = id;
    return {
      id,
      voters: ids,
      addresses: new Map(ids.map((voter) => [voter, `node-${voter}:1`])),
      clusterId: "count",
      clock: loop,
      network: wires.network(id),
      disk: newDisk(loop),
      random: { uint32: () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) },
    };
  });
}

function isLeader(replica: Pick<Replica<never, unknown>, "status">): boolean {
  return replica.status().role === "leader";
}

/** So many callers propose 64 bytes at the leader. */
function writers(callerCount: number): Load["start"] {
  const command = new Uint8Array(64);
  const stateMachine = {
    apply: (entries: readonly unknown[]) => entries.map(() => nothing),
    query: () => 0,
    snapshots: { kind: "memory", save: () => [nothing], restore: async () => undefined },
  } as const;
  return async (build) => {
    const opening = newGroup().map((ports) => build.openReplica({ ...ports, stateMachine }));
    const replicas = await Promise.all(opening);
    await replicas[0]?.propose(command);
    const callers = replicas.filter(isLeader).map((leader) => () => leader.propose(command));
    return Array.from({ length: callerCount }, () => callers).flat();
  };
}

/** Callers of stores without threads: one at a follower, or 64 at each member. They share 10,000 keys. */
function users(where: "alone" | "all", call: (store: Store, key: string) => Promise<unknown>) {
  return async (build: Build): Promise<readonly Call[]> => {
    const members = await Promise.all(newGroup().map((ports) => openStore(build, ports)));
    let count = 0;
    const callerOf = (store: Store) => () => call(store, `key/${(count++ * 7919) % 10_000}`);
    for (const { store } of members) await put(store, "key/0");
    const followers = members.filter(({ replica }) => !isLeader(replica));
    if (where === "alone") return followers.slice(0, 1).map(({ store }) => callerOf(store));
    return members.flatMap(({ store }) => Array.from({ length: 64 }, () => callerOf(store)));
  };
}

async function openStore(build: Build, ports: ReturnType<typeof newGroup>[number]) {
  const { clock, random, id } = ports;
  const platform = build.storePlatform({
    clock,
    random,
    warn: fail,
    onIdle: () => () => undefined,
  });
  const running = await build.runMember({ platform, applicationId: id }, async (program) => ({
    replica: await build.openReplica({ ...ports, ...program }),
  }));
  return { replica: running.replica, store: await build.storeOverMember({ platform }, running) };
}

function fail(warning: unknown): never {
  throw warning;
}

const value = { text: "x".repeat(200) };

function put(store: Store, key: string): Promise<unknown> {
  return store.put(key, value, { ttlMs: 600_000 });
}

function lock(store: Store, key: string): Promise<unknown> {
  return store.withLock(key, () => 0);
}

function limit(store: Store, key: string): Promise<unknown> {
  return store.rateLimit(`limit/${key}`, { limit: 1_000_000, windowMs: 60_000 });
}

/** The loads by their names. */
export const loads: Readonly<Record<string, Load>> = {
  "first-writes": { start: writers(1), warmUpCount: 0, count: 100 },
  "lone-write": { start: writers(1), warmUpCount: 20_000, count: 4000 },
  "many-writes": { start: writers(256), warmUpCount: 1500, count: 400 },
  "lone-put": { start: users("alone", put), warmUpCount: 15_000, count: 2000 },
  "many-puts": { start: users("all", put), warmUpCount: 300, count: 100 },
  "lone-lock": { start: users("alone", lock), warmUpCount: 20_000, count: 1000 },
  "many-locks": { start: users("all", lock), warmUpCount: 150, count: 50 },
  "lone-limit": { start: users("alone", limit), warmUpCount: 15_000, count: 2000 },
  "lone-read": {
    start: users("alone", (store) => store.get("key/0")),
    warmUpCount: 20_000,
    count: 4000,
  },
};
