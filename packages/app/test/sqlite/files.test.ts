// @module-tag long
// The databases of real replicas: snapshots, backups, recovery, and damage.
import {
  createReadStream,
  createWriteStream,
  readdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import {
  backUpReplica,
  freePorts,
  openSnapshotArchive,
  recoverReplica,
  restoreSnapshot,
  seedDataDir,
} from "@quorate/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { untilLogsAreKnown } from "../../../node/test/known-logs.ts";
import { until } from "../../../node/test/until.ts";
import { startReplica } from "../../src/replica/start.ts";
import { Connection } from "../../src/sqlite/connection.ts";
import { replicated } from "../../src/typed/replicated.ts";
import { anySql, notesTable } from "./databases.ts";

const notes = anySql(notesTable);
const insert = "INSERT INTO notes (text) VALUES (§)";
const counting = "SELECT count(*) AS count FROM notes";

/** The places of `count` replicas, none of which is started. */
async function groupOf(count: number) {
  const root = await temporaryDirectory();
  const cluster = Object.fromEntries(
    (await freePorts(count)).map((port, at) => [at + 1, `127.0.0.1:${port}`]),
  );
  const warnings: string[] = [];
  const onError = ({ message }: Error): unknown => warnings.push(message);
  const placeOf = (id: number) => ({ id, cluster, dataDir: join(root, `${id}`) });
  async function start(id: number, more: object = {}) {
    const options = {
      ...smallBuffers,
      snapshotTailCount: 0,
      ...placeOf(id),
      stateMachine: notes,
      onError,
    };
    const replica = await startReplica({ ...options, ...more });
    onTestFinished(() => replica.close().catch(() => {}));
    return { replica, db: notes.on(replica) };
  }
  const folderOf = (id: number): string => join(root, `${id}/state-machine`);
  return { root, warnings, placeOf, start, folderOf };
}

/** Makes a file with the state in the newest snapshot of `dataDir`, and returns its path. */
async function extract(dataDir: string): Promise<string> {
  const path = join(await temporaryDirectory(), "notes.sqlite");
  const archive = await openSnapshotArchive(dataDir);
  await pipeline(archive?.content() ?? [], createWriteStream(path));
  await archive?.close();
  return path;
}

longTest(
  "a replica that lags gets the database while writes go on, with its keys and its digest",
  async () => {
    const { start, folderOf, warnings } = await groupOf(3);
    const checked = { digestEveryCount: 8 };
    const [first, second, third] = await Promise.all([
      start(1, checked),
      start(2, checked),
      start(3, checked),
    ]);
    await untilLogsAreKnown(first.replica);
    await third.db.write(insert, "early");
    await third.replica.close();
    await notes.on(first.replica, { idempotencyKey: "k" }).write(insert, "once");
    const write = (round: number) =>
      Promise.all(
        Array.from({ length: 8 }, async (_, caller) => {
          for (let at = 0; at < 25; at++) {
            await first.db.write(insert, `${round} ${caller} ${at}`.padEnd(1000));
          }
        }),
      );
    await write(1);
    for (const { replica, db } of [first, second]) {
      await until("the log is no longer kept for the third", async () => {
        await db.write("SELECT 1").then(() => replica.snapshot());
        return replica.status().firstIndex > 200;
      });
    }
    const [{ replica, db }] = await Promise.all([start(3, checked), write(2)]);
    await notes.on(replica, { idempotencyKey: "k" }).write(insert, "once");
    expect(await db.read(counting)).toEqual([{ count: 402 }]);
    await expect(db.write("INSERT INTO notes VALUES (9223372036854775807, '')")).rejects.toThrow(
      "a rowid must",
    );
    expect(warnings.filter((text) => /diverge|failed/.test(text))).toEqual([]);
    await replica.close();
    expect(readdirSync(folderOf(3))).toEqual(["1.sqlite"]);
  },
);

test("the digest notices a replica whose commands do something else", async () => {
  const { start, folderOf, warnings } = await groupOf(3);
  const checked = { digestEveryCount: 8 };
  const [first, , third] = await Promise.all([
    start(1, checked),
    start(2, checked),
    start(3, checked),
  ]);
  await third.db.write(insert, "a");
  await third.db.read(counting);
  await third.replica.close();
  using edited = new DatabaseSync(join(folderOf(3), "0.sqlite"));
  edited.exec("INSERT INTO notes (text) VALUES ('b')");
  await start(3, checked);
  await until("the replica is found out", async () => {
    await first.db.writeEach("UPDATE notes SET text = text");
    return warnings.some((text) => text.includes("diverged"));
  });
});

longTest("a backup is an ordinary file, and it restores a group or founds one", async () => {
  const source = await groupOf(1);
  const { replica, db } = await source.start(1);
  for (const text of ["a", "b"]) {
    await notes.on(replica, { idempotencyKey: text }).write(insert, text);
  }
  const backup = join(source.root, "backup");
  await backUpReplica(replica, backup);
  await db.write(insert, "late");
  const [restored, founded, path] = [await groupOf(1), await groupOf(1), await extract(backup)];
  {
    using file = new DatabaseSync(path, { readOnly: true });
    expect(file.prepare(counting).get()).toEqual({ count: 2 });
  }
  const { clusterId } = await restoreSnapshot({ ...restored.placeOf(1), snapshot: backup });
  await seedDataDir({
    ...founded.placeOf(1),
    clusterId,
    index: 1,
    content: () => createReadStream(path),
  });
  for (const group of [restored, founded]) {
    const next = await group.start(1, { clusterId });
    const again = notes.on(next.replica, { idempotencyKey: "a" }).write(insert, "a");
    // A restored group knows the keys, and a founded one has only the rows.
    expect(await again.catch(() => "run again")).toEqual(group === restored ? [] : "run again");
    await next.db.write(insert, "c");
    await next.replica.close();
    expect(await (await group.start(1, { clusterId })).db.read(counting)).toEqual([{ count: 3 }]);
  }
});

longTest("an existing file founds a group, unless commands could not run on it", async () => {
  async function found(
    sql: string,
    stateMachine = anySql("ALTER TABLE notes ADD likes DEFAULT 1"),
  ) {
    const { root, placeOf, start } = await groupOf(1);
    const [path, clusterId] = [join(root, "old.sqlite"), "notes"];
    {
      using file = new DatabaseSync(path);
      file.exec(`PRAGMA journal_mode = WAL; ${sql}`);
    }
    await seedDataDir({
      ...placeOf(1),
      clusterId,
      index: 1,
      content: () => createReadStream(path),
    });
    return stateMachine.on((await start(1, { clusterId, stateMachine })).replica);
  }
  const db = await found("CREATE TABLE notes (text); INSERT INTO notes VALUES ('a'); ANALYZE");
  expect(await db.read("SELECT * FROM notes")).toEqual([{ text: "a", likes: 1 }]);
  await expect(found("CREATE TABLE notes (text UNIQUE ON CONFLICT ROLLBACK)")).rejects.toThrow(
    "use ABORT",
  );
});

longTest("a founding file that is no database is refused with the step that mends it", async () => {
  const { placeOf, start } = await groupOf(1);
  const content = () => Readable.from([Buffer.from("CREATE TABLE notes (text);\n".repeat(100))]);
  await seedDataDir({ ...placeOf(1), clusterId: "notes", index: 1, content });
  await expect(start(1, { clusterId: "notes" })).rejects.toThrow("seed a new directory");
});

longTest("recovery takes the database along, and a witness needs none", async () => {
  const { root, placeOf, start } = await groupOf(3);
  const witness = { witness: true, stateMachine: undefined };
  const all = await Promise.all([start(1), start(2), start(3, witness)]);
  await untilLogsAreKnown(all[0].replica);
  await all[0].db.write(insert, "a");
  await all[1].replica.close();
  await all[0].db.write(insert, "b");
  await all[0].replica.snapshot();
  await all[0].db.write(insert, "c");
  await Promise.all(all.map(({ replica }) => replica.close()));
  const dataDir = join(root, "new");
  const { clusterId } = await recoverReplica({ dataDirs: [placeOf(1).dataDir], into: dataDir });
  expect(await (await start(1, { clusterId, dataDir })).db.read(counting)).toEqual([{ count: 3 }]);
});

test("a full disk is no result of a command that catches it, and the command runs after a restart", async () => {
  const { start } = await groupOf(1);
  const calls = vi.spyOn(Connection.prototype, "guard");
  onTestFinished(() => calls.mockRestore());
  const { replica, db } = await start(1);
  await db.write(insert, "a");
  (calls.mock.contexts[0] as Connection).database.exec("PRAGMA max_page_count = 20");
  const large = "INSERT INTO notes (text) VALUES (zeroblob(1e6))";
  await expect(db.writeEach(large, "DELETE FROM notes WHERE id = 1")).rejects.toMatchObject({
    message: expect.stringContaining("database or disk is full") as unknown,
    outcome: "unknown",
  });
  await replica.close().catch(() => {});
  expect(await (await start(1)).db.read("SELECT id FROM notes")).toEqual([{ id: 2 }]);
});

test("a database that is damaged or lost is never taken for an empty one", async () => {
  const { start, folderOf } = await groupOf(1);
  const { replica, db } = await start(1);
  await db.write(insert, "a");
  await replica.snapshot();
  await replica.close();
  const path = join(folderOf(1), "0.sqlite");
  writeFileSync(path, "x".repeat(5000));
  await expect(start(1)).rejects.toMatchObject({ code: "corrupt" });
  rmSync(path);
  await expect(start(1)).rejects.toThrow("the state was lost");
});

longTest("the -wal file stays small under a steady load", async () => {
  const { start, folderOf } = await groupOf(1);
  const { db } = await start(1);
  await db.write("INSERT INTO notes VALUES (1, 0)");
  const writing = Array.from({ length: 4 }, async (_, caller) => {
    for (let at = 0; at < 150; at++) {
      await db.write(
        "REPLACE INTO notes VALUES (§, § || hex(zeroblob(1e5)))",
        caller,
        `${caller} ${at}`,
      );
    }
  });
  await Promise.all(writing);
  // The commands have written about 250 MB of pages.
  expect(statSync(join(folderOf(1), "0.sqlite-wal")).size).toBeLessThan(100e6);
});

longTest.for([
  [1, "log"],
  [3, "log"],
  [3, "snapshot"],
] as const)(
  "%i replicas refuse the %s of state in memory, and can go back to it",
  async ([count, what]) => {
    const { start } = await groupOf(count);
    const ids = [1, 2, 3].slice(0, count);
    const stateMachine = replicated({
      initial: () => ({ count: 0 }),
      commands: { write: (state) => ++state.count },
    });
    async function countOnce(): Promise<number> {
      const all = await Promise.all(ids.map((id) => start(id, { stateMachine })));
      const counts = await Promise.all(all.map(({ replica }) => stateMachine.on(replica).write()));
      if (what === "snapshot") await Promise.all(all.map(({ replica }) => replica.snapshot()));
      await Promise.all(all.map(({ replica }) => replica.close()));
      return Math.max(...counts);
    }
    await countOnce();
    const refusalOf = async (id: number): Promise<unknown> => {
      const { replica, db } = await start(id);
      return db.write(insert, "a").finally(() => replica.close().catch(() => {}));
    };
    const refusals = await Promise.all(ids.map((id) => refusalOf(id).catch(String)));
    expect(refusals).toContainEqual(
      expect.stringContaining(`the ${what} of this group is not of a SQLite database`),
    );
    expect(await countOnce()).toBe(2 * count);
  },
);

// With `auto_vacuum`, SQLite then moves another table, and must be able to read and write its `rootpage`.
test("a step that drops a table leaves a sound file", async () => {
  const { start } = await groupOf(1);
  const stateMachine = anySql("CREATE TABLE early (a UNIQUE)", notesTable, "DROP TABLE early");
  const first = await start(1, { stateMachine });
  await stateMachine.on(first.replica).write(insert, "a");
  await first.replica.close();
  const second = await start(1, { stateMachine });
  expect(await stateMachine.on(second.replica).read(counting)).toEqual([{ count: 1 }]);
});
