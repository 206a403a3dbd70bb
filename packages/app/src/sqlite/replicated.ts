import { messageOf } from "@quorate/core";
import { typedPlatform } from "@quorate/node";
import { refuse, type StateMachineMaker } from "@quorate/runtime";
import {
  type Callable,
  callsOf,
  definitionOf,
  type ReplicatedOptions,
  type ReplicatedQuery,
  sqliteFormats,
  type StateFunctions,
} from "@quorate/typed";
import { type WithHandler, withHandler } from "../typed/replicated.ts";
import { SqliteError, type SqlReader, type SqlWriter } from "./api.ts";
import { errcodeOf } from "./faults.ts";
import { openSqliteMachine, stepOf } from "./machine.ts";
import { checkedWordsOf } from "./text.ts";

/** SQLite's result code for a constraint that has failed. */
const failedConstraint = 19;

/** The options of `replicatedSqlite`. Those that it shares with `replicated` mean the same. */
export interface ReplicatedSqliteOptions<Commands, Queries> extends Pick<
  ReplicatedOptions<SqlWriter, Commands, Queries>,
  "errors" | "schemas" | "migrations" | "formatMax" | "rehearse"
> {
  /**
   * The steps that make the tables, each with one or more SQL statements. A step runs once, before the first call
   * after every member has it. It runs in a transaction of its own, with foreign keys checked only at its end.
   *
   * Only add to this list. A replica does not start if a step that has run is edited or missing. A step that
   * fails changes nothing, and gives the finding `step_failed`. It is tried again when you edit it, or restart a member.
   * A command that is deployed with a step is refused until that step has run.
   */
  readonly schema: readonly string[];
  /**
   * Functions that change the database, and may return a result. Every replica runs them, so they may depend only
   * on the database and their arguments, and cannot be `async`. A command that throws changes nothing.
   */
  readonly commands: Commands & StateFunctions<SqlWriter>;
  /**
   * Functions that read the database.
   *
   * @default none
   */
  readonly queries?: (Queries & StateFunctions<SqlReader>) | undefined;
}

/** The definition of a replicated database. It holds no data itself, so any number of replicas can be started with it. */
export interface ReplicatedSqlite<Commands, Queries>
  extends
    StateMachineMaker<ReplicatedQuery, unknown>,
    Callable<Commands, Queries>,
    WithHandler<Commands, Queries> {}

/**
 * Creates typed state that lives in a SQLite database, of which each replica has its own file. Give the result
 * to `startReplica`, a host or `testGroup` as the `stateMachine`. Throws `invalid_options` if an option is wrong.
 *
 * @example
 * ```ts
 * import { startReplica } from "quorate";
 * import { replicatedSqlite } from "quorate/sqlite";
 *
 * const notes = replicatedSqlite({
 *   schema: ["CREATE TABLE notes (text TEXT NOT NULL) STRICT"],
 *   commands: { add: (db, text: string) => db.run`INSERT INTO notes VALUES (${text})` },
 *   queries: { all: (db) => db.all<{ text: string }>`SELECT text FROM notes ORDER BY rowid` },
 * });
 * const cluster = { 1: "127.0.0.1:7001" };
 * const replica = await startReplica({ id: 1, cluster, dataDir: "data/1", stateMachine: notes });
 * await notes.on(replica).add("hello");
 * ```
 */
export function replicatedSqlite<Commands, Queries = unknown>(
  options: ReplicatedSqliteOptions<Commands, Queries>,
): ReplicatedSqlite<Commands, Queries> {
  const schema: unknown = options?.schema;
  if (!Array.isArray(schema) || !schema.every((step) => typeof step === "string")) {
    refuse("schema must be a list of SQL texts, such as a CREATE TABLE");
  }
  for (const [at, sql] of options.schema.entries()) {
    try {
      checkedWordsOf(sql);
    } catch (error) {
      refuse(`in step ${at + 1} of the schema, ${messageOf(error)}`);
    }
  }
  const platform = typedPlatform();
  const given = { ...options, errors: { SqliteError, ...options.errors }, initial: () => ({}) };
  const common = definitionOf(
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the functions get the database as their state
    given as ReplicatedOptions<object, unknown, unknown>,
    platform.isDevelopment,
  );
  // Only a failed constraint is about the call. Other errors of SQLite are bugs, and may quote the data.
  const isForClients = (error: Error): boolean =>
    Object.getPrototypeOf(error) === SqliteError.prototype
      ? ((errcodeOf(error) ?? 0) & 0xff) === failedConstraint
      : common.isForClients(error);
  const definition = { ...common, isForClients, steps: options.schema.map(stepOf) };
  return withHandler({
    ...callsOf<Commands, Queries>(definition, platform, sqliteFormats),
    openIn: (dir: string) => openSqliteMachine(dir, definition, platform),
    newStateMachine() {
      refuse("a database needs a folder: give the definition to startReplica, a host or testGroup");
    },
  });
}
