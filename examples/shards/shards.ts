import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Host, replicated, startHost } from "quorate";

/** The carts of all users whose ids fall into one shard. */
const cart = replicated({
  initial: () => ({ items: new Map<string, string[]>() }),
  commands: {
    add({ items }, user: string, item: string) {
      items.set(user, [...(items.get(user) ?? []), item]);
    },
  },
  queries: { list: ({ items }, user: string) => items.get(user) ?? [] },
});

const port = Number(process.argv[2] ?? 7201);
const addressOf = (id: number): string => `127.0.0.1:${port + id - 1}`;
const cluster = { 1: addressOf(1), 2: addressOf(2), 3: addressOf(3) };
const directory = await mkdtemp(join(tmpdir(), "shards-"));
// On a busy machine, the elections of all shards can take longer than the 5 s that a call has by default.
const patiently = { timeoutMs: 60_000 };
const cartsOn = (host: Host) => host.shards("carts", { count: 8, stateMachine: cart });

// Three hosts. Each asks for the same shards.
const start = (id: number) => startHost({ id, cluster, dataDir: join(directory, `${id}`) });
const [one, two, three] = await Promise.all([start(1), start(2), start(3)]);
const [carts] = await Promise.all([cartsOn(one), cartsOn(two), cartsOn(three)]);
await cart.on(carts.of("ada"), patiently).add("ada", "apple");

// A fourth host joins, and takes the place of the first.
const dataDir = join(directory, "4");
const four = await startHost({ id: 4, cluster: { 4: addressOf(4) }, dataDir, join: true });
const [cartsOnFour] = await Promise.all([
  cartsOn(four),
  one.members.add({ id: 4, address: addressOf(4) }),
]);
await one.members.drain(1);
for (const { id, copies } of one.status().hosts) console.log(`host ${id} has ${copies} copies`);

// The first host has no copy any more, and its calls go to the others.
await cart.on(carts.of("ada"), patiently).add("ada", "pear");
console.log("ada has", await cart.on(cartsOnFour.of("ada"), patiently).list("ada"));

await Promise.all([one, two, three, four].map((host) => host.close()));
await rm(directory, { recursive: true });
