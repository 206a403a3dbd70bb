// @module-tag long
// The digest of a database's contents.
import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { DatabaseSync } from "node:sqlite";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { digestOf } from "../../src/sqlite/scan.ts";
import { threads } from "../../src/sqlite/threads.ts";
import { addRows, ballast, openFiles } from "./open-files.ts";

function digestAfter(sql: string): string {
  using database = new DatabaseSync(":memory:");
  database.exec(sql);
  return Buffer.from(digestOf(database)).toString("hex");
}

const sample = `
  CREATE TABLE t (a, b AS (a) VIRTUAL, id INTEGER PRIMARY KEY AUTOINCREMENT);
  INSERT INTO t (a) VALUES (NULL), (-1), (1.0), ('é'), (x'00ff');
  CREATE TABLE "K" (k PRIMARY KEY DESC) WITHOUT ROWID; INSERT INTO "K" VALUES (1), (2);
  CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('x');
  CREATE VIEW v AS SELECT 1; CREATE TABLE quorate_state (a); ANALYZE;`;

test("the digest is the one that FORMAT.md defines, at once and on a thread", async () => {
  const int = (value: number) => `01${value.toString(16).padStart(16, "0")}`;
  const sized = (tag: string, text: string) =>
    tag + Buffer.byteLength(text).toString(16).padStart(8, "0") + Buffer.from(text).toString("hex");
  const table = (name: string, count: number) => sized("05", name) + int(count);
  const values = [
    "00",
    `01${"ff".repeat(8)}`,
    "023ff0000000000000",
    sized("03", "é"),
    "040000000200ff",
  ];
  const bytes = [
    [table("K", 1), int(2), int(1)],
    [table("f", 0)],
    [table("f_content", 3), int(1), int(1), sized("03", "x")],
    [table("sqlite_sequence", 2), sized("03", "t"), int(5)],
    [table("t", 3), ...values.map((value, at) => int(at + 1) + value + int(at + 1))],
  ];
  const expected = createHash("sha256").update(bytes.flat().join(""), "hex").digest("hex");
  expect(expected).toMatchInlineSnapshot(
    `"79e90b1624c59f9273de40c5272d7593d7b51dbfeaa1ec9d780b2bfa6ca9bf17"`,
  );
  expect(await (await openFiles(sample)).hex()).toBe(expected);
  expect(await (await openFiles(sample + ballast)).hex()).toBe(expected);
});

test.for(["UTF-8", "UTF-16le", "UTF-16be"])("any two values differ in %s", (encoding) => {
  const values =
    `NULL 0 0.0 1 1.0 '1' x'31' '' x'' '31' 'a'||char(0)||'b' 'a'||char(0)||'c' 'a' 9007199254740993
    9007199254740992 0.1 0.10000000000000002 1e999 CAST(x'd8d8'AS/**/TEXT) CAST(x'd9d9'AS/**/TEXT) zeroblob(1023)
    zeroblob(1024) zeroblob(40000) zeroblob(40001)`.split(/\s+/);
  const digests = values.map((value) =>
    digestAfter(
      `PRAGMA encoding = '${encoding}'; CREATE TABLE t (a); INSERT INTO t VALUES (${value})`,
    ),
  );
  expect(new Set(digests).size).toBe(values.length);
});

const wide = `CREATE TABLE t (${Array.from({ length: 2000 }, (_, at) => `c${at}`).join()})`;

test.for([
  ["a name", "CREATE TABLE § (a)"],
  ["an odd name", `CREATE TABLE "a"" §'." ("x"" y", source)`],
  ["a rowid", "CREATE TABLE t (rowid, oid); INSERT INTO t (_rowid_) VALUES (unicode('§'))"],
  [
    "a row without a name for its rowid",
    "CREATE TABLE t (rowid, oid, _ROWID_); INSERT INTO t (oid) VALUES ('§')",
  ],
  ["the last of 2,000 columns", `${wide}; INSERT INTO t (c1999) VALUES ('§')`],
  ["a stored generated column", "CREATE TABLE t (a, b AS ('§') STORED); INSERT INTO t VALUES (1)"],
  ["the default of an added column", "CREATE TABLE t AS SELECT 1; ALTER TABLE t ADD b DEFAULT '§'"],
  [
    "a sequence",
    "CREATE TABLE t (a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (unicode('§')); DELETE FROM t",
  ],
  ["the content of FTS5", "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('§')"],
  ["a table that is named like an index", "CREATE TABLE f_data AS SELECT '§' AS a"],
])("the digest covers %s", ([, sql = ""]) => {
  expect(digestAfter(sql.replace("§", "x"))).not.toBe(digestAfter(sql.replace("§", "y")));
});

