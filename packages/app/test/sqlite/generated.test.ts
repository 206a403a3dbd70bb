// @module-tag long
// Drawn SQL runs on replicas that differ in all that may differ, and on a plain SQLite. All must end the same.
// `SEEDS=500 FIRST=1000 npx vitest run sqlite/generated` looks further.
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync, type SQLInputValue } from "node:sqlite";
import type { Entry } from "@quorate/core";
import { UnfakedClock } from "@quorate/node";
import {
  decodeSessionResult,
  type DurableSnapshots,
  encodeSessionCommand,
  registryOf,
} from "@quorate/runtime";
import { decodeTypedResult, encodeTypedCommand, sqliteFormats } from "@quorate/typed";
import { expect, onTestFinished, test, vi } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { Draw } from "../../../sim/src/engine/draw.ts";
import {
  replicatedSqlite,
  type SqlInput,
  type SqlReader,
  type SqlWriter,
} from "../../src/sqlite.ts";
import { stepOf } from "../../src/sqlite/machine.ts";
import { template } from "./databases.ts";
import {
  drawCommand,
  type DrawnCommand,
  type DrawnStatement,
  drawQuery,
  drawSchema,
} from "./drawn-sql.ts";

/** Runs `command` with `execute`, and returns what each statement has returned or thrown. */
function outcomesOf(
  { statements, throws }: DrawnCommand,
  execute: (statement: DrawnStatement) => unknown,
): unknown[] {
  const outcomes = statements.map((statement) => {
    try {
      return execute(statement);
    } catch (error) {
      const outcome = statement.isRefused
        ? "refused"
        : `error ${(error as { errcode?: number }).errcode}`;
      if (statement.isCaught) return outcome;
      throw new Error(outcome, { cause: error });
    }
  });
  if (throws) throw new Error("the command throws");
  return outcomes;
}

function definitionOf(schema: readonly string[]) {
  return replicatedSqlite({
    schema,
    commands: {
      run: (db: SqlWriter, command: DrawnCommand) =>
        outcomesOf(command, ({ sql, values, method }) => db[method](template(sql), ...values)),
    },
    queries: { read: (db: SqlReader, sql: string) => db.all(template(sql)) },
  });
}

/** SQLite without Quorate, which skips what Quorate must refuse. */
class PlainDatabase {
  readonly database = new DatabaseSync(":memory:", { readBigInts: true });

  /** Returns whether the step has succeeded. */
  step(sql: string): boolean {
    this.database.exec("PRAGMA foreign_keys = OFF");
    const outcome = this.#atomically(() => {
      this.database.exec(sql);
      if (this.database.prepare("PRAGMA foreign_key_check").get()) {
        throw new Error("a row has no parent");
      }
    });
    this.database.exec("PRAGMA foreign_keys = ON; PRAGMA writable_schema = RESET");
    return outcome === undefined;
  }

  command(command: DrawnCommand): unknown {
    return this.#atomically(() => outcomesOf(command, (statement) => this.#execute(statement)));
  }

  #execute({ sql, values, method, isRefused }: DrawnStatement): unknown {
    if (isRefused) throw new Error("refused");
    const statement = this.database.prepare(sql.replaceAll("§", "?"));
    const bound = values.map((value: SqlInput) =>
      typeof value === "boolean" || Number.isSafeInteger(value)
        ? BigInt(Number(value))
        : (value as SQLInputValue),
    );
    const isRead = sql.startsWith("SELECT");
    if (statement.columns().length === 0) {
      const changes = Number(statement.run(...bound).changes);
      return { run: { changes }, get: undefined, all: [] }[method];
    }
    // Only `all` reads past the first row, and so meets the errors of later ones.
    const found =
      isRead && method !== "all"
        ? [statement.get(...bound)].filter((row) => row !== undefined)
        : statement.all(...bound);
    const rows = found.map((row) =>
      Object.fromEntries(
        Object.entries(row).map(([name, value]) => [
          name,
          typeof value === "bigint" && Number.isSafeInteger(Number(value)) ? Number(value) : value,
        ]),
      ),
    );
    return { run: { changes: isRead ? 0 : rows.length }, get: rows[0], all: rows }[method];
  }

  #atomically(work: () => unknown): unknown {
    this.database.exec("BEGIN");
    try {
      const result = work();
      this.database.exec("COMMIT");
      return result;
    } catch (error) {
      this.database.exec("ROLLBACK");
      return `threw ${(error as Error).message}`;
    }
  }
}

