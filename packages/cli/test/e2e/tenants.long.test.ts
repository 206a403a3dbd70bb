// The example's wallet service, on five processes with many tenants, operated with the command alone.
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { sized } from "../../../../scripts/suite/effort.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { Wallets } from "./wallets.ts";

const tenants = Array.from({ length: sized(40, 40, 100) }, (_, at) => `tenant-${at}`);

/** Calls `work` for all `items`, ten at a time. */
async function forAll<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (let at = 0; at < items.length; at += 10) {
    await Promise.all(items.slice(at, at + 10).map(work));
  }
}

async function groupsAt(
  wallets: Wallets,
  id: number,
): Promise<{ name: string; hosts: number[] }[]> {
  const stdout = await wallets.succeed(id, "group", "list", "--json");
  return (JSON.parse(stdout) as { groups: { name: string; hosts: number[] }[] }).groups;
}

test("under load, hosts are upgraded from 0.9.0, and tenants are deleted and restored", async () => {
  needs("POSIX files");
  const wallets = await Wallets.start(5, "0.9.0");
  const folders = testProcesses().directory();
  await forAll(tenants, (tenant) => wallets.create(tenant));
  wallets.startLoad(5);
  await wallets.progress(100);

  for (const id of wallets.ids) {
    await wallets.restart(id, "SIGTERM");
    await wallets.progress(50);
    if (id !== 1) continue;
    const { name = "" } = (await groupsAt(wallets, 1)).find(({ hosts }) => hosts.includes(1)) ?? {};
    const early = join(folders, "early.qsnap");
    await wallets.succeed(1, "snapshot", "save", early, "--group", name);
    const { stderr } = await wallets.command(1, "snapshot", "restore", early, "--as", "copy");
    expect(stderr).toMatch(/host \d runs Quorate 0\.9\.0 or older/);
  }

  // The clients go on calling these tenants.
  const [deleted, kept] = [tenants.slice(-10), tenants.slice(0, -10)];
  await forAll(deleted, (tenant) => wallets.delete(tenant));
  await wallets.progress(100);

  const [one = ""] = kept;
  const ofOne = wallets.acknowledged().get(one) ?? [];
  await wallets.succeed(2, "snapshot", "save", `${folders}/one/`, "--group", one);
  await wallets.progress(100);
  await wallets.delete(one, ofOne);
  await wallets.succeed(
    3,
    "snapshot",
    "restore",
    join(folders, "one", `${one}.qsnap`),
    "--group",
    one,
  );
  expect(ofOne).not.toEqual([]);
  for (const key of ofOne) expect(await wallets.transfer(one, key)).toBe(200);
  await wallets.restart(4, "SIGKILL");
  await forAll(kept, (tenant) => wallets.check(tenant));

  const saved = wallets.acknowledged();
  await wallets.succeed(5, "snapshot", "save", `${folders}/all/`, "--all");
  await wallets.progress(100);
  await forAll(kept, (tenant) => wallets.check(tenant));
  await forAll(kept, (tenant) => wallets.delete(tenant, saved.get(tenant)));
  await wallets.succeed(1, "snapshot", "restore", `${folders}/all/`, "--all");
  await wallets.progress(100);
  await forAll(kept, (tenant) => wallets.check(tenant));
  await forAll(kept, async (tenant) => {
    for (const key of saved.get(tenant)?.slice(-3) ?? []) await wallets.transfer(tenant, key);
  });

  await wallets.stopLoad();
  await forAll(kept, (tenant) => wallets.check(tenant));
  for (const tenant of deleted) expect(await wallets.transfer(tenant)).toBe(404);
  const names = (await groupsAt(wallets, 2)).map(({ name }) => name);
  expect(names.toSorted()).toEqual(kept.toSorted());
});
