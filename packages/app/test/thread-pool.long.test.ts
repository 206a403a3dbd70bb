// An application takes all threads of the pool of Node.js, as it does by hashing many passwords.
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/node";
import { describe, test } from "vitest";
import type { ProcessGroup } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { until } from "../../node/test/until.ts";
import { allReady, App } from "./instances.ts";

const program = fileURLToPath(new URL("pool-child.mjs", import.meta.url));

function start(processes: ProcessGroup, words: string[], env: Record<string, string>): App {
  needs("a POSIX shell");
  return new App(
    processes.node([program, ...words], {
      cwd: processes.directory(),
      inherits: (name) => !/^(QUORATE|UV)_/.test(name),
      env,
      input: "open",
    }),
  );
}

async function addresses(count: number): Promise<string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
}

/** Three instances with a backup directory. */
async function startStores(processes: ProcessGroup, given: Record<string, string> = {}) {
  const [backups, places] = [processes.directory(), await addresses(3)];
  const variables = {
    ...given,
    QUORATE_DISCOVER: places.join(),
    QUORATE_SECRET: "c2VjcmV0IG9mIGEgdGVzdCBvbiB0aGlzIG1hY2hpbmUgb25seQ",
    QUORATE_BACKUP: backups,
    QUORATE_BACKUP_INTERVAL_MS: "5000",
    QUORATE_DATA_DIR: "data",
  };
  const started = places.map((QUORATE_LISTEN) =>
    start(processes, ["store"], { QUORATE_LISTEN, ...variables }),
  );
  return { apps: await allReady(started), backups };
}

/** Waits until `backups` has a claim and a snapshot that are not among the files `before`. */
async function untilBackedUp(backups: string, before: ReadonlySet<string>): Promise<void> {
  for (const pattern of [/^claim-/, /\.snap$/]) {
    const isNew = (name: string): boolean => pattern.test(name) && !before.has(name);
    await until(`a new ${pattern}`, () => readdirSync(backups).some(isNew), 180_000);
  }
}

describe.concurrent("while the thread pool is full", { timeout: 600_000 }, () => {
  test.for(["1", "0"])(
    "a store writes, takes snapshots, backs up and keeps a lock, with QUORATE_DIRECT_WRITES=%s",
    async (QUORATE_DIRECT_WRITES, context) => {
      const { apps, backups } = await startStores(testProcesses(context), {
        QUORATE_DIRECT_WRITES,
      });
      await apps[0]?.ask("lock");
      for (const app of apps) await app.ask("fill");
      // Some of them have not used the backup directory yet.
      for (const app of apps) await app.ask("lead");
      const before = new Set(readdirSync(backups));

      await apps[1]?.ask("writeMuch");
      for (const app of apps) await app.ask("snapshot");
      await untilBackedUp(backups, before);
      for (const app of apps) await app.ask("write");
      for (const app of apps) context.expect(app.process.stdout).not.toMatch(/^(lost|released)/m);
    },
  );

  test("a member without descriptors for its idle threads writes, and backs up once it has some", async (context) => {
    needs("Linux");
    const { apps, backups } = await startStores(testProcesses(context));
    const [leader, follower] = [at(apps, 0), at(apps, 1)];
    const threadCountOf = ({ process }: App): number =>
      readdirSync(`/proc/${process.pid}/task`).length;
    for (const app of [follower, leader]) await app.ask("lead");
    for (const app of apps) await app.ask("fill");
    await follower.ask("snapshot");
    await until(
      "the follower has ended its threads for snapshots and backups",
      async () => {
        // Only the leader keeps its thread for backups, and a busy machine can move leadership.
        for (const name of ["lead", "snapshot"]) await leader.ask(name);
        return threadCountOf(follower) <= threadCountOf(leader) - 2;
      },
      300_000,
    );

    execFileSync("prlimit", ["--pid", String(follower.process.pid), "--nofile=256:256"]);
    await follower.ask("useUpFiles");
    for (const name of ["lead", "write", "trySnapshot", "write"]) await follower.ask(name);
    await follower.says(/^warned .*backup.*EMFILE/im);
    const before = new Set(readdirSync(backups));
    await follower.ask("freeFiles");
    for (const name of ["lead", "write", "snapshot"]) await follower.ask(name);
    await untilBackedUp(backups, before);
    for (const app of apps) context.expect(app.process.stdout).not.toMatch(/^released/m);
  });

  test.for(["store", "replica", "host"])(
    "a %s that shares the pool names it, and goes on afterwards",
    async (kind, context) => {
      const variables = kind === "store" && { QUORATE_DISCOVER: "local", QUORATE_THREAD: "0" };
      const words = [kind, ...(await addresses(1))];
      const app = await start(testProcesses(context), words, { ...variables }).ready();
      await app.ask("write");
      await app.ask("fill");
      const before = app.process.stdout.length;
      await app.ask("keepWriting");
      await app.says(/^warned .*fills the thread pool of Node\.js.*UV_THREADPOOL_SIZE/m);
      // By now, the disk would have been called stuck.
      if (kind !== "host") await app.says(/^warned .*Nothing has been committed.*thread pool/m);
      context.expect(app.process.stdout.slice(before)).not.toMatch(/disk/);
      await app.ask("release");
      await app.ask("write");
    },
  );
});
