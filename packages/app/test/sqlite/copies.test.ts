// @module-tag long
// Databases that are sent, received and backed up, and damage on the way.
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { Readable } from "node:stream";
import { subcodeOf } from "@quorate/runtime";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { threads } from "../../src/sqlite/threads.ts";
import { addRows, ballast, bytesOf, losePage, openCopy, openFiles } from "./open-files.ts";

const ownFiles = ["0.sqlite", "0.sqlite-shm", "0.sqlite-wal"];
const sizes = [
  ["tiny", 100],
  ["large", 1000],
] as const;
const unchanged = (): void => {};

longTest(
  "pinned states keep their bytes through writes and checkpoints, without a copy",
  async () => {
    const { files, commit, hex, path, dir } = await openFiles(addRows(1500));
    const checkpoint = () => threads.checkpoints.run({ kind: "checkpoint", path });
    const changes = [
      checkpoint,
      () => commit("UPDATE rows SET body = randomblob(900) WHERE rowid % 7 = 0"),
      () => commit(addRows(300, 5000)),
      checkpoint,
      () => commit("DELETE FROM rows WHERE rowid > 1000; PRAGMA incremental_vacuum"),
      () => commit("BEGIN; UPDATE rows SET body = randomblob(3000); ROLLBACK"),
    ];
    // Each round begins with another state of the `-wal` file.
    for (const first of changes.keys()) {
      const states = [];
      for (const change of [...changes.slice(first), ...changes.slice(0, first)]) {
        await Promise.try<unknown, []>(change);
        const [digest, pinned] = [await hex(), await files.pin()];
        states.push({ digest, pinned, bytes: await bytesOf(pinned) });
      }
      expect(readdirSync(dir)).toEqual(ownFiles);
      for (const { digest, pinned, bytes } of states) {
        await checkpoint();
        expect((await bytesOf(pinned)).equals(bytes)).toBe(true);
        const copy = await openCopy(pinned);
        expect(await copy.hex()).toBe(digest);
        await Promise.all([copy.close(), pinned.release()]);
      }
      await checkpoint();
    }
  },
);

test("a pinned state has the commits that are only in the -wal file, and no later ones", async () => {
  const { files, commit, hex, path } = await openFiles(addRows(1000));
  const [digest, pinned] = [await hex(), await files.pin()];
  commit("UPDATE rows SET body = 1");
  await threads.checkpoints.run({ kind: "checkpoint", path });
  expect(await (await openCopy(pinned)).hex()).toBe(digest);
  await pinned.release();
});

test.for(sizes)(
  "a %s backup has the same rows, and nothing that was deleted",
  async ([, count]) => {
    const dir = await temporaryDirectory();
    {
      // Earlier releases made such files.
      using old = new DatabaseSync(join(dir, "0.sqlite"));
      old.exec(`${addRows(count)} INSERT INTO rows VALUES ('forgotten'), ('kept');
      CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO counted VALUES (7), (9);
      CREATE VIRTUAL TABLE search USING fts5(a); INSERT INTO search VALUES ('forgotten'), ('kept');
      DELETE FROM rows WHERE body IS NOT 'kept'; DELETE FROM search WHERE rowid = 1; DELETE FROM counted WHERE id = 9`);
    }
    const { files, commit, hex } = await openFiles("", dir);
    const [digest, pinned] = [await hex(), await files.pinForBackup()];
    commit("DELETE FROM rows");
    const [bytes, copy] = [await bytesOf(pinned), await openCopy(pinned)];
    const modes = readdirSync(dir).map((name) => statSync(join(dir, name)).mode & 0o777);
    await pinned.release();
    expect([bytes.includes("kept"), bytes.includes("orgotten"), bytes.length < 60_000]).toEqual([
      true,
      false,
      true,
    ]);
    expect(await copy.hex()).toBe(digest);
    const state = "SELECT rowid, (SELECT * FROM pragma_auto_vacuum) AS shrinks FROM search('kept')";
    expect(copy.files.connection.own(state).all()).toEqual([{ rowid: 2n, shrinks: 2n }]);
    expect(modes).toEqual(Array(4).fill(process.platform === "win32" ? 0o666 : 0o600));
    expect(readdirSync(dir)).toEqual(ownFiles);
  },
);

