import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { Client } from "@quorate/client";
import { test } from "vitest";
import { Instances, until } from "../instances.ts";
import { restMs } from "../load.ts";

const released = fileURLToPath(new URL("../released/b3f5156", import.meta.url));
const program = fileURLToPath(new URL("instance-program.mjs", import.meta.url));

test.concurrent("fixed members of 0.2.0 become instances all at once, at new addresses", async (context) => {
  const { expect } = context;
  const group = await Instances.prepare(context);
  // The last is where `defaultStore` has kept it.
  const targets = [group.dataDir(1), group.dataDir(2), join(group.dataDir(3), "3")];
  for (const [at, target] of targets.entries()) {
    await cp(join(released, `node-${at + 1}`), target, { recursive: true });
  }
  group.start(1);
  group.start(2, [], { program, env: { OPEN_STORE: "1" } });
  group.start(3, [], { program });
  group.start(4);
  for (const place of [2, 3]) {
    await until(`application ${place} has its store`, () => group.log(place).length > 0);
    expect(group.log(place)).toMatchObject([{ count: 39 }]);
  }
  await group.ready(1, 4);
  // A directory that has moved may be an old copy. If the other two have a leader before it, it joins anew.
  const ids = [(await group.status(1)).id, ...[2, 3].map((place) => group.log(place)[0]?.["id"])];
  const newIds = ids.filter((id, at) => id !== at + 1);
  expect(newIds.length).toBeLessThanOrEqual(1);
  for (const id of newIds) expect(id).toBeGreaterThan(3);
  await Promise.all([1, 2, 3].map((place) => group.stop(place)));
  await group.ready(4);
  expect(await (await fetch(`${group.url(4)}/v1/kv/key-39`)).text()).toBe("value 39");
});

test.concurrent("fixed members of 0.2.0 become instances one by one, under load", async (context) => {
  const { expect } = context;
  const group = await Instances.prepare(context);
  const earlier = join(group.directory, "earlier.mjs");
  await writeFile(earlier, brotliDecompressSync(await readFile(`${released}.mjs.br`)));
  const ids = [1, 2, 3];
  const cluster = ids.map((id) => `${id}=${group.address(id)}`).join();
  for (const id of ids) {
    const where = ["--http", new URL(group.url(id)).host, "--data-dir", group.dataDir(id)];
    group.start(id, ["--id", String(id), "--cluster", cluster, ...where], { program: earlier });
  }
  await group.ready(...ids);
  const client = new Client({ endpoints: ids.map((id) => group.url(id)), timeoutMs: 120_000 });
  context.onTestFinished(() => client.close());
  let [count, goal, isDone] = [0, 0, false];
  const writing = (async () => {
    for (; !isDone; count++) {
      await client.put(`key-${count}`, "");
      if (count > goal + 20) await delay(restMs);
    }
  })();
  const plain = { env: { QUORATE_SECRET: "" } };
  for (const id of ids) {
    await group.stop(id);
    group.start(id, ["--insecure"], plain);
    await group.ready(id);
    // An instance must also be able to lead fixed members.
    const leads = async (): Promise<boolean> =>
      (await client.transferLeadership(1).catch(() => 0)) === 1;
    if (id === 1) await until("it leads", leads);
    goal = count + 20;
    await Promise.race([writing, until("writes go on", () => count >= goal)]);
  }
  isDone = true;
  await writing;
  group.start(4, ["--insecure"], plain);
  await group.ready(4);
  await Promise.all(ids.map((id) => group.stop(id)));
  await group.ready(4);
  const { id, voters, store } = await group.status(4);
  expect([voters, store?.keyCount]).toEqual([[id], count]);
});
