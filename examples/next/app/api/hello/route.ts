import { defaultStore } from "quorate";

/** Five times a minute, in all instances together. Put the visitor's id into the key for a limit of each. */
export async function GET(): Promise<Response> {
  const store = await defaultStore();
  const rate = await store.rateLimit("rate/hello", { limit: 5, windowMs: 60_000 });
  if (rate.allowed) return new Response("hello");
  const headers = { "retry-after": `${Math.ceil(rate.retryAfterMs / 1000)}` };
  return new Response("Too Many Requests", { status: 429, headers });
}
