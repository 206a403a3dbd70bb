// Replicas in processes of their own, with default options, whose state machines are slow, hang or throw.
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describe, test } from "vitest";
import { until } from "../../../node/test/until.ts";
import type { App } from "../instances.ts";
import { newGroup } from "./database-group.ts";

function snapshotBytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => name.includes(".qsnap"))
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, bytes) => sum + bytes, 0);
}

describe.concurrent("a new member", () => {
  test.for(["waits", "blocks"])(
    "votes only after a restore that %s for longer than the timeout of the change",
    async (how, context) => {
      const { leader, newcomer } = await newGroup(context, 1);
      const { joiner, address, endRestore } = await newcomer(`restore-${how}`);
      const adding = leader.ask(`add ${address} 15000`);
      await joiner.says(/^restores$/m);
      context.expect(await Promise.race([adding, delay(20_000, "pending")])).toBe("pending");
      context.expect(await leader.ask("status voters")).toBe("1");
      await leader.answers("write", "applied");
      endRestore();
      context.expect([await adding, await leader.ask("status voters")]).toEqual(["added", "1,2"]);
    },
  );

  test("whose restore fails does not stop the group", async (context) => {
    const { leader, newcomer } = await newGroup(context, 1);
    const { joiner, address } = await newcomer("restore-fails");
    context.expect(await leader.ask(`add ${address} 15000`)).toMatch(/^catch_up_failed/);
    await joiner.answers("status state", "failed");
    await leader.answers("write", "applied");
  });

  test("keeps no copy of the database that it has restored", async (context) => {
    const { cwd, leader, newcomer } = await newGroup(context, 1);
    await leader.ask("fill 2");
    const { joiner, address, endRestore } = await newcomer("restore-waits");
    const adding = leader.ask(`add ${address} 120000`);
    await joiner.says(/^restores$/m);
    context.expect(snapshotBytesIn(join(cwd, "node-2"))).toBeGreaterThan(2e6);
    endRestore();
    await adding;
    await until("the copy is gone", () => snapshotBytesIn(join(cwd, "node-2")) < 1e6);
  });
});

test("a new member needs one snapshot, although much is written during its restore", async (context) => {
  // With this limit, the writes are far more than the log may keep in memory.
  const { leader, newcomer } = await newGroup(context, 1, { memoryBytesMax: 128 * 2 ** 20 });
  await leader.ask("fill 16");
  const { joiner, address, endRestore } = await newcomer("restore-blocks");
  await leader.ask(`add ${address} 120000 learner`);
  await joiner.says(/^restores$/m);
  // The leader notices the silence after an election timeout.
  await delay(2500);
  context.expect(await leader.ask("fill 64")).toBe("filled");
  endRestore();
  context.expect(await joiner.ask("count")).toBe(await leader.ask("count"));
  context.expect(joiner.process.stdout.match(/^restores$/gm)).toHaveLength(1);
});

test("a follower whose state machine hangs keeps a bounded number of small commands", async (context) => {
  const { all, leader } = await newGroup(context, 3);
  const [, follower] = all as [App, App];
  await follower.ask("fault apply-hangs");
  // A round can fail on a busy machine. Too few commands would keep the backlog small by themselves.
  for (let count = 0; count < 500_000;) count += Number(await leader.ask("many 10000")) || 0;
  context.expect(Number(await follower.ask("backlog"))).toBeLessThan(350_000);
});

describe.concurrent("a replica", () => {
  test("keeps its log, and warns, if appliedIndex returns no number", async (context) => {
    const { leader } = await newGroup(context, 1);
    await leader.ask("fault no-index");
    await leader.ask("fill 70");
    const hasWarned = (): boolean => leader.process.stderr.includes("must give an index");
    await until(
      "a snapshot is tried",
      async () => hasWarned() || (await leader.ask("status firstIndex")) !== "1",
    );
    context.expect(await leader.ask("status firstIndex")).toBe("1");
  });

  test.for(["query", "appliedIndex", "pin"])("closes although %s hangs", async (name, context) => {
    const { leader, newcomer } = await newGroup(context, 1);
    let line = name === "query" ? "count" : "snapshot";
    if (name === "pin") line = `add ${(await newcomer("none")).address} 120000`;
    await leader.ask(`fault ${name}-hangs`);
    const call = leader.ask(line);
    await leader.says(/^\w+-hangs$/m);
    context.expect(await leader.ask("close")).toBe("closed");
    await call;
    leader.process.endInput();
    context.expect(await leader.process.exited).toMatchObject({ status: 0 });
  });

  test.for(["listener", "memoryBytes", "frees"])(
    "warns, and serves on, if its %s throws",
    async (name, context) => {
      const { leader } = await newGroup(context, 1);
      await leader.ask(`fault ${name}-throws`);
      await until("a warning", async () => {
        await leader.ask("write");
        await leader.ask("snapshot");
        return new RegExp(`^quorate: .*a bug in ${name}`, "m").test(leader.process.stderr);
      });
      await leader.ask("fault none");
      context.expect(await leader.ask("status state")).toBe("running");
      await leader.answers("write", "applied");
    },
  );
});
