// Three hosts with shards, a group on chosen hosts, a group that is removed, metrics and the dashboard.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import {
  type Host,
  type HostOptions,
  type HostStatus,
  RaftError,
  type Replica,
  replicated,
  type Shards,
  startHost,
  type StateMachine,
} from "quorate";
import { createDashboard, NodeMetrics } from "quorate/server";
import { freePorts } from "quorate/testing";

const patient = { timeoutMs: 600_000 };
const cart = replicated({
  initial: () => ({ items: new Map<string, string[]>() }),
  commands: {
    add: ({ items }, user: string, item: string) =>
      items.set(user, [...(items.get(user) ?? []), item]).size,
  },
  queries: { of: ({ items }, user: string) => items.get(user) ?? [] },
});

const ports = await freePorts(3);
const cluster = Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
function optionsOf(id: number): HostOptions {
  return {
    id,
    cluster,
    dataDir: `data/${id}`,
    tickMs: 20,
    limits: { callTimeoutMs: 600_000 },
    groups: (name) => (name.startsWith("room-") ? { stateMachine: cart } : undefined),
    onError() {},
  };
}
const hosts: Host[] = await Promise.all([1, 2, 3].map((id) => startHost(optionsOf(id))));
const [one, , three] = hosts;

const carts = await Promise.all(
  hosts.map((host) => host.shards("carts", { count: 4, stateMachine: cart, ...patient })),
);
await cart.on(carts[0].of("ada"), patient).add("ada", "apple");
assert.deepEqual(await cart.on(carts[2].of("ada"), patient).of("ada"), ["apple"]);
// The hash never changes: MurmurHash3 of "hello" is 0x248bfa47.
assert.equal(carts[0].of("hello"), carts[0].all[3]);
assert.equal(carts[0].of(42), carts[0].of("42"));

// Host 3 has no copy of this group, and calls it all the same.
const roomOptions = { stateMachine: cart, hosts: [1], ...patient };
const room = await three.replica("room-1", roomOptions);
assert.equal(await cart.on(room, patient).add("grace", "pen"), 1);
const status: HostStatus = three.status();
assert.deepEqual(
  status.groups.filter(({ name }) => name === "room-1").map((group) => [group.hosts, group.state]),
  [[[1], "elsewhere"]],
);
assert.deepEqual(
  status.hosts.map(({ id, isDrained }) => [id, isDrained]),
  [1, 2, 3].map((id) => [id, false]),
);
await assert.rejects(room.members.remove(1), { code: "invalid_change" });

await three.remove("room-1", patient);
await assert.rejects(
  room.propose("late"),
  (error) => error instanceof RaftError && error.code === "removed",
);
const successor = await three.replica("room-1", roomOptions);
assert.deepEqual(await cart.on(successor, patient).of("grace"), []);

// A function makes a state machine for each copy.
const made: [number, boolean][] = [];
const echo: Replica<void, void> = await one.replica("echo", {
  hosts: [1],
  stateMachine(shard, { isNew }): StateMachine<void, void> {
    made.push([shard, isNew]);
    return { apply: (entries) => entries.map(({ data }) => data), query() {} };
  },
  ...patient,
});
assert.equal(Buffer.from((await echo.propose("hello")).result).toString(), "hello");
assert.deepEqual(made, [[0, true]]);

const metrics = new NodeMetrics({ groups: ["echo"] });
metrics.watch(one);
assert.match((await metrics.text()).text, /^quorate_\w+\{.*group="echo"/m);
const dashboard = createDashboard(one, { access: () => "read" });
while (!(await dashboard.isReady())) await delay(10);
assert(one.explain().every(({ message, remedy }) => message !== "" && remedy !== ""));
await Promise.all(hosts.map((host) => host.close()));

export async function replace(host: Host, id: number, address: string): Promise<void> {
  await host.members.add({ id: id + 1, address }, patient);
  await host.members.drain(id);
  await host.members.remove(id);
}

export function oneShard<Query, Answer>(replica: Replica<Query, Answer>): Shards<Query, Answer> {
  return { of: () => replica, all: [replica] };
}
