// The errors of SQLite that are one replica's own, and so no result of a statement.
import { isError, messageOf, RaftError } from "@quorate/core";
import { withSubcode } from "@quorate/runtime";

/** SQLite's result codes for a file that is damaged, and for one that is no database. */
const damageCodes: readonly number[] = [11, 26];

/** SQLite's extended result code, if `error` has one. */
export function errcodeOf(error: unknown): number | undefined {
  return isError(error) && "errcode" in error ? Number(error.errcode) : undefined;
}

/** The error that stops a replica whose database at `path` is damaged. */
export function damageIn(path: string, cause: unknown): RaftError {
  const reason = `the database ${path} is damaged: ${messageOf(cause)}`;
  return withSubcode("state_damaged", new RaftError("corrupt", reason, { cause }));
}

/** The error for a failure of SQLite in the database at `path`: `corrupt`, or else `storage_failed`. */
export function faultIn(path: string, cause: unknown): RaftError {
  if (damageCodes.includes((errcodeOf(cause) ?? 0) & 0xff)) return damageIn(path, cause);
  const reason = `SQLite has failed in ${path}: ${messageOf(cause)}`;
  return new RaftError("storage_failed", reason, { cause });
}
