import { replicatedSqlite } from "quorate/sqlite";
import { z } from "zod";

const account = z.string().min(1).max(100);
const amount = z.int().positive();

/** The accounts of one tenant. Each tenant has a database of its own. */
export const ledger = replicatedSqlite({
  // To change the tables, add a step at the end of this list.
  schema: [
    "CREATE TABLE accounts (name TEXT PRIMARY KEY, cents INTEGER NOT NULL CHECK (cents BETWEEN 0 AND 1e15)) STRICT",
    "CREATE TABLE transfers (id INTEGER PRIMARY KEY, payer TEXT REFERENCES accounts, payee TEXT, cents INTEGER) STRICT",
  ],
  commands: {
    deposit(db, to: string, cents: number) {
      db.run`INSERT INTO accounts (name, cents) VALUES (${to}, ${cents})
             ON CONFLICT DO UPDATE SET cents = cents + excluded.cents`;
    },
    /** Throws, and changes nothing, if `from` has too little or does not exist. */
    transfer(db, from: string, to: string, cents: number) {
      db.run`INSERT INTO transfers (payer, payee, cents) VALUES (${from}, ${to}, ${cents})`;
      db.run`UPDATE accounts SET cents = cents - ${cents} WHERE name = ${from}`;
      db.run`INSERT INTO accounts (name, cents) VALUES (${to}, ${cents})
             ON CONFLICT DO UPDATE SET cents = cents + excluded.cents`;
    },
  },
  queries: {
    accounts: (db) => db.all<{ name: string; cents: number }>`SELECT * FROM accounts ORDER BY name`,
    latestTransfers: (db) => db.all`SELECT * FROM transfers ORDER BY id DESC LIMIT 100`,
  },
  schemas: {
    deposit: [account, amount],
    transfer: [account, account, amount],
    accounts: [],
    latestTransfers: [],
  },
});
