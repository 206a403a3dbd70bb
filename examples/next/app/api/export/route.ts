import { setTimeout as sleep } from "node:timers/promises";
import { defaultStore } from "quorate";

/** One export at a time, in all instances together. Each gets the next number. */
export async function POST(): Promise<Response> {
  const store = await defaultStore();
  return store.withLock("export", async () => {
    const number = Number((await store.get("exports/last"))?.value ?? 0) + 1;
    await sleep(100); // your work
    await store.put("exports/last", number);
    return Response.json({ number });
  });
}
