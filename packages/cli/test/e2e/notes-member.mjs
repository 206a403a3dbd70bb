// A member of a replicated database of either version, which makes the calls that its parent sends.
//
// Its argument is JSON: its options, the `formatMax` of its state, and the `library` of a release.
const { library, formatMax, ...options } = JSON.parse(process.argv[2]);
const { startReplica } = await import(library ?? "quorate");
const { replicatedSqlite } = await import(library ?? "quorate/sqlite");

// No statement with `RETURNING` may fail, since the members of 0.11.0 would then differ among themselves.
const insert = (db, key, data) =>
  db.get`INSERT INTO notes (key, data) VALUES (${key}, ${data}) RETURNING id`.id;

/** The bytes of a note are those of its key, so its parent knows them. */
const bytesOf = (key) => new TextEncoder().encode(key);

// Each command that returns has added the note `key`, and each that throws has changed nothing.
const notes = replicatedSqlite({
  ...(formatMax !== undefined && { formatMax }),
  schema: [
    "CREATE TABLE notes (id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE, data BLOB, extra ANY) STRICT",
    `CREATE VIRTUAL TABLE search USING fts5(key);
     CREATE TRIGGER indexing AFTER INSERT ON notes BEGIN
       INSERT INTO search (rowid, key) VALUES (new.id, new.key);
     END`,
  ],
  commands: {
    add: (db, key) => insert(db, key, bytesOf(key)),
    rebind(db, key) {
      const buffer = bytesOf(key);
      const id = insert(db, key, buffer);
      buffer.reverse();
      db.run`UPDATE notes SET extra = ${buffer} WHERE id = ${id}`;
      buffer.fill(0);
      return id;
    },
    find(db, key) {
      const id = insert(db, key, bytesOf(key));
      const { count } = db.get`SELECT count(*) AS count FROM search WHERE search MATCH 'add'`;
      db.run`UPDATE notes SET extra = ${count} WHERE id = ${id}`;
      return id;
    },
    regret(db, key) {
      insert(db, key, bytesOf(key));
      throw new Error("the command regrets");
    },
    duplicate(db, key) {
      insert(db, key, bytesOf(key));
      db.run`INSERT INTO notes (key) VALUES (${key})`;
    },
    random(db, key) {
      const id = insert(db, key, bytesOf(key));
      db.run`UPDATE notes SET extra = random() % 1000 WHERE id = ${id}`;
      return id;
    },
    now(db, key) {
      const id = insert(db, key, bytesOf(key));
      db.run`UPDATE notes SET extra = date('now') WHERE id = ${id}`;
      return id;
    },
    peek(db, key) {
      db.all`SELECT notes.id FROM notes JOIN quorate_sessions USING (key)`;
      return insert(db, key, bytesOf(key));
    },
  },
  queries: {
    rows: (db) =>
      db.all`SELECT id, key, CAST(data AS TEXT) AS data, quote(extra) AS extra FROM notes ORDER BY id`,
    found: (db) =>
      db.all`SELECT key FROM search WHERE search MATCH 'note' ORDER BY rowid`.map(({ key }) => key),
  },
});

const replica = await startReplica({ ...options, stateMachine: notes });
replica.subscribe((event) => {
  if (event.kind === "failed") throw event.error;
});
const budget = { timeoutMs: 120_000 };

const calls = {
  async write(command, key) {
    try {
      return { id: await notes.on(replica, { ...budget, idempotencyKey: key })[command](key) };
    } catch (error) {
      if (error.name === "RaftError") throw error;
      return { thrown: error.message };
    }
  },
  rows: () => notes.on(replica, budget).rows(),
  found: () => notes.on(replica, budget).found(),
  status: () => replica.status(),
  transfer: (to) => replica.transferLeadership(to),
  snapshot: () => replica.snapshot(),
};

async function answer({ number, name, args }) {
  try {
    process.send({ number, result: await calls[name](...args) });
  } catch (error) {
    process.send({ number, error: error.message });
  }
}

process.on("message", (call) => void answer(call));
process.once("SIGTERM", () => void replica.close().then(() => process.disconnect()));
console.log("started");
