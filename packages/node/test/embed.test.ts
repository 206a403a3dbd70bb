import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { startReplica } from "quorate";
import { expect, onTestFinished, test } from "vitest";
import { MemoryLedger } from "./embed/memory-ledger.ts";
import { deposit, look } from "./embed/use.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

// `embed.long.test.ts` runs all files of the folder, in groups of three. `scripts/manual` runs the programs
// of the guide.

const folder = join(import.meta.dirname, "embed");
const docs = resolve(import.meta.dirname, "..", "..", "..", "docs");

test("the guide shows the ledger that these tests run, unchanged", async () => {
  const guide = await readFile(join(docs, "guides", "embed.md"), "utf8");
  const shown = [...guide.matchAll(/^<!-- file: (\S+) -->\n```ts\n(.*?)^```$/gms)];
  const ledger = await readFile(join(folder, "ledger.ts"), "utf8");
  const ledgers = shown.filter(([, name]) => name === "ledger.ts");
  expect(ledgers.map(([, , code]) => code)).toEqual([ledger]);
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
