import type { DatabaseSync } from "node:sqlite";
import type { Scope } from "@quorate/runtime";
import { whileUnopened } from "./faults.ts";
import { checkPages } from "./scan.ts";
import { isTiny } from "./sizes.ts";
import { threads } from "./threads.ts";

/** Rejects with SQLite's error if `database` is damaged, and with another if it cannot be checked within `scope`. */
export async function check(database: DatabaseSync, scope: Scope): Promise<void> {
  if (isTiny(database)) return checkPages(database);
  const task = { kind: "check", path: String(database.location()) } as const;
  await scope.retry(() => scope.wait("a check", threads.copies.run(task)), whileUnopened);
}
