// Idle replicas take little processor time, however many objects their program has. Nor do those objects
// change how much memory there is thought to be.
import { setTimeout as sleep } from "node:timers/promises";
import { closeGroup, startGroup } from "./group.mjs";
import { heapBytesMax } from "./process-memory.mjs";

/** The part of one core that is used during the next second. */
async function load() {
  const [before, since] = [process.cpuUsage(), performance.now()];
  await sleep(1000);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 / (performance.now() - since);
}

const limit = heapBytesMax();
globalThis.objects = Array.from({ length: 500_000 }, (_, at) => ({ at }));
const members = await startGroup();
await members[0].increment();
// At first, the compiler and the garbage collector are still at work.
const [loadMax, loads] = [0.1, []];
do loads.push(await load());
while (loads.at(-1) > loadMax && loads.length < 20);
const cost = loads.at(-1) > loadMax ? `busy: ${loads.join(" ")}` : "idle";
console.log(`${cost}, with a ${heapBytesMax() === limit ? "steady" : "changing"} limit`);
await closeGroup(members);
