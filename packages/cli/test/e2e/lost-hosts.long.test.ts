// The way back from the loss of two of three hosts, as the guide to many groups describes it.
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { emptyProject, savedBlock } from "../../../../scripts/manual/project.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { needs } from "../../../../scripts/suite/needs.ts";
import { until } from "../../../node/test/until.ts";
import { example, Wallets } from "./wallets.ts";

const tenants = ["acme", "globex", "initech"];

test("the groups of the one host that is left are restored into new hosts, with their last writes and keys", async () => {
  needs("POSIX files");
  const processes = testProcesses();
  const old = await Wallets.start(3);
  await Promise.all(tenants.map((tenant) => old.create(tenant)));
  // Host 1 is then part of every majority, so its disk has all acknowledged writes.
  await old.stop(3, "SIGKILL");
  for (const tenant of [...tenants, ...tenants]) await old.transfer(tenant);
  await old.stop(2, "SIGKILL");
  await until("the command names the way back", async () =>
    (await old.command(1, "status")).stdout.includes("if-most-hosts-are-lost"),
  );

  const folder = emptyProject(processes);
  await old.stop(1, "SIGKILL");
  const program = savedBlock("docs/guides/groups.md", "recover.ts", folder);
  copyFileSync(join(example, "wallet.ts"), join(folder, "wallet.ts"));
  const recovery = processes.node([program, old.dataDirOf(1)], { cwd: folder });
  expect((await recovery.exited).status, recovery.output).toBe(0);

  const fresh = await Wallets.start(3);
  await fresh.succeed(1, "snapshot", "restore", join(folder, "recovered"), "--all");
  for (const [tenant, keys] of old.acknowledged()) {
    expect(keys).toHaveLength(2);
    fresh.expectOf(tenant, keys);
    await fresh.check(tenant);
    for (const key of keys) expect(await fresh.transfer(tenant, key)).toBe(200);
    await fresh.check(tenant);
  }
});
