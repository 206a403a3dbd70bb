// Runs each migration once at a deploy. docs/guides/recipes.md says what this guarantees.
//
// - If a migration cannot be made safe to repeat, let it insert its name into a table with a unique
//   key, in the same SQL transaction as its changes, and skip the changes if the name is already
//   there. That needs a database that can roll back schema changes, such as PostgreSQL.
// - An instance that loses the lock keeps running its SQL statement. A frozen instance can even
//   continue an old migration after the others have finished the later ones. So call
//   `signal.throwIfAborted()` between the steps of a long migration. Do not just return, because a
//   migration that returns is recorded as done.
// - Instances of the old version keep serving during the migration, so the new schema must work for
//   them too.
// - Give your platform's startup check enough time for the longest migration, or the platform kills
//   the migrating instance.
import type { Store } from "quorate";

export interface Migration {
  name: string;
  run(signal: AbortSignal): Promise<void>;
}

export async function migrate(store: Store, migrations: Migration[]): Promise<void> {
  for (const migration of migrations) {
    const key = `migrations/${migration.name}`;
    if (await store.get(key)) continue;

    await store.withLock(
      "migrations",
      async ({ signal }) => {
        if (await store.get(key)) return; // another instance ran it while this one waited
        signal.throwIfAborted();
        await migration.run(signal);
        await store.put(key, { finishedAt: new Date().toISOString() });
      },
      { timeoutMs: Infinity }, // wait as long as the migration takes
    );
  }
}