test.for(sizes)("a %s database that is damaged is not sent, saved or opened", async ([, count]) => {
  const made = await openFiles(addRows(count));
  await made.close();
  const sound = readFileSync(made.path);
  for (const use of ["pin", "pinForBackup", "digest"] as const) {
    writeFileSync(made.path, sound);
    const { files, close } = await openFiles("", made.dir);
    losePage(made.path, 10);
    files.connection.database.exec("PRAGMA shrink_memory");
    const attempt = async () => {
      if (use === "digest") return files.digest();
      const pinned = await files[use]();
      return bytesOf(pinned).finally(() => pinned.release());
    };
    expect(await attempt().catch(subcodeOf)).toBe("state_damaged");
    expect(() => files.connection).toThrow("is damaged");
    await close();
  }
  expect(await openFiles("", made.dir).catch(subcodeOf)).toBe("state_damaged");
});

test.for(["", ballast])("what SQL has done on all replicas alike is no damage %#", async (more) => {
  const made = await openFiles(`
    CREATE TABLE t (a CHECK (a != 'wrong')); PRAGMA ignore_check_constraints = ON;
    INSERT INTO t VALUES ('wrong'), ('other'); PRAGMA ignore_check_constraints = OFF;
    CREATE VIRTUAL TABLE f USING fts5(a, content = t); INSERT INTO f (f) VALUES ('rebuild');
    INSERT INTO f (f, rowid, a) VALUES ('delete', 2, 'never');
    INSERT INTO f (rowid, a) VALUES (1, 'twice'), (1, 'twice');
    CREATE VIRTUAL TABLE lost USING fts5(a, content = missing); ${more}`);
  await made.close();
  const [{ files, hex }, receiver] = [await openFiles("", made.dir), await openFiles()];
  for (const pinned of [await files.pin(), await files.pinForBackup()]) {
    await receiver.files.replace(pinned.chunks(), unchanged).finally(() => pinned.release());
    expect(await receiver.hex()).toBe(await hex());
  }
});

test.for(["", ballast])("a generated column that is refused is no damage %#", async (more) => {
  const { files, hex } = await openFiles(`
    CREATE TABLE t (a); INSERT INTO t VALUES ('now');
    ALTER TABLE t ADD day TEXT AS (date(a)); ${more}`);
  const receiver = await openFiles();
  for (const pinned of [await files.pin(), await files.pinForBackup()]) {
    await receiver.files.replace(pinned.chunks(), unchanged).finally(() => pinned.release());
    expect(await receiver.hex()).toBe(await hex());
  }
});

test.for(sizes)(
  "a %s file that arrives damaged or empty is refused without harm",
  async ([, count]) => {
    const [source, { files, dir, hex }] = [
      await openFiles(addRows(count)),
      await openFiles(addRows(1)),
    ];
    await source.close();
    const [sound, digest] = [readFileSync(source.path), await hex()];
    for (const [bytes, words] of [
      [Buffer.from(sound).fill(0, 9 * 4096, 10 * 4096), "has arrived is damaged"],
      [sound.subarray(0, 20 * 4096), "has arrived is damaged"],
      [sound.subarray(0, 0), "is empty"],
      [sound.subarray(0, 1), "is empty"],
    ] as const) {
      const error: unknown = await files
        .replace(Readable.from([bytes]), unchanged)
        .catch((thrown: unknown) => thrown);
      expect([String(error), subcodeOf(error)]).toEqual([
        expect.stringContaining(words),
        undefined,
      ]);
    }
    expect([readdirSync(dir), await hex()]).toEqual([ownFiles, digest]);
  },
);

test("the inbox keeps states through a restart, and one replaces the database without a copy", async () => {
  const [source, first] = [await openFiles(addRows(1000)), await openFiles()];
  const pinned = await source.files.pin();
  for (const index of [5, 6, 7]) await first.files.inbox.store(pinned.chunks(), index, unchanged);
  await Promise.all([pinned.release(), first.close()]);
  const { files, hex, dir } = await openFiles("", first.dir);
  await files.inbox.keepOnly(6);
  expect(await Promise.all([5, 6, 7].map((index) => files.inbox.has(index)))).toEqual([
    false,
    true,
    false,
  ]);
  const { ino } = statSync(files.inbox.pathOf(6));
  await files.replaceFromInbox(6);
  expect(await hex()).toBe(await source.hex());
  expect(statSync(join(dir, "1.sqlite")).ino).toBe(ino);
  expect(readdirSync(dir)).toEqual(["1.sqlite", "1.sqlite-shm", "1.sqlite-wal"]);
});
