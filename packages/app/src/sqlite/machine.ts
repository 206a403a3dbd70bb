import { createHash } from "node:crypto";
import {
  assert,
  type Entry,
  joinChunks,
  type LogIndex,
  messageOf,
  punctuated,
  RaftError,
} from "@quorate/core";
import {
  Alerts,
  type DurableBatch,
  type DurableSnapshots,
  type DurableStateMachine,
  exactlyOnce,
  hasSessionHead,
  inBackground,
  machineFolders,
  type StateMachine,
  withRegistry,
} from "@quorate/runtime";
import {
  cannotApply,
  copyOf,
  decodeData,
  DefinedMachine,
  type Definition,
  encodeData,
  type Platform,
  type ReplicatedQuery,
  sqliteFormats,
  type StateFunction,
  type Step,
  stepNumberOf,
  type TypedFormat,
  TypedRegistry,
} from "@quorate/typed";
import { crc32c } from "@quorate/wire";
import type { Connection } from "./connection.ts";
import { checkContents } from "./contents.ts";
import { errcodeOf, faultIn, notADatabase } from "./faults.ts";
import { DatabaseFiles } from "./files.ts";
import { WriteChecksum } from "./write-checksum.ts";

/** A function that blocks the event loop for this many milliseconds causes a warning. */
const slowMs = 500;
/** How many characters are kept of why a step has failed. Each batch stores them again. */
const reasonLengthMax = 500;

/** packages/typed/FORMAT.md describes these tables. */
const ownTables = `
  CREATE TABLE IF NOT EXISTS quorate_state AS SELECT 1 AS format, 0 AS applied, 0 AS digest, NULL AS registry;
  CREATE TABLE IF NOT EXISTS quorate_sessions (key TEXT PRIMARY KEY, value BLOB NOT NULL);`;

/** How a command or a step has ended. */
interface Attempt {
  readonly bytes: Uint8Array;
  readonly isThrown: boolean;
  readonly thrown?: unknown;
}

/** The step with the SQL in `text`, at the place `at` in its list. An edit gives it another name. */
export function stepOf(text: string, at: number): Step {
  const sql = text.replaceAll("\r\n", "\n");
  const hash = createHash("sha256").update(sql).digest("hex").slice(0, 16);
  return { name: `step ${at + 1} of the schema (${hash})`, sql };
}

/** Opens the state machine of `definition` on the database in `dir`. */
export async function openSqliteMachine(
  dir: string,
  definition: Definition,
  platform: Platform,
): Promise<StateMachine<ReplicatedQuery, unknown>> {
  const files = await DatabaseFiles.open(dir);
  const inner = new SqliteMachine(files, definition, platform);
  try {
    inner.start();
  } catch (error) {
    await files.close();
    throw error;
  }
  const machine = exactlyOnce(inner);
  const applyTogether = machine.apply.bind(machine);
  // A step needs a transaction of its own, so every entry outside a session is a batch by itself.
  const applyApart = async (entries: readonly Entry[]): Promise<Uint8Array[]> => {
    await files.hold;
    const results: Uint8Array[] = [];
    for (let start = 0, end = 1; start < entries.length; end++) {
      if (isOfSession(entries[start]) && isOfSession(entries[end])) continue;
      for (const result of await applyTogether(entries.slice(start, end))) results.push(result);
      start = end;
    }
    return results;
  };
  machine.apply = (entries) =>
    files.hold === undefined && entries.every(isOfSession)
      ? applyTogether(entries)
      : applyApart(entries);
  machineFolders.set(machine, () => files.isDeleted());
  return withRegistry(machine, inner.registry);
}

function ofOtherState(what: "log" | "snapshot"): RaftError {
  const ifSeeded = "If you gave seedDataDir another kind of file, seed a new directory. ";
  return new RaftError(
    "state_machine_failed",
    `the ${what} of this group is not of a SQLite database. ${what === "snapshot" ? ifSeeded : ""}` +
      "If the group had another state machine, start this node with that one. " +
      "To move its data, write it into a SQLite file, and found a new group with that",
  );
}

/** Throws `error`, or a clearer one if the state that has arrived is no database. */
function refuseOther(error: unknown): never {
  throw errcodeOf(error) === notADatabase ? ofOtherState("snapshot") : error;
}

function isOfSession(entry: Entry | undefined): boolean {
  return entry !== undefined && hasSessionHead(entry.data);
}

