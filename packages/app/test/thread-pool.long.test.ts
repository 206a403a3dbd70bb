// An application takes all threads of the pool of Node.js, as it does by hashing many passwords.
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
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

describe.concurrent("while the thread pool is full", { timeout: 600_000 }, () => {
  test.for(["1", "0"])(
    "a store writes, takes snapshots, backs up and keeps a lock, with QUORATE_DIRECT_WRITES=%s",
    async (QUORATE_DIRECT_WRITES, context) => {
      const processes = testProcesses(context);
      const [backups, places] = [processes.directory(), await addresses(3)];
      const variables = {
        QUORATE_DIRECT_WRITES,
        QUORATE_DISCOVER: places.join(),
        QUORATE_SECRET: "c2VjcmV0IG9mIGEgdGVzdCBvbiB0aGlzIG1hY2hpbmUgb25seQ",
        QUORATE_BACKUP: backups,
        QUORATE_BACKUP_INTERVAL_MS: "5000",
        QUORATE_DATA_DIR: "data",
      };
      const apps = await allReady(
        places.map((QUORATE_LISTEN) =>
          start(processes, ["store"], { QUORATE_LISTEN, ...variables }),
        ),
      );
      await apps[0]?.ask("lock");
      for (const app of apps) await app.ask("fill");
      // Some of them have not used the backup directory yet.
      for (const app of apps) await app.ask("lead");
      const before = new Set(readdirSync(backups));

      await apps[1]?.ask("writeMuch");
      for (const app of apps) await app.ask("snapshot");
      for (const pattern of [/^claim-/, /\.snap$/]) {
        const isNew = (name: string): boolean => pattern.test(name) && !before.has(name);
        await until(`a new ${pattern}`, () => readdirSync(backups).some(isNew), 180_000);
      }
      for (const app of apps) await app.ask("write");
      for (const app of apps) context.expect(app.process.stdout).not.toMatch(/^(lost|released)/m);
    },
  );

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
