import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { openStore } from "../src/open-store.ts";

async function directory(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "quorate-expiry-"));
  onTestFinished(() => rm(path, { recursive: true, force: true }));
  return path;
}

test("a key whose time ran out while its store was closed is gone for the first read", async () => {
  const dataDir = await directory();
  const first = await openStore({ dataDir });
  await first.put("brief", 1, { ttlMs: 3000 });
  await first.put("lasting", 1, { ttlMs: 3_600_000 });
  await first.close();
  await sleep(3100);
  const second = await openStore({ dataDir });
  try {
    expect(await second.get("brief")).toBeUndefined();
    const lease = (await second.get("lasting"))?.lease ?? "";
    expect((await second.raw.lease(lease))?.leftMs).toBeLessThan(3_600_000 - 3000);
  } finally {
    await second.close();
  }
});
