// The errors of SQLite that are one replica's own, and so no result of a statement.
import { isError, messageOf, RaftError } from "@quorate/core";
import { openFileCountMax, systemCode } from "@quorate/node";
import { type RetryPolicy, withSubcode } from "@quorate/runtime";

/** SQLite's result code for a file that is no database. */
export const notADatabase = 26;
/** Its codes for a file that is damaged, or is no database. */
const damageCodes: readonly number[] = [11, notADatabase];
/** Its code for a failed read, write or sync. */
const ioError = 10;
/** Its code for a file that cannot be opened. */
const cannotOpen = 14;

/** Repeats, for about half a minute, what has not begun for lack of a descriptor or a thread. */
export const whileUnopened: RetryPolicy = {
  firstMs: 50,
  longestMs: 1000,
  shouldRetry: (error, failureCount) => failureCount < 35 && isUnopened(error),
};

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
  if (isDamage(cause)) return damageIn(path, cause);
  // SQLite does not tell why it cannot open a file.
  const remedy =
    kindOf(cause) === cannotOpen
      ? `. This process may have ${openFileCountMax()} files open, and each database takes three: ` +
        "if they are used up, raise the limit on open files (ulimit -n, LimitNOFILE)"
      : "";
  const reason = `SQLite has failed in ${path}: ${messageOf(cause)}${remedy}`;
  return new RaftError("storage_failed", reason, { cause });
}

/** Whether SQLite has thrown `error` at a file that is damaged, or is no database. */
export function isDamage(error: unknown): boolean {
  return damageCodes.includes(kindOf(error));
}

/** Whether work on a database that has failed with `error` can be repeated, as after a full disk or a lost thread. */
export function isHarmless(error: unknown): boolean {
  return kindOf(error) !== ioError && !isDamage(error);
}

/** Whether `error`, or its cause, says that a file could not be opened or a thread could not start. */
export function isUnopened(error: unknown): boolean {
  if (kindOf(error) === cannotOpen) return true;
  if (/^(E[MN]FILE|ERR_WORKER_INIT)/.test(systemCode(error))) return true;
  return isError(error) && isUnopened(error.cause);
}

function kindOf(error: unknown): number {
  return (errcodeOf(error) ?? 0) & 0xff;
}
