// Reads a whole database, for its digest or to find damage. Threads run this too, so it imports only from Node.js.
import { createHash, type Hash } from "node:crypto";
import type { DatabaseSync, SQLOutputValue } from "node:sqlite";

/** The byte before each value. packages/typed/FORMAT.md defines the digest, which may never change. */
const tags = { null: 0, integer: 1, real: 2, text: 3, blob: 4, table: 5 };
/** A statement returns at most 2,000 columns, so a wider table is scanned in parts of this many. */
const fieldCountMax = 1000;
/** The endings of the tables in which SQLite's modules keep an index, whose form depends on the batches. */
const indexEnding = /_(data|idx|docsize|config|segments|segdir|stat|node|parent|rowid)$/;
/** The value of `hidden` for a generated column that is not stored. */
const virtualColumn = 2;
/** SQLite's result code for a damaged file. */
const corrupt = 11;

/**
 * The digest of the rows in `database`, which nothing may change meanwhile. `onProgress` is called often, and may
 * throw to end the scan. Throws SQLite's errors.
 */
export function digestOf(database: DatabaseSync, onProgress?: () => void): Uint8Array {
  const hash = new ValueHash(onProgress);
  for (const { name, fields, order } of tablesOf(database)) {
    for (let start = 0; start === 0 || start < fields.length; start += fieldCountMax) {
      const part = fields.slice(start, start + fieldCountMax);
      hash.addBytes(tags.table, Buffer.from(name));
      hash.add(BigInt(part.length));
      if (part.length === 0) continue;
      // A string of JavaScript could not hold text that is not valid Unicode.
      const values = part.map((field) => `iif(typeof(${field}) = 'text', hex(${field}), ${field})`);
      const sql = `SELECT ${values.join()} FROM main.${quotedName(name)} AS source ${order}`;
      const rows = database.prepare(sql, { readBigInts: true, returnArrays: true }).iterate();
      try {
        for (const row of rows) for (const value of Object.values(row)) hash.add(value);
      } finally {
        rows.return?.();
      }
    }
  }
  return hash.digest();
}

/**
 * Throws an error with SQLite's code for damage if the pages of `database` do not form sound trees. The other
 * complaints of `quick_check`, such as a broken `CHECK` or a wrong index of FTS5, can be the same on all replicas.
 */
export function checkPages(database: DatabaseSync): void {
  try {
    // The trees are checked first.
    const verdict = String(database.prepare("PRAGMA main.quick_check(1)").get()?.["quick_check"]);
    const [, flaw] = /^\*\*\* in database main \*\*\*\s*(.*)/s.exec(verdict) ?? [];
    if (flaw !== undefined) throw Object.assign(new Error(flaw), { errcode: corrupt });
  } catch (error) {
    if (!isOfContents(error)) throw error;
  }
}

/** Whether SQLite has thrown `error` at an expression, a large value or an index of FTS5, as every replica would. */
export function isOfContents(error: unknown): boolean {
  const errcode: unknown = Reflect.get(Object(error), "errcode");
  // A date function that refuses its argument throws 23 on a replica's own connection, and 1 on a thread.
  return errcode === 267 || [1, 18, 23].includes(Number(errcode) & 0xff);
}

/** `name` as an identifier of SQL. */
export function quotedName(name: unknown): string {
  return `"${String(name).replaceAll('"', '""')}"`;
}

/** A table that the digest covers. `fields` and `order` are SQL. */
interface Table {
  readonly name: string;
  readonly fields: readonly string[];
  readonly order: string;
}

