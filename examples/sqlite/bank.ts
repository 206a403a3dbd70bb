// The application's SQL. Put your own in its place.
import type { Statement } from "./commands.ts";

/** The constraint on the balance refuses an overdraft, and a sum that JavaScript would round. */
export const schema: readonly Statement[] = [
  [
    `CREATE TABLE IF NOT EXISTS accounts (
      name TEXT PRIMARY KEY,
      balance INTEGER NOT NULL CHECK (balance BETWEEN 0 AND 1e15)
    ) STRICT`,
  ],
  ["CREATE TABLE IF NOT EXISTS bookings (account TEXT, amount INTEGER, at TEXT) STRICT"],
  ["CREATE INDEX IF NOT EXISTS bookings_by_account ON bookings (account)"],
];

/** Adds `amount` to an account. The caller reads the clock, so that all replicas store the same time. */
export function book(name: string, amount: number): Statement[] {
  return [
    ["INSERT OR IGNORE INTO accounts VALUES (?, 0)", name],
    ["INSERT INTO bookings VALUES (?, ?, ?)", name, amount, new Date().toISOString()],
    ["UPDATE accounts SET balance = balance + ? WHERE name = ? RETURNING *", amount, name],
  ];
}

/** Moves money. If `from` has too little, `to` gets nothing. */
export function transfer(from: string, to: string, amount: number): Statement[] {
  return [...book(to, amount), ...book(from, -amount)];
}

/** The latest bookings of an account, newest first. Writes wait for a query, so it has a limit. */
export function bookings(name: string): Statement {
  return ["SELECT amount, at FROM bookings WHERE account = ? ORDER BY rowid DESC LIMIT 1000", name];
}