/**
 * Runs the commands and queries of a definition on one replica, whose state is a SQLite database. A batch is one
 * transaction, with the applied index and the sessions, and each command has a savepoint in it.
 */
class SqliteMachine
  extends DefinedMachine
  implements DurableStateMachine<ReplicatedQuery, unknown>
{
  readonly keepsCommands = false;
  readonly #files: DatabaseFiles;
  readonly #alerts: Alerts;
  #appliedIndex: LogIndex = 0;
  /** The format of the group, which selects the rules for SQL and the digest. */
  #format = 1;
  /** The digest of format 1: a running checksum of what all commands have written and returned. */
  #checksum = 0;

  readonly snapshots: DurableSnapshots = {
    kind: "durable",
    appliedIndex: async () => {
      const index = this.#appliedIndex;
      await this.#files.sync();
      return index;
    },
    pin: () => this.#files.pin(),
    pinForBackup: () => this.#files.pinForBackup(),
    restore: async (chunks, index) => {
      await this.#files.replace(chunks, (incoming) => adopt(incoming, index)).catch(refuseOther);
      this.#load();
    },
    inbox: {
      store: (chunks, index) =>
        this.#files.inbox
          .store(chunks, index, (incoming) => adopt(incoming, index))
          .catch(refuseOther),
      has: (index) => this.#files.inbox.has(index),
      restore: async (index) => {
        await this.#files.replaceFromInbox(index);
        this.#load();
      },
      keepOnly: (index) => this.#files.inbox.keepOnly(index),
    },
  };

  readonly digest = inBackground(() => {
    if (this.#format === 1) return checksumBytes(this.#checksum);
    const steps = checksumBytes(crc32c(encodeData(this.#stepsDone())));
    return this.#files.digest().then((rows) => rows && joinChunks([rows, steps]));
  });

  constructor(files: DatabaseFiles, definition: Definition, platform: Platform) {
    super(definition, platform, sqliteFormats);
    this.#files = files;
    this.#alerts = new Alerts({ windowMs: 60_000 }, platform.clock);
    this.registry.database = () => {
      const doneStepCount = this.registry.steps.doneCount;
      return { diskBytes: files.diskBytes, stepCount: definition.steps.length, doneStepCount };
    };
  }

  /** Goes on from what the database has. Throws as `#load` does. */
  start(): void {
    this.#load();
    this.failureAtStart = this.registry.steps.failure?.index;
  }

  /** Reads what the database says about the log. Throws unless this version can go on from there. */
  #load(): void {
    const { connection } = this.#files;
    const { format, applied, digest, registry } = this.#withFaults(() => {
      connection.database.exec(ownTables);
      return connection.own("SELECT * FROM quorate_state").get() ?? {};
    });
    if (!(Number(format) <= this.formats.newest)) {
      throw new RaftError(
        "unsupported_version",
        "the database is of a later version of Quorate: upgrade this node",
      );
    }
    [this.#appliedIndex, this.#format, this.#checksum] = [
      Number(applied),
      Number(format),
      Number(digest),
    ];
    connection.useFormat(this.#format);
    this.registry.restore(registry instanceof Uint8Array ? decodeData(registry) : undefined);
    const edited = this.#stepsDone().find((name) => !this.registry.names.has(name));
    if (edited !== undefined) {
      const remedy =
        "A step that has run must stay as it was, so restore it, and add a new step for the change";
      throw new RaftError(
        "state_machine_failed",
        `${edited} has run, and this program has edited or lacks it. ${remedy}`,
      );
    }
    this.checkMigrations();
    this.#updateHint();
  }

  apply(entries: readonly Entry[], batch: DurableBatch): readonly Uint8Array[] {
    const { connection } = this.#files;
    const [only, second] = entries;
    const isStep =
      only && !second && stepNumberOf(this.registry.nameOf(only.data) ?? "") !== undefined;
    assert(batch.index > this.#appliedIndex, "I5: a database applies each entry once");
    return this.#withFaults(() => {
      // With foreign keys on, the usual way to rebuild a table would delete the rows that refer to it.
      if (isStep) connection.database.exec("PRAGMA foreign_keys = OFF");
      try {
        return this.#applyBatch(entries, batch);
      } finally {
        if (connection.database.isTransaction) connection.own("ROLLBACK").run();
        if (isStep) {
          connection.database.exec("PRAGMA foreign_keys = ON");
          connection.reset();
        }
      }
    });
  }

  sessionRecords(): Uint8Array[] {
    const rows = this.#withFaults(() =>
      this.#files.connection.own("SELECT value FROM quorate_sessions").all(),
    );
    return rows.flatMap(({ value }) => (value instanceof Uint8Array ? [value] : []));
  }

  memoryBytes(): number {
    return this.#files.memoryBytes;
  }

  cacheBytes(): number {
    return this.#files.memoryBytes;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#files.close();
  }

  protected usedFormat(): number {
    return this.#format;
  }

  protected newFields(): ReadonlyMap<string, unknown> {
    return new Map();
  }

  protected answerOf(run: StateFunction, args: readonly unknown[], name: string): unknown {
    return this.#timed(name, () =>
      this.#files.connection.as("query", (db) => copyOf(run(db, args))),
    );
  }

  protected rehearsalOf(
    run: StateFunction,
    args: readonly unknown[],
    format: TypedFormat,
  ): unknown {
    const { connection } = this.#files;
    const writes = new WriteChecksum();
    return this.#withFaults(() => {
      connection.own("BEGIN IMMEDIATE").run();
      try {
        const { bytes, isThrown } = this.#command(run, args, format, writes);
        return [bytes, isThrown || writes.end(0)];
      } finally {
        if (connection.database.isTransaction) connection.own("ROLLBACK").run();
      }
    });
  }

  protected listen(): void {
    throw new RaftError("invalid_argument", "a database has no onApplied: use a live query");
  }

  #applyBatch(entries: readonly Entry[], batch: DurableBatch): readonly Uint8Array[] {
    const { connection } = this.#files;
    connection.own("BEGIN IMMEDIATE").run();
    const results = entries.map((entry) => this.#applyOne(entry, entries.length === 1));
    assert(connection.database.isTransaction, "no command ends the transaction of its batch");
    for (const { key, value } of batch.sessionChanges(results)) {
      if (value === undefined) {
        connection.own("DELETE FROM quorate_sessions WHERE key = ?").run(key);
      } else connection.own(savingSession).run(key, value);
    }
    connection
      .own("UPDATE quorate_state SET format = ?, applied = ?, digest = ?, registry = ?")
      .run(
        ...[this.#format, batch.index, this.#checksum].map(BigInt),
        encodeData(this.registry.save()),
      );
    connection.own("COMMIT").run();
    this.#appliedIndex = batch.index;
    this.#files.onCommit();
    return results;
  }

  #applyOne({ index, data }: Entry, isAlone: boolean): Uint8Array {
    const format = this.formats.of("command", data);
    const { name, args, fields } = format.decodeCommand(data);
    // Only state in memory has initial fields. Its commands would do something else here.
    if (fields !== undefined) throw ofOtherState("log");
    if (name === undefined) {
      if (format.number > this.#format) this.#switchTo(format.number);
      this.registry.add(args[0], args[1], index);
      return format.encodeReturned(undefined);
    }
    if (stepNumberOf(name) !== undefined) {
      return this.#applyStep(name, args, index, format, isAlone);
    }
    const run = this.use(name, index);
    const writes = this.#format === 1 ? new WriteChecksum() : undefined;
    const { bytes, isThrown } = this.#timed(name, () => this.#command(run, args, format, writes));
    // The text of an error may differ between versions, and a command that has thrown has changed nothing.
    if (writes !== undefined && !isThrown) {
      this.#checksum = crc32c(bytes, writes.end(this.#checksum));
    }
    return bytes;
  }

  #switchTo(format: number): void {
    [this.#format, this.#checksum] = [format, 0];
    this.#files.connection.useFormat(format);
    // Members of 0.11.0 have recorded no failure, and the step may pass the new rules.
    this.registry.steps.failure = undefined;
    this.#updateHint();
  }

  /** The SQL comes from the log, since a step that has failed may have been edited since. */
  #applyStep(
    name: string,
    [sql, after]: readonly unknown[],
    index: LogIndex,
    format: TypedFormat,
    isAlone: boolean,
  ): Uint8Array {
    const { registry } = this;
    const { failure } = registry.steps;
    const done = format.encodeReturned(undefined);
    if (registry.migrations.has(name)) return done;
    // Each member proposes the step, and only an entry that knows of the last failure is a new attempt.
    if (this.#format > 1 && failure?.name === name && failure.index !== after) {
      return format.encodeThrown(new Error(failure.reason), this.definition.errors);
    }
    const { bytes, isThrown, thrown } = this.#attempt(format, () => {
      const isNext = stepNumberOf(name) === this.#stepsDone().length + 1;
      if (!isNext) throw new Error("it does not follow the steps that have run");
      this.#timed(name, () => this.#files.connection.runStep(String(sql)));
      return done;
    });
    if (isThrown) {
      // An FTS5 table that the step has made knows of no savepoint, and would make the commit fail.
      if (isAlone) this.#files.connection.database.exec("ROLLBACK; BEGIN IMMEDIATE");
      registry.steps.failure = { name, index, reason: messageOf(thrown).slice(0, reasonLengthMax) };
      const reason = `${name} has failed, and has changed nothing: ${punctuated(messageOf(thrown))} Edit the step, or correct the data and restart a member`;
      if (registry.names.has(name) && this.#alerts.note(name)) {
        registry.warn?.(new RaftError("invalid_argument", reason));
      }
    } else {
      if (!registry.names.has(name)) throw cannotApply(name, index);
      registry.onStepDone(name, index);
      if (this.#format === 1) this.#checksum = crc32c(encodeData(name), this.#checksum);
    }
    this.#updateHint();
    return bytes;
  }

  #command(
    run: StateFunction,
    args: readonly unknown[],
    format: TypedFormat,
    writes: WriteChecksum | undefined,
  ): Attempt {
    const { connection } = this.#files;
    return this.#attempt(format, () =>
      connection.as("command", (db) => format.encodeReturned(run(db, args)), writes),
    );
  }

  /** Runs `work` in a savepoint, which is rolled back if it throws. Throws only a fault of this replica. */
  #attempt(format: TypedFormat, work: () => Uint8Array): Attempt {
    const { connection } = this.#files;
    let attempt: Attempt;
    connection.own("SAVEPOINT command").run();
    try {
      attempt = { bytes: work(), isThrown: false };
    } catch (thrown) {
      if (connection.isFault(thrown)) throw thrown;
      attempt = {
        bytes: format.encodeThrown(thrown, this.definition.errors),
        isThrown: true,
        thrown,
      };
      connection.own("ROLLBACK TO command").run();
    }
    connection.own("RELEASE command").run();
    return attempt;
  }

  /** Runs Quorate's own statements. Whatever SQLite throws at those is a fault of this replica. */
  #withFaults<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (errcodeOf(error) === undefined) throw error;
      throw faultIn(String(this.#files.connection.database.location()), error);
    }
  }

  #timed<T>(name: string, work: () => T): T {
    const startMs = this.platform.clock.now();
    const result = work();
    const ms = Math.round(this.platform.clock.now() - startMs);
    if (ms >= slowMs && this.#alerts.note(name)) {
      const reason = `${name} has blocked the event loop for ${ms} ms, which can cause an election: add an index, or do less in one call`;
      this.registry.warn?.(new RaftError("busy", reason));
    }
    return result;
  }

  #stepsDone(): string[] {
    return [...this.registry.migrations].filter((name) => stepNumberOf(name) !== undefined);
  }

  #updateHint(): void {
    const step = this.registry.pendingStep;
    this.#files.connection.hint = step === undefined ? "" : ` (${step.text})`;
  }
}

function checksumBytes(checksum: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(4));
  view.setUint32(0, checksum);
  return new Uint8Array(view.buffer);
}

const savingSession =
  "INSERT INTO quorate_sessions VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value";

/** Makes `incoming` the state after the entry at `index`. It may be any SQLite file, with which a group is founded. */
function adopt(incoming: Connection, index: LogIndex): void {
  incoming.database.exec(ownTables);
  const { applied, registry } = incoming.own("SELECT * FROM quorate_state").get() ?? {};
  if (applied === 0n || Number(applied) > index) {
    checkContents(incoming.database);
    // A file from a backup describes another log. Of that, only the steps and migrations that have run still hold.
    const kept = new TypedRegistry([]);
    if (registry instanceof Uint8Array) kept.restore(decodeData(registry));
    incoming.own("UPDATE quorate_state SET registry = ?").run(encodeData(kept.saveMigrations()));
    incoming.database.exec("DELETE FROM quorate_sessions");
  }
  incoming.own("UPDATE quorate_state SET applied = ?").run(BigInt(index));
}
