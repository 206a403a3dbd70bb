// At a `reset`, replace what you know. A key that was deleted meanwhile is missing from `entries`.
import { defaultStore } from "quorate";
import { listen } from "./listener.ts";

const store = await defaultStore();
await store.put("routes/shop", "10.0.0.7");

let routes = new Map<string, unknown>();
for await (const event of listen(store, "routes/")) {
  if (event.kind === "reset") routes = new Map(event.entries.map(({ key, value }) => [key, value]));
  else if (event.kind === "put") routes.set(event.key, event.value);
  else routes.delete(event.key);
  console.log(routes); // => 'routes/shop' => '10.0.0.7'
}
