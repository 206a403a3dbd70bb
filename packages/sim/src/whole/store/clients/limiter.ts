import { storeOn } from "@quorate/coordinate";
import { counterMemoryOf } from "@quorate/store";
import { usPerMs } from "../../ports/timeline.ts";
import { CheckedTable, checkReading } from "../checkers/counter-table.ts";
import type { Client } from "./client.ts";
import { platformOf } from "./platform.ts";
import { visit } from "./visitors.ts";

/**
 * Limits the requests of visitors until the world is healed, in one store after another. Each store shares
 * the clock and the fate of a process, unless it is closed before that ends.
 */
export async function limitVisitors(client: Client): Promise<void> {
  const { draw, context, electionMs } = client;
  const { world, visitors } = context;
  for (; !client.isLate; client.move()) {
    const { connection } = client.store;
    const { life, clock } = connection;
    const { member } = client.store;
    const openTable = async (): Promise<CheckedTable | undefined> => {
      const memory = await counterMemoryOf(member, draw.below(2 ** 16));
      return (
        memory &&
        new CheckedTable(memory, (key, reading) => checkReading(context.reference, key, reading))
      );
    };
    // A store without a table stands for a client.
    const counterTable = draw.chance(600) ? openTable : undefined;
    const store = storeOn({ counterTable, ...platformOf(clock.beside, draw) }, client.store);
    const closesAt = world.timeline.now + draw.between(5, 80) * electionMs * usPerMs;
    const isUp = (): boolean => life.isAlive && !connection.isCut;
    const sleep = (ms: number): Promise<void> =>
      new Promise((resolve) => world.timeline.add(ms * usPerMs, "call", resolve, life));
    const progress = { isOver: false };
    const serve = async (): Promise<void> => {
      // The process may be paused now.
      await sleep(1);
      await visit(visitors, {
        store,
        draw,
        sleep,
        isServing: () => isUp() && !client.isLate && world.timeline.now < closesAt,
        count: (kind) => client.count(kind),
      });
      await store.close();
      progress.isOver = true;
    };
    serve().catch((error: unknown) => world.broken(error));
    do await client.rest(electionMs);
    while (!progress.isOver && isUp());
  }
}
