import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { openStore } from "../src/open-store.ts";

test("a key whose time ran out while its store was closed is gone for the first read", async () => {
  const dataDir = testProcesses().directory();
  const first = await openStore({ dataDir });
  await first.put("brief", 1, { ttlMs: 3000 });
  await first.put("lasting", 1, { ttlMs: 3_600_000 });
  await first.close();
  await sleep(3100);
  await using second = await openStore({ dataDir });
  expect(await second.get("brief")).toBeUndefined();
  const lease = (await second.get("lasting"))?.lease ?? "";
  expect((await second.raw.lease(lease))?.leftMs).toBeLessThan(3_600_000 - 3000);
});

test("a key is gone on time although its process was killed right after the put", async () => {
  const dataDir = testProcesses().directory();
  const script = `
    import { openStore } from ${JSON.stringify(new URL("../../../dist/index.mjs", import.meta.url))};
    const store = await openStore({ dataDir: process.argv[1] });
    await store.put("brief", 1, { ttlMs: 1900, timeoutMs: 60000 });
    process.kill(process.pid, "SIGKILL");`;
  await testProcesses().node(["--input-type=module", "-e", script, dataDir]).exited;
  await sleep(2000);
  await using store = await openStore({ dataDir });
  expect(await store.get("brief")).toBeUndefined();
  expect(store.status().revision).toBe(3);
});
