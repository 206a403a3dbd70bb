import { readdir, readFile } from "node:fs/promises";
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

test("the manual shows or names every file that these tests run, and shows it unchanged", async () => {
  const pages = ["guides/embed.md", "reference/state-machines.md"];
  const text = (await Promise.all(pages.map((page) => readFile(join(docs, page), "utf8")))).join(
    "",
  );
  const shown = [...text.matchAll(/^<!-- file: (\S+) -->\n```ts\n(.*?)^```$/gms)];
  const names = (await readdir(folder)).filter((name) => !text.includes(`/embed/${name}\``));
  const files = names.map(async (name) => [name, await readFile(join(folder, name), "utf8")]);
  expect(shown.map(([, name, code]) => [name, code])).toEqual(await Promise.all(files));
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
