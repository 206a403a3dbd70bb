// Runs a database in the folder that its argument names, and removes that folder again. SQLite spills a savepoint
// of more than 64 KiB into a temporary file, for which a read-only root has none of the usual places.
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { startReplica } from "quorate";
import { replicatedSqlite } from "quorate/sqlite";

const [dataDir] = process.argv.slice(2);
const bank = replicatedSqlite({
  schema: ["CREATE TABLE accounts (id INTEGER PRIMARY KEY, name TEXT, cents INTEGER) STRICT"],
  commands: {
    open(db, count) {
      for (let opened = 0; opened < count; opened++) {
        db.run`INSERT INTO accounts (name, cents) VALUES (${"n".repeat(200)}, 100)`;
      }
    },
    payInterest: (db) => db.run`UPDATE accounts SET cents = cents + 1`.changes,
  },
  queries: { total: (db) => db.get`SELECT sum(cents) AS total FROM accounts`.total },
});

const options = { id: 1, cluster: { 1: "127.0.0.1:7901" }, dataDir, stateMachine: bank };
for (const total of [202_000, 204_000]) {
  const replica = await startReplica(options);
  const accounts = bank.on(replica, { timeoutMs: 120_000 });
  if ((await accounts.total()) === null) await accounts.open(2000);
  assert.equal(await accounts.payInterest(), 2000);
  assert.equal(await accounts.total(), total);
  await replica.close();
}
rmSync(dataDir, { recursive: true });
console.log("a command has changed 2000 rows, before and after a restart");
