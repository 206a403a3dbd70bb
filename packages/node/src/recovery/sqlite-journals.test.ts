import { copyFileSync, createReadStream, existsSync, readdirSync, symlinkSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { seedDataDir, type SeedOptions } from "./seed-data-dir.ts";

const filling = `
  CREATE TABLE notes (text TEXT);
  WITH RECURSIVE n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 100)
  INSERT INTO notes SELECT hex(zeroblob(1000)) FROM n;`;
const unfinished = {
  "-wal": `PRAGMA journal_mode = WAL; ${filling}`,
  // With so small a cache, the transaction writes to the database before its commit.
  "-journal": `${filling} PRAGMA cache_size = 1; BEGIN; UPDATE notes SET text = lower(text) || 'x'`,
};

/** Returns the path of a database as a process leaves it that is killed after `sql`. */
function killedAfter(sql: string): string {
  const [live, left] = [testProcesses().directory(), testProcesses().directory()];
  using database = new DatabaseSync(join(live, "old.db"));
  database.exec(sql);
  for (const name of readdirSync(live)) copyFileSync(join(live, name), join(left, name));
  return join(left, "old.db");
}

function seed(content: SeedOptions["content"], folder = testProcesses().directory()) {
  const member = { id: 1, cluster: { 1: "127.0.0.1:7001" }, clusterId: "notes", index: 1 };
  return seedDataDir({ ...member, dataDir: join(folder, "data"), content });
}

function linkTo(path: string): string {
  const link = join(testProcesses().directory(), "link.db");
  symlinkSync(path, link);
  return link;
}

const spellings = {
  "a string": (path: string) => path,
  "a Buffer": (path: string) => Buffer.from(path),
  "a URL": (path: string) => pathToFileURL(path),
  "a symbolic link": linkTo,
};
const cases = Object.entries(unfinished).flatMap(([ending, sql]) =>
  Object.entries(spellings).map(([name, spell]) => ({ ending, sql, name, spell })),
);

test.for(cases)(
  "a file with a $ending, given as $name, is refused until the remedy was followed",
  async ({ ending, sql, spell }) => {
    const [path, folder] = [killedAfter(sql), testProcesses().directory()];
    const given = spell(path);
    const refused = seed(() => createReadStream(given), folder);
    await expect(refused).rejects.toMatchObject({ code: "invalid_options" });
    await expect(refused).rejects.toThrow(`old.db${ending} has content`);
    expect(readdirSync(folder)).toEqual([]);

    const [, remedy = ""] = /run "(.*)"/.exec(await refused.catch(String)) ?? [];
    // The connection stays open, so an empty `-wal` file remains.
    using database = new DatabaseSync(path);
    database.exec(remedy);
    await seed(() => createReadStream(given), folder);
    expect(readdirSync(folder)).toEqual(["data"]);
  },
);

test("the stream of an open file is refused where the system tells its path", async () => {
  await using file = await open(killedAfter(unfinished["-wal"]));
  const seeding = seed(() => file.createReadStream({ start: 0, autoClose: false }));
  const outcome = await seeding.then(() => "seeded", String);
  expect(outcome).toContain(process.platform === "linux" ? "old.db-wal has content" : "seeded");
});

test.for(["WAL", "PERSIST", "TRUNCATE"])("a closed file in the mode %s is taken", async (mode) => {
  const path = join(testProcesses().directory(), "old.db");
  const database = new DatabaseSync(path);
  database.exec(`PRAGMA journal_mode = ${mode}; ${filling}`);
  database.close();
  expect(existsSync(`${path}-journal`)).toBe(mode !== "WAL");
  await expect(seed(() => createReadStream(path))).resolves.toMatch(/^[0-9a-f]{32}$/);
});

test("a write while the file is being copied leaves no directory", async () => {
  const path = killedAfter(`${unfinished["-wal"]} PRAGMA wal_checkpoint(TRUNCATE)`);
  const folder = testProcesses().directory();
  using database = new DatabaseSync(path);
  let callCount = 0;
  const content: SeedOptions["content"] = () => {
    const stream = createReadStream(path);
    if (++callCount === 2) stream.once("end", () => database.exec("DELETE FROM notes"));
    return stream;
  };
  await expect(seed(content, folder)).rejects.toThrow("old.db-wal has content");
  expect([callCount, readdirSync(folder)]).toEqual([2, []]);
});

test("a missing file is reported as missing", async () => {
  const path = join(testProcesses().directory(), "old.db");
  await expect(seed(() => createReadStream(path))).rejects.toMatchObject({ code: "ENOENT" });
});