/** The rows of the program's tables with their rowids, and what a search finds. */
function contentsOf(database: DatabaseSync): Record<string, unknown> {
  const tables = database.prepare(
    "SELECT name, wr FROM pragma_table_list WHERE type = 'table' AND name NOT GLOB 'quorate_*' AND name NOT GLOB 'sqlite_*schema'",
  );
  const contents = tables.all().map(({ name, wr }) => {
    const sql =
      wr === 1n
        ? `SELECT * FROM ${String(name)} ORDER BY id`
        : `SELECT _rowid_ AS r, * FROM ${String(name)} ORDER BY 1`;
    return [name, database.prepare(sql).all()];
  });
  const searches = ["own", "outer_"].map((name) => {
    try {
      return [name, database.prepare(`SELECT rowid, text, rank FROM ${name}('fox OR 1')`).all()];
    } catch (error) {
      // A command has made the index inconsistent.
      return [name, String(error)];
    }
  });
  return Object.fromEntries([...contents, ...searches]) as Record<string, unknown>;
}

/** How a replica differs from the others. Each number is a chance in a thousand before a batch, but for the size of batches. */
interface Habits {
  readonly batchCountMax: number;
  readonly restart?: number;
  readonly snapshot?: number;
  readonly query?: number;
  readonly rehearsal?: number;
  readonly timeZone?: string;
}

const habits: readonly Habits[] = [
  { batchCountMax: 1 },
  { batchCountMax: 30, query: 800, rehearsal: 800, timeZone: "Asia/Kathmandu" },
  { batchCountMax: 6, restart: 600, timeZone: "Europe/Berlin" },
  { batchCountMax: 20, snapshot: 300, query: 300, restart: 100 },
];

/** Applies `entries` to a new replica with `habit`, and returns how that has ended. */
async function replay(
  schema: readonly string[],
  entries: readonly Entry[],
  habit: Habits,
  draw: Draw,
) {
  const root = await temporaryDirectory();
  const definition = definitionOf(schema);
  let dir = "";
  const open = async (name?: string) => {
    if (name !== undefined) mkdirSync((dir = join(root, name)));
    return (await definition.openIn?.(dir, new UnfakedClock())) ?? expect.unreachable();
  };
  vi.stubEnv("TZ", habit.timeZone ?? "UTC");
  let machine = await open("first");
  const close = async () => machine[Symbol.asyncDispose]?.();
  const results: Uint8Array[] = [];
  while (results.length < entries.length) {
    const done = results.length;
    if (draw.chance(habit.restart ?? 0)) machine = await close().then(() => open());
    if (done > 0 && draw.chance(habit.snapshot ?? 0)) {
      const pinned = await (machine.snapshots as DurableSnapshots).pin();
      const next = await open(`after-${done}`);
      await next.snapshots?.restore(pinned.chunks(), done);
      await pinned.release().then(close);
      machine = next;
    }
    while (draw.chance(habit.query ?? 0)) {
      await Promise.try(() =>
        machine.query({ kind: "query", name: "read", args: [drawQuery(draw)] }),
      ).catch((error: unknown) => expect(error).toMatchObject({ name: "SqliteError" }));
    }
    // A command can be rehearsed only once the switch and the first step have run.
    while (done > 3 && draw.chance(habit.rehearsal ?? 0)) {
      await machine.query({ kind: "rehearse", command: encoded("run", drawCommand(draw)) });
    }
    results.push(
      ...(await machine.apply(entries.slice(done, done + draw.between(1, habit.batchCountMax)))),
    );
  }
  const digest = (await machine.digest?.())?.toHex();
  const ranked = await machine.query({
    kind: "query",
    name: "read",
    args: ["SELECT rowid, rank FROM own('fox OR 1')"],
  });
  expect(registryOf(machine)?.format).toBe(2);
  await close();
  const file = readdirSync(dir).find((name) => name.endsWith(".sqlite")) ?? "";
  using database = new DatabaseSync(join(dir, file), { readBigInts: true });
  return { results, digest, ranked, contents: contentsOf(database) };
}

