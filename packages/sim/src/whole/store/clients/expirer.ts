import { type Client, outcomeOf } from "./client.ts";

/** Lets a key of its own expire, or opens the windows of several visitors. */
export function useExpiringKeys(client: Client): Promise<void> {
  client.move();
  return client.draw.pick([expire, expire, openWindows])(client);
}

/** Puts a key that nobody else writes, and treats its lease as a program does that knows only grants. */
async function expire(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const key = `expiring/${context.world.timeline.now}`;
  const ttlMs = draw.between(1, draw.pick([2, 10]) * electionMs);
  const put = { kind: "put", key, value: "" } as const;
  const { result } = await client.store.write({ ttlMs, ...put }, client.options());
  const lease = result.kind === "put" ? result.lease : undefined;
  if (lease === undefined) return;
  for (let count = draw.below(3); count > 0 && !client.isLate; count--) {
    await client.rest(ttlMs / 2);
    client.move();
    const { store } = client;
    const call = draw.pick<() => Promise<unknown>>([
      () => store.lease(lease, { keys: true, ...client.options() }),
      () => store.renew(lease, client.options()),
      () => store.write({ ...put, key: `${key}/second`, lease }, client.options()),
    ]);
    await outcomeOf(call());
  }
}

/** The last key has no maximum. So it is no window, and must stay although it is the nearest to its end. */
async function openWindows(client: Client): Promise<void> {
  const { store, draw, context, electionMs } = client;
  const calls = [9, 9, 9, undefined].map((max, place) => {
    const key = `visitor/${context.world.timeline.now}/${place}`;
    const ttlMs = max === undefined ? 2 * electionMs : draw.between(2 * electionMs, 6 * electionMs);
    return outcomeOf(store.increment({ key, by: 1, max, ttlMs }));
  });
  await Promise.all(calls);
}
