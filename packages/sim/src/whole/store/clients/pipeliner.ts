import type { RawWriteOptions } from "@quorate/store";
import { type Client, outcomeOf } from "./client.ts";

/** Writes at one process for a few election timeouts, in every way, and never waits for an answer. */
export async function writeWithoutWaiting(client: Client): Promise<void> {
  const { draw, requests, electionMs } = client;
  client.logIn(undefined);
  const name = `${client.context.world.timeline.now}.${draw.below(1_000_000)}`;
  const calls: Promise<unknown>[] = [];
  const write = (options: RawWriteOptions): Promise<unknown> => {
    if (draw.chance(800)) return client.store.write(requests.put(), options);
    const ttlMs = draw.pick([undefined, electionMs]);
    return client.store.increment({ key: "pipelined", by: 1, ttlMs }, options);
  };
  for (let roundCount = 0; roundCount < 20 && !client.isLate; roundCount++) {
    for (let count = draw.pick([1, 1, 3]); count > 0; count--) {
      const idempotency = { kind: "once", key: `${name}.${calls.length}` } as const;
      const options = client.options();
      calls.push(outcomeOf(write(draw.chance(150) ? { idempotency, ...options } : options)));
    }
    await client.rest(electionMs / 3);
  }
  await Promise.all(calls);
}
