// A member of a replicated database, which compacts its log often. Its argument has its options as JSON.
// It answers "read" with what its own database holds. After "write", it adds rows and reports each that is acknowledged.
import { randomBytes, randomUUID } from "node:crypto";
import { startReplica } from "quorate";
import { replicatedSqlite } from "quorate/sqlite";

const stateMachine = replicatedSqlite({
  schema: ["CREATE TABLE writes (key TEXT, filler BLOB); CREATE INDEX by_key ON writes (key)"],
  commands: { add: (db, key, filler) => db.run`INSERT INTO writes VALUES (${key}, ${filler})` },
  queries: {
    // The first reads every page of the table, and the second those of the index.
    keys: (db) => db.all`SELECT key, length(hex(filler)) FROM writes`.map(({ key }) => key),
    count: (db) => db.get`SELECT count(key) AS count FROM writes INDEXED BY by_key`.count,
  },
});
const replica = await startReplica({
  ...JSON.parse(process.argv[2]),
  stateMachine,
  snapshotEveryCount: 40,
  snapshotTailCount: 5,
  segmentBytes: 128 * 1024,
  leadsAlone: true,
  // On a busy machine, three members that start together need this long to elect a leader.
  raft: { electionTimeoutTicks: 30 },
});
replica.subscribe((event) => {
  if (event.kind === "failed") throw event.error;
});
const calls = stateMachine.on(replica, { timeoutMs: 180_000 });

async function keepWriting() {
  for (;;) {
    const key = randomUUID();
    // Most rows are short, and a few span many pages.
    await calls.add(key, randomBytes(Math.floor(Math.random() ** 6 * 30_000)));
    process.send({ acknowledged: key, firstIndex: replica.status().firstIndex });
  }
}

async function read() {
  process.send({ keys: await calls.keys(), count: await calls.count() });
}

process.on("message", (order) => {
  if (order === "read") void read();
  else for (let writer = 0; writer < 3; writer++) void keepWriting();
});
console.log("started");