function encoded(name: string | undefined, ...args: unknown[]): Uint8Array {
  return encodeTypedCommand({ name, args, fields: undefined });
}

/** A log, and for each of its steps and commands the outcome in a plain SQLite. */
function drawLog(draw: Draw, schema: readonly string[], plain: PlainDatabase) {
  const entries: Entry[] = [];
  const expected = new Map<number, unknown>();
  const add = (data: Uint8Array): number =>
    entries.push({ kind: "command", term: 1, index: entries.length + 1, data });
  add(sqliteFormats.at(2).encodeCommand({ name: undefined, args: [new Map()], fields: undefined }));
  const session = add(encodeSessionCommand({ kind: "open", stamp: 1, ttlMs: 1e9 }));
  let [stepCount, failedAt]: [number, number | undefined] = [0, undefined];
  for (let sequence = 1; sequence <= 120; sequence++) {
    const sql = schema[stepCount];
    if (sql !== undefined && (stepCount === 0 || draw.chance(50))) {
      const index = add(encoded(stepOf(sql, stepCount).name, sql, failedAt));
      const isDone = plain.step(sql);
      expected.set(index, isDone ? undefined : expect.stringMatching(/^threw /));
      [stepCount, failedAt] = isDone ? [stepCount + 1, undefined] : [stepCount, index];
    }
    const command = drawCommand(draw);
    // The format of an entry selects no rules.
    const bytes = sqliteFormats
      .at(draw.between(1, 2))
      .encodeCommand({ name: "run", args: [command], fields: undefined });
    const index = add(
      encodeSessionCommand({
        kind: "command",
        stamp: 1,
        session,
        sequence,
        floor: sequence,
        command: bytes,
      }),
    );
    expected.set(index, plain.command(command));
  }
  return { entries, expected };
}

function outcomeOf(bytes: Uint8Array): unknown {
  const ofSession = decodeSessionResult(bytes);
  const { isThrown, value } = decodeTypedResult(
    ofSession?.kind === "applied" ? ofSession.result : bytes,
    new Map(),
  );
  return isThrown ? `threw ${(value as Error).message}` : value;
}

const { SEEDS = sized(2, 60, 1000), FIRST = 0 } = process.env;

test.for(Array.from({ length: Number(SEEDS) }, (_, at) => Number(FIRST) + at))(
  "replicas of drawn SQL equal one another and a plain SQLite: seed %i",
  async (seed) => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const draw = new Draw(seed, 0);
    const [schema, plain] = [drawSchema(draw), new PlainDatabase()];
    using database = plain.database;
    const { entries, expected } = drawLog(draw, schema, plain);
    let first: unknown;
    for (const habit of habits) {
      const { results, contents, ...rest } = await replay(schema, entries, habit, draw);
      for (const [index, outcome] of expected) {
        expect(outcomeOf(results[index - 1] ?? expect.unreachable()), `entry ${index}`).toEqual(
          outcome,
        );
      }
      expect(contents).toEqual(contentsOf(database));
      expect(rest.digest).toBeDefined();
      expect(rest).toEqual((first ??= rest));
    }
  },
);
