import assert from "node:assert";
import { DatabaseSync, type SQLInputValue } from "node:sqlite";
import { emptyStorage, type Ready, type Snapshot, type Storage } from "quorate";
import {
  decodeEntry,
  decodeHardState,
  decodeSnapshot,
  encodeEntry,
  encodeHardState,
  encodeSnapshot,
} from "quorate/wire";

/** Keeps all that a node must not forget in one SQLite file. Each write is atomic. */
export class SqliteStorage {
  readonly #database: DatabaseSync;

  constructor(path: string) {
    this.#database = new DatabaseSync(path);
    // The exclusive lock keeps a second process from voting as this node. Only macOS needs fullfsync.
    this.#database.exec(`
      PRAGMA locking_mode = EXCLUSIVE;
      PRAGMA journal_mode = WAL;
      PRAGMA fullfsync = ON;
      CREATE TABLE IF NOT EXISTS fields (name TEXT PRIMARY KEY, bytes BLOB NOT NULL);
      CREATE TABLE IF NOT EXISTS entries (log_index INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
      CREATE TABLE IF NOT EXISTS states (log_index INTEGER PRIMARY KEY, bytes BLOB NOT NULL);
      -- A killed process may have left a write that is not synced, and that the node is about to rely on.
      PRAGMA wal_checkpoint;
    `);
  }

  /** Returns what a node starts from. Throws if the file was made for another id, or with other founders. */
  load(id: number, founders: readonly number[]): Storage {
    const given = `node ${id} of the nodes ${founders.join(", ")}`;
    const owner = this.#get("owner", (bytes) => new TextDecoder().decode(bytes));
    if (owner === undefined) this.#write(true, () => this.#set("owner", Buffer.from(given)));
    else if (owner !== given) throw new Error(`the data belongs to ${owner}, not to ${given}`);
    return {
      hardState: this.#get("hardState", decodeHardState) ?? emptyStorage.hardState,
      snapshot: this.#get("snapshot", decodeSnapshot),
      base: this.#get("base", decodeSnapshot) ?? emptyStorage.base,
      entries: this.#select("SELECT bytes FROM entries ORDER BY log_index").map(decodeEntry),
    };
  }

  /** Writes the part of a Ready that is for the disk. */
  save({ snapshot, hardState, entries, mustSync }: Ready): void {
    const [first] = entries;
    if (snapshot === undefined && hardState === undefined && first === undefined) return;
    this.#write(mustSync, () => {
      if (snapshot !== undefined) {
        this.#run("DELETE FROM entries");
        this.#adopt(snapshot, snapshot);
      }
      if (hardState !== undefined) this.#set("hardState", encodeHardState(hardState));
      if (first !== undefined) this.#run("DELETE FROM entries WHERE log_index >= ?", first.index);
      for (const entry of entries) {
        this.#run("INSERT INTO entries VALUES (?, ?)", entry.index, encodeEntry(entry));
      }
    });
  }

  /** Keeps the state of a snapshot, until a later snapshot has replaced it. */
  saveState({ index }: Snapshot, state: Uint8Array): void {
    this.#write(true, () => this.#run("INSERT OR IGNORE INTO states VALUES (?, ?)", index, state));
  }

  /** Returns what `saveState` was given. */
  stateOf({ index }: Snapshot): Uint8Array {
    const [state] = this.#select("SELECT bytes FROM states WHERE log_index = ?", index);
    assert(state !== undefined, `the state of snapshot ${index} is missing`);
    return state;
  }

  /**
   * Makes `snapshot` the one to restart from, and returns the index up to which the log is gone. The entries
   * since the previous snapshot stay, for followers that are only a little behind.
   */
  compact(snapshot: Snapshot): number {
    const previous = this.#get("snapshot", decodeSnapshot);
    this.#write(true, () => this.#adopt(snapshot, previous));
    return previous?.index ?? 0;
  }

  #adopt(snapshot: Snapshot, base: Snapshot | undefined): void {
    this.#set("snapshot", encodeSnapshot(snapshot));
    this.#run("DELETE FROM states WHERE log_index < ?", snapshot.index);
    if (base === undefined) return;
    this.#set("base", encodeSnapshot(base));
    this.#run("DELETE FROM entries WHERE log_index <= ?", base.index);
  }

  #write(mustSync: boolean, change: () => void): void {
    this.#database.exec(`PRAGMA synchronous = ${mustSync ? "FULL" : "NORMAL"}; BEGIN`);
    try {
      change();
      this.#database.exec("COMMIT");
    } finally {
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
    }
  }

  #get<Value>(name: string, decode: (bytes: Uint8Array) => Value): Value | undefined {
    return this.#select("SELECT bytes FROM fields WHERE name = ?", name).map(decode)[0];
  }

  #set(name: string, bytes: Uint8Array): void {
    this.#run("REPLACE INTO fields VALUES (?, ?)", name, bytes);
  }

  #run(sql: string, ...values: SQLInputValue[]): void {
    this.#database.prepare(sql).run(...values);
  }

  #select(sql: string, ...values: SQLInputValue[]): Uint8Array[] {
    const rows = this.#database.prepare(sql).all(...values);
    return rows.map(({ bytes }) => {
      assert(bytes instanceof Uint8Array, "the column holds blobs");
      return bytes;
    });
  }
}
