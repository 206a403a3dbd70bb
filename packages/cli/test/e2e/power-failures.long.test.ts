// Servers and replicated databases write to real file systems, whose power fails while writes, snapshots and new files are under way.
import { randomBytes, randomInt } from "node:crypto";
import { join } from "node:path";
import { ApiError, Client } from "@quorate/client";
import { at } from "@quorate/core";
import { freePorts } from "quorate/testing";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../../scripts/processes/group.ts";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { sized } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import { Cluster } from "../cluster.ts";
import { type FileSystem, PoweredDisk } from "../powered-disk.ts";

const writerCount = 8;
const timeoutMs = 60_000;
const options = [
  ...["--snapshot-every-count", "100", "--snapshot-tail-count", "20"],
  // On a busy machine, three members that start together need this long to elect a leader.
  ...["--election-timeout-ticks", "30"],
];

/**
 * Members on disks of their own, and writers that each overwrite a key of their own. Unlike those of `Load`, the writers
 * stop with the power, so that no later write can hide a lost one.
 */
class Site {
  readonly #cluster: Cluster;
  readonly #disks: readonly PoweredDisk[];
  /** For each key, the last value that was acknowledged, and the last one that was sent. */
  readonly #keys = new Map<string, { acknowledged: string; begun: string }>();

  private constructor(cluster: Cluster, disks: readonly PoweredDisk[]) {
    this.#cluster = cluster;
    this.#disks = disks;
  }

  static async create(kind: FileSystem, memberCount: number): Promise<Site> {
    const creating = Array.from({ length: memberCount }, () => PoweredDisk.create(kind));
    const disks = await Promise.all(creating);
    return new Site(await Cluster.prepare(memberCount, options), disks);
  }

