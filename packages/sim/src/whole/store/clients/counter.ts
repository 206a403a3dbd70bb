import { type Store, storeOn } from "@quorate/coordinate";
import { RaftError } from "@quorate/core";
import { type Append, checkAppends, RateLimitChecker } from "../checkers/counters.ts";
import { type Client, outcomeOf } from "./client.ts";
import { platformOf } from "./platform.ts";
import { keys } from "./requests.ts";

/** Increments keys that others write too, updates one key from three stores, or calls a rate limit. */
export function useCounters(client: Client): Promise<void> {
  return client.draw.pick([increment, increment, update, limitRate])(client);
}

async function increment(client: Client): Promise<void> {
  const { draw, electionMs } = client;
  const name = `${client.context.world.timeline.now}.${draw.below(1_000_000)}`;
  const increments = Array.from({ length: draw.pick([1, 2, 5]) }, () => ({
    key: draw.pick(keys),
    by: draw.pick([1, 1, -3, 0, Number.MAX_SAFE_INTEGER]),
    max: draw.pick([undefined, undefined, 2, -1]),
    min: draw.pick([undefined, undefined, undefined, 0]),
    ...draw.pick([{}, { ttlMs: draw.between(1, 4 * electionMs), restarts: draw.chance(200) }]),
  }));
  const isRepeated = draw.chance(300);
  for (let round = 0; round < 3; round++) {
    const calls = increments.flatMap((one, place) => {
      const idempotency = { kind: "once", key: `${name}.${place}` } as const;
      const options = client.options();
      const call = client.store.increment(one, isRepeated ? { ...options, idempotency } : options);
      // These share an entry with it, and have an older format.
      return draw.chance(300) ? [client.store.write(client.requests.put(), options), call] : [call];
    });
    await Promise.all(calls.map((call: Promise<unknown>) => outcomeOf(call)));
    await client.rest(electionMs);
    client.move();
  }
}

async function update(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const key = `updated/${context.world.timeline.now}`;
  const ttlMs = draw.pick([undefined, undefined, 4 * electionMs]);
  const appends: Append[] = [];
  const updateTogether = async (store: Store, number: number, round: number): Promise<void> => {
    const calls = Array.from({ length: draw.between(1, 5) }, async (_, place) => {
      const append: Append = {
        name: `${number}.${round}.${place}`,
        store: number,
        told: undefined,
      };
      const kind = draw.pick(["plain", "plain", "plain", "late", "refusing"]);
      const change = (names: string[] = []): string[] | Promise<string[]> => {
        if (kind === "refusing") throw new RaftError("precondition_failed", "it refuses");
        return kind === "late" ? Promise.resolve([...names, append.name]) : [...names, append.name];
      };
      appends.push(append);
      append.told = await outcomeOf(store.update(key, change, { ...client.options(), ttlMs }));
    });
    await Promise.all(calls);
  };
  await inThreeStores(client, async (store, number) => {
    // The winner goes on, so that the stores have to take turns.
    for (let round = 0; round < 3 && !client.isLate; round++) {
      await updateTogether(store, number, round);
    }
  });
  await client.rest(electionMs);
  checkAppends(context.reference.state, key, appends);
}

async function limitRate(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const key = `limited/${context.world.timeline.now}`;
  const [limit, windowMs] = [draw.between(2, 4), draw.between(1, 3 * electionMs)];
  const checker = new RateLimitChecker(key, limit, windowMs);
  await inThreeStores(client, async (store) => {
    for (let left = 5; left > 0 && !client.isLate; left--) {
      const [cost, place] = [draw.between(1, 2), context.reference.steps.length];
      const told = await outcomeOf(store.rateLimit(key, { limit, windowMs, cost }));
      if (told instanceof RaftError) continue;
      checker.answered(cost, told, context.reference.statesSince(place));
      if (!told.allowed) client.count("store-rate-limited");
      await client.rest(Math.max(1, told.retryAfterMs));
    }
  });
}

/** Each store shares the clock and the fate of a process. Ends when all are done or dead. */
async function inThreeStores(
  client: Client,
  work: (store: Store, number: number) => Promise<void>,
): Promise<void> {
  const runs = [1, 2, 3].map(async (number) => {
    client.move();
    const { store: raw } = client;
    const { connection } = raw;
    const progress = { isOver: false };
    work(storeOn(platformOf(connection.clock.beside, client.draw), raw), number).then(
      () => (progress.isOver = true),
      (error: unknown) => client.context.world.broken(error),
    );
    while (!progress.isOver && connection.life.isAlive && !connection.isCut) {
      await client.rest(client.electionMs);
    }
  });
  await Promise.all(runs);
}
