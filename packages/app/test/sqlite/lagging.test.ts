// The clock of a test group waits for the real work on a database that is sent, but not for its transfer.
import { setTimeout as delay } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { threads } from "../../src/sqlite/threads.ts";
import { testGroup } from "../../src/test-group/test-group.ts";
import { anySql } from "./databases.ts";

test("a member that needs the whole database takes no time to check it", async () => {
  const stateMachine = anySql("CREATE TABLE rows (body)");
  // A wait of the clock for the transfer, which needs the clock, would last this long.
  await using group = await testGroup({ stateMachine, workWaitMs: 3_600_000 });
  const db = stateMachine.on(group.replicas[0]);
  await group.crash(2);
  await db.write("INSERT INTO rows VALUES (zeroblob(2e7))");
  for (let round = 0; round < 21; round++) {
    await Promise.all(Array.from({ length: 500 }, () => db.writeEach()));
  }
  await group.advance("1m");
  for (const replica of group.replicas.slice(0, 2)) await replica.snapshot();
  const run = threads.copies.run.bind(threads.copies);
  const checksMs: number[] = [];
  using _ = vi.spyOn(threads.copies, "run").mockImplementation(async (task) => {
    const startMs = group.now;
    await delay(100);
    return run(task).finally(() => checksMs.push(group.now - startMs));
  });
  await group.restart(2);
  const rows = await stateMachine.on(group.replicas[2]).read("SELECT length(body) AS n FROM rows");
  // The sender checks the database, and then the receiver.
  expect([rows, checksMs]).toEqual([[{ n: 2e7 }], [0, 0]]);
});