  /** Mounts the disks and starts the members, with these `words` before their commands. */
  async powerOn(words: readonly string[] = []): Promise<void> {
    const { nodes } = this.#cluster;
    await Promise.all(this.#disks.map((disk) => disk.powerOn()));
    for (const [offset, node] of nodes.entries()) {
      const { within, path } = at(this.#disks, offset);
      node.setting = { within: [...within, ...words] };
      node.start(["--data-dir", join(path, "data")]);
    }
    // A member with a damaged log looks for a repair for a minute, and then ends.
    const isDecided = async (): Promise<boolean> =>
      nodes.some(({ isRunning }) => !isRunning) ||
      (await Promise.all(nodes.map((node) => node.status()))).every((status) => status?.leader);
    await until("all members have a leader, or one has ended", isDecided, 3 * timeoutMs);
  }

  /** Cuts the power of all members once `count` writes were acknowledged, while further ones are under way. */
  async failAfter(count: number): Promise<void> {
    const client = new Client({ endpoints: this.#cluster.endpoints, timeoutMs });
    const stop = new AbortController();
    let leftCount = count;
    const writing = Array.from({ length: writerCount }, async () => {
      while (!stop.signal.aborted) await this.#overwrite(client, stop.signal, () => leftCount--);
    });
    try {
      while (leftCount > 0) {
        const before = leftCount;
        await until("another write is acknowledged", () => leftCount < before);
      }
      await Promise.all(this.#disks.map((disk) => disk.cutPower()));
      await Promise.all(this.#cluster.nodes.map((node) => node.kill()));
    } finally {
      stop.abort();
      await Promise.all(writing);
      client.close();
    }
    await Promise.all(this.#disks.map((disk) => disk.unmount()));
  }

  /** Names the members that do not start, or each key that has neither its acknowledged value nor the next. */
  async losses(): Promise<string[]> {
    const ended = this.#cluster.nodes.filter(({ isRunning }) => !isRunning);
    if (ended.length > 0) {
      return ended.map(({ id, log }) => `node ${id} refuses its data: ${log.slice(-1000)}`);
    }
    const losses: string[] = [];
    for (const { id, url } of this.#cluster.nodes) {
      const client = new Client({ endpoints: [url], timeoutMs });
      for (const [key, { acknowledged, begun }] of this.#keys) {
        const value = Buffer.from((await client.get(key)).value ?? []).toString();
        if (value === acknowledged || value === begun) continue;
        const [found, wanted] = [value, acknowledged].map((each) => each.slice(0, 20));
        losses.push(`node ${id} has "${found}" in ${key}, but "${wanted}" was acknowledged`);
      }
      client.close();
    }
    return losses;
  }

  /** Overwrites a new key until a write fails. That write may still land, so no other may follow it. */
  async #overwrite(client: Client, signal: AbortSignal, onDone: () => void): Promise<void> {
    const [key, values] = [`key-${this.#keys.size}`, { acknowledged: "", begun: "" }];
    this.#keys.set(key, values);
    try {
      for (let count = 1; ; count++) {
        // Most values are short, and a few span many blocks.
        const filler = randomBytes(Math.floor(Math.random() ** 6 * 30_000)).toString("hex");
        values.begun = `write ${count} ${filler}`;
        await client.put(key, values.begun, { signal });
        values.acknowledged = values.begun;
        onDone();
      }
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
    }
  }
}

/** A message of sqlite-member.mjs. */
type Report =
  | { readonly acknowledged: string; readonly firstIndex: number }
  | { readonly keys: readonly string[]; readonly count: number };

/** Members of a `replicatedSqlite` on disks of their own, which all add rows. */
class SqliteSite {
  readonly #disks: readonly PoweredDisk[];
  readonly #cluster: Readonly<Record<number, string>>;
  readonly #acknowledged: string[] = [];
  #members: Subprocess[] = [];

  private constructor(disks: readonly PoweredDisk[], ports: readonly number[]) {
    this.#disks = disks;
    this.#cluster = Object.fromEntries(
      ports.map((port, offset) => [offset + 1, `127.0.0.1:${port}`]),
    );
  }

  static async create(kind: FileSystem, memberCount: number): Promise<SqliteSite> {
    const creating = Array.from({ length: memberCount }, () => PoweredDisk.create(kind));
    return new SqliteSite(await Promise.all(creating), await freePorts(memberCount));
  }

  /** Mounts the disks and starts the members, with these `flags` of Node.js. */
  async powerOn(flags: readonly string[] = [], env: Record<string, string> = {}): Promise<void> {
    await Promise.all(this.#disks.map((disk) => disk.powerOn()));
    this.#members = this.#disks.map(({ within: [command = "", ...words], path }, offset) => {
      const given = { id: offset + 1, cluster: this.#cluster, dataDir: join(path, "data") };
      const program = [join(import.meta.dirname, "sqlite-member.mjs"), JSON.stringify(given)];
      const args = [...words, process.execPath, ...flags, ...program];
      return testProcesses().start(command, args, { ipc: true, env });
    });
  }

  /**
   * Cuts the power of all members while they write, once each has compacted its log three times, and `count` more
   * writes were acknowledged. By then, some writes of this life are only in the databases.
   */
  async failAfterCompactions(count: number): Promise<void> {
    const compacting = this.#members.map(async (member) => {
      const firstIndexes = new Set<number>();
      await member.printed(/started/);
      member.onMessage((report: Report) => {
        if (!("acknowledged" in report)) return;
        this.#acknowledged.push(report.acknowledged);
        firstIndexes.add(report.firstIndex);
      });
      member.send("write");
      await member.nextMessage(() => firstIndexes.size > 3, 3 * timeoutMs);
    });
    await Promise.all(compacting);
    const goal = this.#acknowledged.length + count;
    await until("more writes are acknowledged", () => this.#acknowledged.length >= goal);
    await Promise.all(this.#disks.map((disk) => disk.cutPower()));
    await Promise.all(this.#members.map((member) => member.kill()));
    await Promise.all(this.#disks.map((disk) => disk.unmount()));
  }

  /** Rejects unless every member starts, and has each acknowledged row in its own database, and no row twice. */
  async check(): Promise<void> {
    const checking = this.#members.map(async (member) => {
      await member.printed(/started/);
      member.send("read");
      const { keys, count } = await member.nextMessage<Extract<Report, { count: number }>>(
        undefined,
        3 * timeoutMs,
      );
      const found = new Set(keys);
      const lost = this.#acknowledged.filter((key) => !found.has(key));
      expect(lost, "rows that were acknowledged").toEqual([]);
      expect([keys.length, count]).toEqual([found.size, found.size]);
    });
    await Promise.all(checking);
  }
}

const sites = [
  ["ext4", 1],
  ["ext4", 3],
  ["xfs", 1],
  ["xfs", 3],
] as const;

test.for(sites)("on %s, a group of %i loses no write in power failures", async ([kind, count]) => {
  const site = await Site.create(kind, count);
  await site.powerOn();
  const failureCount = count === 1 ? sized(10, 10, 100) : sized(4, 4, 40);
  for (let failure = 0; failure < failureCount; failure++) {
    await site.failAfter(randomInt(1, 250));
    // A direct write reaches the device even without a sync, so every other life uses the page cache.
    await site.powerOn(["env", `QUORATE_DIRECT_WRITES=${failure % 2}`]);
    expect(await site.losses()).toEqual([]);
  }
});

test.for(sites)(
  "on %s, a group of %i loses writes if its syncs are dropped",
  async ([kind, count]) => {
    const site = await Site.create(kind, count);
    // The files are on the disks before the syncs are dropped, so that only later writes can be lost.
    await site.powerOn();
    await site.failAfter(1);
    await site.powerOn(["eatmydata", "env", "QUORATE_DIRECT_WRITES=0"]);
    await site.failAfter(50);
    await site.powerOn();
    expect((await site.losses()).join()).toMatch(/was acknowledged|refuses its data/);
  },
);

test.for(sites)(
  "on %s, a SQLite group of %i loses no row in power failures",
  async ([kind, count]) => {
    const site = await SqliteSite.create(kind, count);
    await site.powerOn();
    const failureCount = count === 1 ? sized(10, 10, 50) : sized(4, 4, 30);
    for (let failure = 0; failure < failureCount; failure++) {
      await site.failAfterCompactions(randomInt(0, 200));
      await site.powerOn([], { QUORATE_DIRECT_WRITES: String(failure % 2) });
      await site.check();
    }
  },
);

test.for(sites)(
  "on %s, a SQLite group of %i loses rows if the syncs of its -wal files are dropped",
  async ([kind, count]) => {
    const site = await SqliteSite.create(kind, count);
    await site.powerOn(["--import", join(import.meta.dirname, "drop-wal-syncs.mjs")]);
    await site.failAfterCompactions(0);
    await site.powerOn();
    await expect(site.check()).rejects.toThrow(/the state was lost/);
  },
);

test("a disk refuses to shut down a file system that is not its image", async () => {
  const disk = await PoweredDisk.create("ext4");
  await expect(disk.cutPower()).rejects.toThrow("is not shut down");
});
