import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Entry } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { startMember } from "../src/replica/start.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const stateMachine = {
  apply: (entries: readonly Entry[]) => entries.map(() => new Uint8Array(0)),
  query: () => undefined,
};

/** Flips a bit of the command "precious" in the log. */
async function damage(dataDir: string): Promise<void> {
  const path = join(dataDir, "0000000000000001.wal");
  const bytes = await readFile(path);
  const offset = bytes.indexOf("precious");
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
  await writeFile(path, bytes);
}

/** The options of a group of one whose log is damaged. */
async function damagedGroupOfOne() {
  const [own = "", other = ""] = await freeAddresses(2);
  const options = { id: 1, cluster: { 1: own }, dataDir: await temporaryDirectory(), stateMachine };
  const replica = await startMember(options);
  await replica.propose("precious", { timeoutMs: 60_000 });
  await replica.close();
  await damage(options.dataDir);
  return { options, cluster: { 1: own, 2: other } };
}

test("the only member of a group refuses a damaged log without waiting for others", async () => {
  const { options } = await damagedGroupOfOne();
  await expect(startMember({ ...options, repairTimeoutMs: 100 })).rejects.toThrow(
    /^corrupt: .*\.wal, byte .* node 1 is the only member of its group, .* restore a backup/,
  );
});

test("a member starts without a segment only if its snapshot covers that segment", async () => {
  const [own = ""] = await freeAddresses(1);
  const snapshots = { kind: "memory", save: () => [], restore: async () => {} } as const;
  for (const isCovered of [true, false]) {
    const dataDir = await temporaryDirectory();
    const log = { dataDir, segmentBytes: 2048, stateMachine: { ...stateMachine, snapshots } };
    const options = { id: 1, cluster: { 1: own }, ...log };
    const replica = await startMember(options);
    for (let count = 0; count < 4; count++) {
      await replica.propose("x".repeat(700), { timeoutMs: 60_000 });
    }
    if (isCovered) await replica.snapshot();
    await replica.close();
    const [first, second] = ["0000000000000001.wal", "0000000000000002.wal"];
    expect(await readdir(dataDir)).toContain(first);
    await rm(join(dataDir, second));
    const starting = startMember(options);
    if (isCovered) await (await starting).close();
    else await expect(starting).rejects.toThrow(`${second}, byte 0: the segment is missing`);
    expect((await readdir(dataDir)).includes(first)).toBe(!isCovered);
  }
});

test("a member that waits for others to repair its log says so", async () => {
  const { options, cluster } = await damagedGroupOfOne();
  const told: string[] = [];
  const onError = (error: Error): number => told.push(error.message);
  await expect(startMember({ ...options, cluster, onError, repairTimeoutMs: 100 })).rejects.toThrow(
    "none of the other members could prove what was there",
  );
  expect(told).toEqual([expect.stringContaining("its start waits until another member supplies")]);
});

test("a group that began with one member and grew repairs the log of that member", async () => {
  const [own = "", other = ""] = await freeAddresses(2);
  const common = { stateMachine, onError: () => {} };
  const deadline = { timeoutMs: 60_000 };
  const options = { id: 1, cluster: { 1: own }, dataDir: await temporaryDirectory(), ...common };
  const founder = await startMember(options);
  await founder.propose("precious", deadline);
  const joiner = await startMember({
    id: 2,
    cluster: { 1: own, 2: other },
    join: true,
    dataDir: await temporaryDirectory(),
    ...common,
  });
  onTestFinished(() => joiner.close());
  await founder.members.add({ id: 2, address: other }, deadline);
  await founder.close();
  await damage(options.dataDir);
  // Neither the options nor a snapshot name node 2: only the changes in the log do.
  const lenders: unknown[] = [];
  const again = await startMember({ ...options, onMended: ({ lent }) => lenders.push(lent?.by) });
  await again.close();
  expect(lenders).toEqual([2]);
});