test("the digest does not depend on how the rows came about", () => {
  const counted = (name: string) =>
    `CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT, a);`;
  const keyed =
    "CREATE TABLE k (a COLLATE NOCASE, b, PRIMARY KEY (a COLLATE BINARY)) WITHOUT ROWID;";
  const search = "CREATE VIRTUAL TABLE F USING fts5(a);";
  const one = `${counted("a")} ${counted("b")} ${keyed} ${search}
    INSERT INTO a VALUES (1, 'z'), (2, 'y'); INSERT INTO b VALUES (1, 0);
    INSERT INTO k VALUES ('a', 1), ('A', 2); INSERT INTO f VALUES ('one'), ('two');`;
  const other = `PRAGMA page_size = 512; PRAGMA auto_vacuum = FULL; ${search} ${keyed} ${counted("b")} ${counted("a")}
    CREATE INDEX covering ON a (a); CREATE INDEX other ON k (a, b DESC);
    INSERT INTO b VALUES (1, 0); INSERT INTO a VALUES (2, 'y'), (1, 'z');
    INSERT INTO k VALUES ('A', 2), ('a', 1); INSERT INTO f VALUES ('one'); INSERT INTO f VALUES ('two');
    ANALYZE; PRAGMA reverse_unordered_selects = ON; CREATE TEMP TABLE a (b);`;
  expect(digestAfter(other)).toBe(digestAfter(one));
  expect(digestAfter(`${counted("a")} DROP TABLE a`)).toBe(digestAfter(""));
});

longTest("the largest values are scanned", async () => {
  const { commit, hex, files } = await openFiles("CREATE TABLE t (a)");
  const text = "x".repeat(32 * 2 ** 20 - 100);
  files.connection.own("INSERT INTO t VALUES (?)").run(`${text}a`);
  const first = await hex();
  commit("DELETE FROM t");
  files.connection.own("INSERT INTO t VALUES (?)").run(`${text}b`);
  expect([first.length, first === (await hex())]).toEqual([64, false]);
});

test("a digest is that of the state at its call, or none", async () => {
  const { commit, hex, files } = await openFiles(addRows(2000));
  const before = await hex();
  const held = hex();
  await files.hold;
  commit("DELETE FROM rows WHERE rowid = 2000");
  // A thread that is slower than the hold makes this one skipped too.
  expect([before, Buffer.from("skipped").toString("hex")]).toContain(await held);
  const overtaken = files.digest();
  expect(files.hold).toBeDefined();
  commit("DELETE FROM rows WHERE rowid = 1999");
  expect(await overtaken).toBeUndefined();
  expect(await hex()).toMatch(/^.{64}$/);
});

test("a scan is skipped if no thread is free or starts, unless the database is tiny", async () => {
  const [large, tiny] = [await openFiles(ballast), await openFiles(sample)];
  const digests = await Promise.all(Array.from({ length: 5 }, () => large.files.digest()));
  expect(digests.map((digest) => digest?.length)).toEqual([32, 32, 32, 32, undefined]);
  const run = vi.spyOn(threads.scans, "run").mockRejectedValue(new Error("no thread"));
  onTestFinished(() => run.mockRestore());
  expect(await large.files.digest()).toBeUndefined();
  await large.files.hold;
  expect(await tiny.files.digest()).toHaveLength(32);
});

test("a scan ends when its database is closed or replaced", async () => {
  // This would take minutes, since each row has the default.
  const slow = `${addRows(100_000, 1)} ALTER TABLE rows ADD more DEFAULT '${"x".repeat(500_000)}'`;
  const [closed, replaced] = [await openFiles(slow), await openFiles(slow)];
  const digests = [closed.files.digest(), replaced.files.digest()];
  using other = new DatabaseSync(":memory:");
  other.exec("CREATE TABLE t (a)");
  await replaced.files.replace(Readable.from([other.serialize()]), () => {});
  await closed.close();
  expect(await Promise.all(digests)).toEqual([undefined, undefined]);
});
