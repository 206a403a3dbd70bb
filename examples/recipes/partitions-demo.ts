// Every instance calls `consumePartitions` with a name of its own and the same list of partitions.
// The call resolves when the store closes.
import { hostname } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { defaultStore } from "quorate";
import { consumePartitions } from "./partitions.ts";

const store = await defaultStore();
const instance = `${hostname()}:${process.pid}`;

await consumePartitions(
  store,
  instance,
  ["a", "b", "c", "d"],
  async (partition, offset, signal) => {
    await delay(500, undefined, { signal }); // fetch and handle your messages here
    console.log(`partition ${partition}: handled message ${offset}`);
    return offset + 1;
  },
);
// => partition a: handled message 0
// => partition a: handled message 1
