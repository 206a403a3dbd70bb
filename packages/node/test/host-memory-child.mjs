// Three hosts in one process. Prints how many bytes a copy of an idle group of typed state keeps.
import { readdir, readlink } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { replicated, startHost } from "quorate";

const { cluster, directory } = JSON.parse(process.argv[2]);
// Chance decides how many logs count as busy for a while. Their memory for direct writes stays in a pool of
// the process, and belongs to no copy.
process.env.QUORATE_DIRECT_WRITES = "0";
const groupCount = 60;
const patience = { timeoutMs: 240_000 };
const cart = replicated({
  initial: () => ({ items: new Map() }),
  commands: { add: ({ items }, user, item) => void items.set(user, item) },
  queries: { size: ({ items }) => items.size },
});
// No election may add entries to the logs, however slow the machine is. Nor may a warning about
// its slowness take the place of the result.
const options = { cluster, tickMs: 1000, onError: () => {} };
const hosts = await Promise.all(
  [1, 2, 3].map((id) => startHost({ id, dataDir: join(directory, `${id}`), ...options })),
);

/** Adds groups, writes to each, and resolves with the memory in use once every copy has applied that. */
async function memoryWith(name) {
  const wish = { count: groupCount, stateMachine: cart, ...patience };
  const shards = await Promise.all(hosts.map((host) => host.shards(name, wish)));
  await Promise.all(shards[0].all.map((group) => cart.on(group, patience).add("ada", "apple")));
  await Promise.all(
    shards.flatMap(({ all }) => all).map((group) => cart.on(group, patience).size()),
  );
  while (await hasBusyLog()) await delay(250);
  return settledMemory();
}

/** On Linux, a busy log has its file open more than once. */
async function hasBusyLog() {
  if (process.platform !== "linux") return false;
  const numbers = await readdir("/proc/self/fd");
  const paths = await Promise.all(
    numbers.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => "")),
  );
  const logs = paths.filter((path) => path.endsWith(".wal"));
  return new Set(logs).size < logs.length;
}

/**
 * Returns the least memory in use, once it has stopped falling. New groups still have work in the
 * background, and a buffer is freed only some time after the collection that finds it dead.
 */
async function settledMemory() {
  const least = { heapUsed: Infinity, arrayBuffers: Infinity };
  globalThis.gc();
  for (let calmCount = 0; calmCount < 12; calmCount++) {
    await delay(100);
    globalThis.gc();
    const usage = process.memoryUsage();
    for (const part of Object.keys(least)) {
      if (usage[part] < least[part] - 50_000) calmCount = 0;
      least[part] = Math.min(least[part], usage[part]);
    }
  }
  return least;
}

// The first groups also load and compile the code.
const [before, after] = [await memoryWith("first"), await memoryWith("second")];
const each = (part) => Math.round((after[part] - before[part]) / (groupCount * hosts.length));
console.log(JSON.stringify({ heapBytes: each("heapUsed"), bufferBytes: each("arrayBuffers") }));
await Promise.all(hosts.map((host) => host.close()));
