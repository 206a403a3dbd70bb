import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { freePorts } from "../src/addresses/free-ports.ts";
import { seedDataDir, type SeedOptions } from "../src/recovery/seed-data-dir.ts";
import { openSnapshotArchive } from "../src/recovery/snapshot-archive.ts";
import { startMember } from "../src/replica/start.ts";
import { temporaryDirectory } from "./processes.ts";

function seedOf(dataDir: string, state: string): SeedOptions {
  return {
    dataDir,
    id: 1,
    cluster: { 1: "127.0.0.1:7001" },
    clusterId: "default",
    index: 7,
    async *content() {
      yield Buffer.from(state);
    },
  };
}

longTest(
  "nodes that were seeded with one state form a group, and refuse one with another",
  async () => {
    const directory = await temporaryDirectory();
    const cluster = new Map((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
    const refusals: string[] = [];
    const replicas = await Promise.all(
      ["same", "same", "other"].map(async (seed, at) => {
        const node = { dataDir: join(directory, String(at)), id: at + 1, cluster };
        await seedDataDir({ ...seedOf(node.dataDir, seed), ...node });
        let state = "";
        const replica = await startMember<undefined, string>({
          ...node,
          tickMs: 20,
          segmentBytes: 65_536,
          onRefused: ({ error }) => void refusals.push(error.code),
          stateMachine: {
            apply: (entries) => entries.map(({ data }) => data),
            query: () => state,
            snapshots: {
              kind: "memory",
              save: () => [Buffer.from(state)],
              async restore(chunks) {
                for await (const chunk of chunks) state += Buffer.from(chunk).toString();
              },
            },
          },
        });
        onTestFinished(() => replica.close());
        return replica;
      }),
    );
    const read = await replicas[1]?.read(undefined, { timeoutMs: 60_000 });
    expect(read?.answer).toBe("same");
    await expect.poll(() => refusals, { timeout: 60_000 }).toContain("wrong_identity");
    expect(replicas[2]?.status()).toMatchObject({ leader: 0, commitIndex: 7 });
  },
);

test("seedDataDir leaves nothing if its options are wrong, or the state fails halfway", async () => {
  const seed = seedOf(join(await temporaryDirectory(), "data"), "state");
  for (const wrong of [{ id: 2 }, { clusterId: "" }, { index: 0 }]) {
    await expect(seedDataDir({ ...seed, ...wrong })).rejects.toMatchObject({
      code: "invalid_options",
    });
  }
  let callCount = 0;
  async function* content(): AsyncGenerator<Uint8Array> {
    yield* seed.content();
    if (++callCount === 2) throw new Error("the source is gone");
  }
  await expect(seedDataDir({ ...seed, content })).rejects.toThrow("the source is gone");
  expect(existsSync(seed.dataDir)).toBe(false);
  // What killed attempts have left: for this directory, and for another.
  for (const name of ["", "2"]) await mkdir(`${seed.dataDir}${name}.making-0123abcd`);
  const origin = await seedDataDir(seed);
  expect((await readdir(dirname(seed.dataDir))).toSorted()).toEqual([
    "data",
    "data2.making-0123abcd",
  ]);
  const archive = await openSnapshotArchive(seed.dataDir);
  await archive?.close();
  expect(archive?.info).toMatchObject({ index: 7, origin: { id: origin } });
});
