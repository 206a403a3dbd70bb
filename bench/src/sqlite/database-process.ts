// A member of examples/sqlite with its callers, or one SQLite that is not replicated.
import { randomBytes } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { assert } from "@quorate/core";
import type { Statement } from "@quorate/example-sqlite/dist/commands.js";
import { startDatabase } from "@quorate/example-sqlite/dist/database.js";
import Database from "libsql";
import { callAtRate, callInLoops } from "../calling.ts";
import { Samples } from "../samples.ts";

/** What a process is told first. Without `member`, its database is not replicated. */
export interface Launch {
  readonly dataDir: string;
  readonly member?: {
    readonly id: number;
    readonly cluster: Readonly<Record<number, string>>;
    readonly join: boolean;
  };
}

/** What a process can be asked to do. One that is no member knows only `insert`. */
export type Task = "insert" | "leader" | "fill" | "compact" | "add" | "count" | "snapshots";
type Tasks = { readonly [Name in Task]?: (...given: number[]) => Promise<number[]> };

const table = "CREATE TABLE IF NOT EXISTS items (id INTEGER PRIMARY KEY, body TEXT)";
const insert = "INSERT INTO items (body) VALUES (?)";
const text = (bytes: number): string => randomBytes(bytes / 2).toString("hex");
const [shortText, longText] = [text(100), text(1000)];

/** The calls a second that `clients` make in `ms`. */
async function rateOf(call: () => Promise<void>, clients: number, ms: number): Promise<number[]> {
  const startMs = performance.now();
  const { length } = await callInLoops(call, { clients, ms });
  return [(1000 * length) / (performance.now() - startMs)];
}

function unreplicatedTasks(dataDir: string): Tasks {
  mkdirSync(dataDir, { recursive: true });
  const database = new Database(join(dataDir, "alone.db"));
  database.exec(
    `PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; ${table}`,
  );
  const prepared = database.prepare(insert);
  return { insert: (clients, ms) => rateOf(async () => void prepared.run(shortText), clients, ms) };
}

async function memberTasks(options: Parameters<typeof startDatabase>[0]): Promise<Tasks> {
  const database = await startDatabase(options, [[table]]);
  const { replica } = database;
  const write = async (...statement: Statement): Promise<void> => {
    const result = await database.write([statement]);
    if ("error" in result) throw new Error(result.error);
  };
  const numberOf = async (sql: string): Promise<number> =>
    Number(Object.values((await database.read([sql]))[0] ?? {})[0]);
  const count = (): Promise<number> => numberOf("SELECT max(id) FROM items");
  return {
    insert: (clients, ms) => rateOf(() => write(insert, shortText), clients, ms),
    leader: () => count().then(() => [replica.status().leader]),
    count: async () => [await count()],
    snapshots: async () => [replica.status().counters.snapshots.received],
    async fill(bytes) {
      const size = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
      while ((await numberOf(size)) < bytes) {
        await write("INSERT INTO items (body) SELECT ? FROM generate_series(1, 1000)", longText);
      }
      return [];
    },
    // With the whole log, a newcomer would build the database from the few commands that have filled it.
    async compact() {
      await replica.snapshot();
      while (replica.status().firstIndex <= 1) {
        await rateOf(() => write(insert, shortText), 64, 500);
        await replica.snapshot();
      }
      return [];
    },
    async add(id, port, perSecond) {
      const startMs = performance.now();
      let [addedMs, failedCount] = [Infinity, 0];
      const [times] = await Promise.all([
        callAtRate(() => write(insert, longText), {
          perSecond,
          tickMs: 10,
          isOver: (passedMs) => passedMs > addedMs + 3000,
          onFailure(error) {
            if (failedCount++ === 0) console.error(`the first call that failed: ${String(error)}`);
          },
        }),
        replica.members
          .add({ id, address: `127.0.0.1:${port}` }, { timeoutMs: 900_000 })
          .then(() => (addedMs = performance.now() - startMs)),
      ]);
      const samples = new Samples(times);
      return [addedMs, samples.count, failedCount, samples.percentile(99), samples.max];
    },
  };
}

const { dataDir, member } = await new Promise<Launch>((resolve) =>
  process.once("message", resolve),
);
const tasks = member ? await memberTasks({ dataDir, ...member }) : unreplicatedTasks(dataDir);
process.on("disconnect", () => process.kill(process.pid));
process.on("message", ([name, ...given]: [Task, ...number[]]) => {
  const task = tasks[name];
  assert(task !== undefined, "the process knows the task");
  void task(...given).then((answer) => process.send?.({ answer }));
});
process.send?.({ answer: [] });
