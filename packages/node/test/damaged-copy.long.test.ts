// What a host says about a copy whose files are damaged, and what it does about it.
import { existsSync } from "node:fs";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Host } from "@quorate/host";
import { expect, onTestFinished, test } from "vitest";
import { words } from "../../host/test/cluster.ts";
import { startBareHost } from "../src/host/open.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

/** Three hosts with the groups "acme" and "other". Each copy of "acme" has a snapshot. */
async function threeHosts() {
  const addresses = await freeAddresses(3);
  const cluster = Object.fromEntries(addresses.map((address, at) => [at + 1, address]));
  const root = await temporaryDirectory();
  const warnings: string[] = [];
  const start = async (id: number): Promise<Host> => {
    const onError = ({ message }: Error) => void warnings.push(`${id} ${message}`);
    const dataDir = join(root, String(id));
    const host = await startBareHost({ id, cluster, dataDir, groups: () => words, onError });
    onTestFinished(() => host.close());
    return host;
  };
  const hosts = [await start(1), await start(2), await start(3)] as const;
  const patient = { timeoutMs: 60_000 };
  await (await hosts[0].replica("acme", words)).propose("precious", patient);
  for (const host of hosts) {
    await host.replica("other", words);
    const replica = await host.replica("acme", words);
    await until("the copy runs", () => host.status().groups[0]?.state === "running");
    await replica.read(undefined, patient);
    await replica.snapshot(patient);
  }
  /** Flips a bit in each snapshot in a folder of the host `id`, which no other member can repair. */
  const damage = async (id: number, name: string): Promise<void> => {
    const folder = join(root, String(id), "host-logs", name);
    for (const file of (await readdir(folder)).filter((one) => one.endsWith(".qsnap"))) {
      const bytes = await readFile(join(folder, file));
      const offset = bytes.indexOf(name === "catalog" ? "acme" : "precious");
      if (offset >= 0) bytes.writeUInt8(bytes.readUInt8(offset) ^ 4, offset);
      await writeFile(join(folder, file), bytes);
    }
  };
  const warningOf = (id: number) => warnings.find((one) => one.startsWith(`${id} corrupt`));
  return { hosts, root, start, damage, warningOf };
}

const failureOf = (host: Host) => host.explain().find(({ code }) => code === "replica_failed");

test("a host warns of a corrupt copy, and replaces it without a restart", async () => {
  const { hosts, root, start, damage, warningOf } = await threeHosts();
  await hosts[2].close();
  await damage(3, "group-1-3");
  const mended = await start(3);
  await until("the warning has come", () => warningOf(3) !== undefined);
  expect(warningOf(3)).toContain("Host 3 gets the data from them");
  await until("the folder is gone", () => !existsSync(join(root, "3", "host-logs", "group-1-3")));
  const all = [hosts[0], hosts[1], mended];
  await until("no host has a finding", () => all.every((host) => host.explain().length === 0));
  expect(mended.status().groups[0]).toMatchObject({ state: "running", hosts: [1, 2, 3] });
  expect(existsSync(join(root, "3", "host-logs", "group-1-10003"))).toBe(true);
  const replica = await mended.replica("acme", words);
  expect((await replica.read(undefined, { consistency: "local" })).answer).toEqual(["precious"]);
});

test("two corrupt copies of three are to be kept, although all hosts are up", async () => {
  const { hosts, start, damage, warningOf } = await threeHosts();
  await Promise.all([hosts[1].close(), hosts[2].close()]);
  for (const id of [2, 3]) await damage(id, `group-1-${id}`);
  for (const host of [await start(2), await start(3)]) {
    await until("the warning has come", () => warningOf(host.id) !== undefined);
    for (const text of [warningOf(host.id), failureOf(host)?.remedy]) {
      expect(text).toContain(`Keep the folder host-logs/group-1-${host.id} `);
      expect(text).toContain("#if-most-hosts-are-lost");
      expect(text).not.toMatch(/delete|replace this/i);
    }
  }
});

test("a host with a corrupt catalog is to be replaced, and no folder deleted", async () => {
  const { hosts, start, damage } = await threeHosts();
  await hosts[2].close();
  await damage(3, "catalog");
  const message = await start(3).then(String, String);
  expect(message).toMatch(/corrupt: .*replace this host/);
  expect(message).not.toMatch(/delete/i);
});
