import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { collectionFigure } from "../src/counts/count-figures.ts";
import { startCounted } from "../src/counts/replica-counts.ts";
import { measureMessages } from "../src/messages.ts";
import { withGroup } from "../src/replica-group.ts";
import { LocalGroup } from "./local-group.ts";

/**
 * What an entry costs, in counts that are the same on every machine. A bound lies about a quarter above
 * what was counted when it was set: what breaks it has made the product more expensive, and is to be
 * undone, or explained where the bound is raised.
 */

describe("the core", () => {
  test("sends as few messages as can be", () => {
    for (const { name, value, floor } of measureMessages()) {
      expect(value, name).toBeLessThanOrEqual(floor?.value ?? 0);
    }
  });
});

describe("a group of replicas", () => {
  let group: LocalGroup;
  beforeAll(async () => {
    group = await LocalGroup.start();
  });
  afterAll(() => group.close());

  test("syncs once in each replica for a lone write, and sends it once to each follower", async () => {
    const counts = await group.count({ clients: 1, bytes: 16, writes: 100 });
    expect(counts.leaderSyncs).toBe(1);
    expect(counts.followerSyncs).toBeLessThanOrEqual(1);
    // 2(n−1), and heartbeats.
    expect(counts.frames).toBeLessThan(5);
  });

  test("shares syncs and frames among many clients", async () => {
    const clients = 64;
    const counts = await group.count({ clients, bytes: 16, writes: 20 * clients });
    expect(counts.leaderSyncs).toBeLessThan(1.25 / clients);
    expect(counts.followerSyncs).toBeLessThan(1.25 / clients);
    // 2(n−1) for all clients, and heartbeats.
    expect(counts.frames).toBeLessThan(6 / clients);
  });

  test("copies a command when it is proposed, and for each connection and each log", async () => {
    const bytes = 4096;
    const { copiedBytes } = await group.count({ clients: 1, bytes, writes: 100 });
    // A short frame is copied for each follower, and each log moves its copy apart for the stamps of
    // sectors.
    expect(copiedBytes / bytes).toBeLessThan(9.6);
  });
});

test("long commands seldom make a follower collect its whole heap", async () => {
  using dir = mkdtempDisposableSync(join(tmpdir(), "quorate-collections-"));
  const { value } = await withGroup(
    dir.path,
    (at) => startCounted(3, at),
    (group) => collectionFigure(group, 3),
  );
  expect(value).toBeLessThan(15);
});
