// Rewrites a row of a SQL table under a lock, and uses the fencing token to refuse the late write
// of a holder that has lost the lock. fencing-token.sql has the table.
//
// - If `rewriteReport` rejects, the body may have been written anyway. The database's answer can
//   get lost, and `withLock` also rejects if the lock was lost just after the write. Before you try
//   again, make sure that applying the change twice does no harm.
// - Code that updates the row without the condition on `fence` bypasses the protection. Use one
//   lock name for a row everywhere, and do not give that lock the option `holders`.
// - If your new value does not depend on the old one, a single statement is enough: `UPDATE reports
//   SET body = $3, fence = $1 WHERE id = $2 AND fence <= $1`.
// - These statements are tested only in SQLite. MySQL has no `UPDATE … RETURNING`: there, run the
//   first `UPDATE` and a `SELECT` of the body and the fence in one transaction, and check the
//   number of matched rows of the second `UPDATE`.
import type { Store } from "quorate";

/** Your database client, such as a pool of the package pg. */
export interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: { body: string }[] }>;
}

export async function rewriteReport(
  store: Store,
  db: Database,
  id: string,
  rewrite: (body: string, signal: AbortSignal) => Promise<string>,
): Promise<void> {
  await store.withLock(`reports/${id}`, async ({ fence, signal }) => {
    // Read the row and store the token in one statement. That shuts out all earlier holders.
    const read = await db.query(
      "UPDATE reports SET fence = $1 WHERE id = $2 AND fence <= $1 RETURNING body",
      [fence, id],
    );
    const [row] = read.rows;
    if (row === undefined) throw new Error(`report ${id} is missing, or a later holder has it`);

    const body = await rewrite(row.body, signal);

    // Write only if no later holder has stored its token since.
    const written = await db.query(
      "UPDATE reports SET body = $3 WHERE id = $2 AND fence = $1 RETURNING body",
      [fence, id, body],
    );
    if (written.rows.length === 0) throw new Error(`a later holder has report ${id}`);
  });
}