function* tablesOf(database: DatabaseSync): Generator<Table> {
  const rowsOf = (sql: string) => database.prepare(sql, { readBigInts: false }).all();
  const all = rowsOf("PRAGMA main.table_list")
    .map(({ name, type, wr }) => ({ name: String(name), type, hasRowids: wr === 0 }))
    .sort((one, other) => Buffer.compare(Buffer.from(one.name), Buffer.from(other.name)));
  // Which tables SQLite calls shadows depends on what the connection has done, so their names decide.
  const virtual = new Set(all.flatMap(({ name, type }) => (type === "virtual" ? lower(name) : [])));
  for (const { name, type, hasRowids } of all) {
    if (name === "sqlite_sequence" && rowsOf("SELECT 1 FROM main.sqlite_sequence LIMIT 1")[0]) {
      yield { name, fields: ["name", "seq"], order: "ORDER BY name, seq, typeof(seq)" };
    }
    const isIndex =
      indexEnding.test(lower(name)) && virtual.has(lower(name).replace(indexEnding, ""));
    if (type === "view" || isIndex || /^(sqlite|quorate)_/.test(lower(name))) continue;
    if (type === "virtual") {
      yield { name, fields: [], order: "" };
      continue;
    }
    const columns = rowsOf(`PRAGMA main.table_xinfo(${quotedName(name)})`);
    const fields = columns.flatMap((column) =>
      column["hidden"] === virtualColumn ? [] : `source.${quotedName(column["name"])}`,
    );
    if (hasRowids) {
      const taken = new Set(columns.map((column) => lower(String(column["name"]))));
      const rowid = ["_rowid_", "rowid", "oid"].find((alias) => !taken.has(alias));
      if (rowid === undefined) yield { name, fields, order: "NOT INDEXED" };
      else yield { name, fields: [rowid, ...fields], order: `ORDER BY ${rowid}` };
    } else {
      const keys = rowsOf(`PRAGMA main.index_xinfo(${quotedName(name)})`).flatMap((key) => {
        const term = `source.${quotedName(key["name"])} COLLATE ${quotedName(key["coll"])}`;
        return key["key"] === 1 ? `${term} ${key["desc"] === 1 ? "DESC" : "ASC"}` : [];
      });
      yield { name, fields, order: `ORDER BY ${keys.join()}` };
    }
  }
}

/** SQLite folds only the letters of ASCII. */
function lower(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** A SHA-256 of values. They are gathered first, since one call of the hash costs as much as dozens of values. */
class ValueHash {
  readonly #hash = createHash("sha256");
  readonly #buffer = Buffer.allocUnsafe(32 * 1024);
  readonly #onProgress: (() => void) | undefined;
  #length = 0;

  constructor(onProgress: (() => void) | undefined) {
    this.#onProgress = onProgress;
  }

  /** A string has the bytes of a text in hexadecimal digits. */
  add(value: SQLOutputValue): void {
    const buffer = this.#buffer;
    if (value === null) this.#begin(tags.null, 0);
    else if (typeof value === "string") this.addBytes(tags.text, Buffer.from(value, "hex"));
    else if (typeof value === "object") this.addBytes(tags.blob, value);
    else if (typeof value === "number") buffer.writeDoubleBE(value, this.#begin(tags.real, 8));
    else buffer.writeBigInt64BE(value, this.#begin(tags.integer, 8));
  }

  addBytes(tag: number, bytes: Uint8Array): void {
    const isShort = bytes.length < 1024;
    const at = this.#begin(tag, isShort ? 4 + bytes.length : 4);
    this.#buffer.writeUint32BE(bytes.length, at);
    if (isShort) this.#buffer.set(bytes, at + 4);
    else this.#flush().update(bytes);
  }

  digest(): Uint8Array {
    return new Uint8Array(this.#flush().digest());
  }

  /** Writes `tag`, and returns where the `count` bytes after it go. */
  #begin(tag: number, count: number): number {
    if (this.#length + 1 + count > this.#buffer.length) this.#flush();
    this.#buffer[this.#length] = tag;
    this.#length += 1 + count;
    return this.#length - count;
  }

  #flush(): Hash {
    this.#onProgress?.();
    this.#hash.update(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
    return this.#hash;
  }
}
