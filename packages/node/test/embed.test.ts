import { readdir, readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { startReplica } from "quorate";
import { expect, onTestFinished, test } from "vitest";
import { MemoryLedger } from "./embed/memory-ledger.ts";
import { deposit, look } from "./embed/use.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

// `embed.long.test.ts` runs all of the guide's code, in groups of three.

const folder = join(import.meta.dirname, "embed");
const guide = resolve(import.meta.dirname, "..", "..", "..", "docs", "guides", "embed.md");

test("the guide shows or links to every file that these tests run, and has no other code", async () => {
  const text = await readFile(guide, "utf8");
  const blocks = [...text.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code]) => code);
  const names = (await readdir(folder)).filter((name) => !text.includes(`/embed/${name})`));
  const files = await Promise.all(names.map((name) => readFile(join(folder, name), "utf8")));
  expect(new Set(blocks)).toEqual(new Set(files));
  expect(blocks).toHaveLength(files.length);
});

test("the ledger of the guide is written, read in every way, and restored", async () => {
  const [dataDir, [address = ""]] = [await temporaryDirectory(), await freeAddresses(1)];
  const start = async () => {
    const replica = await startReplica({
      ...{ id: 1, cluster: { 1: address }, dataDir, stateMachine: new MemoryLedger() },
      ...{
        raft: { leaseReads: true },
        leadsAlone: true,
        segmentBytes: 65_536,
        callTimeoutMs: 60_000,
      },
    });
    onTestFinished(() => replica.close());
    return replica;
  };
  const first = await start();
  const token = await deposit(first, "alice", 5);
  expect(await look(first, "alice", token)).toEqual([5, 5, 5, 5, 5]);
  await expect(deposit(first, "alice", -6)).rejects.toThrow("not enough");
  await first.snapshot();
  await first.close();
  expect((await (await start()).read("alice")).answer).toBe(5);
});
