// The databases that releases have stored: see ../released/README.md.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { freePorts } from "@quorate/node";
import { restoreSnapshot, startReplica } from "quorate";
import { replicatedSqlite } from "quorate/sqlite";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { copyOfReleased, releasesWith } from "../releases.ts";
import { runHere } from "../run-here.ts";

const budget = { timeoutMs: 600_000 };

const library = replicatedSqlite({
  // The name of a step has a hash of its text, with all spaces.
  schema: [
    "CREATE TABLE notes (id INTEGER PRIMARY KEY, title TEXT NOT NULL UNIQUE, data BLOB) STRICT",
    `CREATE VIRTUAL TABLE search USING fts5(title);
     CREATE TRIGGER indexing AFTER INSERT ON notes BEGIN INSERT INTO search (rowid, title) VALUES (new.id, new.title); END`,
    "ALTER TABLE notes ADD COLUMN visits INTEGER NOT NULL DEFAULT 0",
  ],
  commands: {
    add: (db, title: string, data: Uint8Array) =>
      db.get`INSERT INTO notes (title, data) VALUES (${title}, ${data}) RETURNING id`?.["id"],
    visit: (db, id: number) =>
      db.run`UPDATE notes SET visits = visits + 1 WHERE id = ${id}`.changes,
    throws(db) {
      db.run`DELETE FROM notes`;
      throw new Error("no");
    },
    draw: (db) => db.run`UPDATE notes SET visits = random()`.changes,
  },
  queries: {
    notes: (db) => db.all`SELECT * FROM notes ORDER BY id`,
    search: (db, word: string) =>
      db.all`SELECT rowid AS id FROM search WHERE search MATCH ${word} ORDER BY rowid`,
  },
});

// An idempotency key is forgotten after a day.
beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"], now: Date.UTC(2026, 0) }));
afterEach(() => void vi.useRealTimers());

/** The first `count` notes, of which the first `visitedCount` have had a visit. */
function notes(count: number, visitedCount: number) {
  return Array.from({ length: count }, (_, at) => at + 1).map((id) => ({
    id,
    title: `note ${id} ${id % 2 === 0 ? "even" : "odd"}`,
    data: Uint8Array.of(id, 0, 255),
    visits: id <= visitedCount ? 1 : 0,
  }));
}

async function placesIn(directory: string, count: number) {
  const ports = await freePorts(count);
  const cluster = new Map(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  return [...cluster.keys()].map((id) => ({ id, cluster, dataDir: join(directory, `${id}`) }));
}

async function start(place: Awaited<ReturnType<typeof placesIn>>[number], clusterId = "default") {
  const options = { tickMs: 20, segmentBytes: 8192, reserveBytes: 0, onError: () => {} };
  const replica = await startReplica({ ...place, ...options, clusterId, stateMachine: library });
  onTestFinished(() => replica.close());
  return replica;
}

/** Expects that `replica` has the `expected` notes, also in its index for searches. */
async function expectNotes(
  replica: Awaited<ReturnType<typeof start>>,
  expected: ReturnType<typeof notes>,
): Promise<void> {
  const calls = library.on(replica, budget);
  expect(await calls.notes()).toEqual(expected);
  const even = expected.filter(({ id }) => id % 2 === 0).map(({ id }) => ({ id }));
  expect(await calls.search("even")).toEqual(even);
}

test.for(releasesWith("sqlite"))(
  "the databases of %s open whole, also that of a killed member",
  async (release) => {
    const directory = await copyOfReleased(release, "sqlite");
    expect((await stat(join(directory, "3/state-machine/0.sqlite-wal"))).size).toBeGreaterThan(0);
    const replicas = await Promise.all((await placesIn(directory, 3)).map((place) => start(place)));
    for (const replica of replicas) {
      // What was done once is not done again.
      await library.on(replica, { ...budget, idempotencyKey: "before" }).visit(1);
      await library.on(replica, { ...budget, idempotencyKey: "after" }).visit(2);
      await expectNotes(replica, notes(21, 2));
    }
    for (const replica of replicas) {
      const calls = library.on(replica, { ...budget, idempotencyKey: "new" });
      expect(await calls.add("note 22 even", Uint8Array.of(22, 0, 255))).toBe(22);
      await expectNotes(replica, notes(22, 2));
    }
  },
);

test.for(releasesWith("sqlite"))("the backup of a database of %s restores", async (release) => {
  const directory = await copyOfReleased(release, "sqlite");
  const snapshot = join(directory, "backup.qsnap");
  for (const place of await placesIn(join(directory, "restored"), 1)) {
    const { clusterId } = await restoreSnapshot({ ...place, snapshot });
    const replica = await start(place, clusterId);
    await library.on(replica, { ...budget, idempotencyKey: "before" }).visit(1);
    await library.on(replica, { ...budget, idempotencyKey: "after" }).visit(2);
    await expectNotes(replica, notes(10, 2));
  }

  const out = join(directory, "extracted.db");
  await runHere(["snapshot", "extract", snapshot, out]);
  using database = new DatabaseSync(out);
  expect(database.prepare("SELECT * FROM notes ORDER BY id").all()).toEqual(notes(10, 1));
});
