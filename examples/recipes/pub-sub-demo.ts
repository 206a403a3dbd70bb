import { defaultStore } from "quorate";
import { subscribe } from "./pub-sub.ts";

const store = await defaultStore();
void subscribe(
  store,
  (id) => console.log("forget", id),
  () => console.log("forget all"),
); // => forget all

// await redis.publish("stale:products", "42");
await store.put("stale/products", 42); // => forget 42
