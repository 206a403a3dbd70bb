import { createRequire } from "node:module";
import type { Store } from "quorate";
import { expect, onTestFinished, test } from "vitest";
import { rewriteReport } from "../../../examples/recipes/fencing-token.ts";
import { blocksOf } from "../blocks.ts";
import { outcomeOf, recipeGroup } from "./group.ts";
import { shipped } from "./shipped.ts";

/** As much of sql.js, which is SQLite in WebAssembly, as is used here. It ships no types. */
interface Sqlite {
  exec(sql: string, values?: Record<string, unknown>): { values: unknown[][] }[];
  close(): void;
}

const require = createRequire(import.meta.url);
const loadSqlite = require("sql.js") as () => Promise<{ Database: new () => Sqlite }>;

/** Three instances and a database with one empty report. */
async function connected() {
  const sqlite = new (await loadSqlite()).Database();
  onTestFinished(() => sqlite.close());
  sqlite.exec(shipped("fencing-token.sql"));
  sqlite.exec("INSERT INTO reports (id, body) VALUES ('r', '')");
  const group = await recipeGroup();
  /** Appends `letter` in 20 seconds. The first statement is under way for `delayMs`. */
  const append = (store: Store, letter: string, delayMs = 0) => {
    const delays = [delayMs];
    const query = async (sql: string, values: unknown[]) => {
      await group.sleep(delays.pop() ?? 0);
      const named = Object.fromEntries(values.map((value, at) => [`$${at + 1}`, value]));
      return {
        rows: (sqlite.exec(sql, named)[0]?.values ?? []).map(([body]) => ({ body: String(body) })),
      };
    };
    return outcomeOf(
      rewriteReport(store, { query }, "r", (body) => group.sleep("20s").then(() => body + letter)),
    );
  };
  return { group, append, body: () => sqlite.exec("SELECT body FROM reports")[0]?.values[0]?.[0] };
}

test("holders write one after the other, also after the crash of one", async () => {
  const { group, append, body } = await connected();
  void append(group.stores[0], "a");
  await group.advance("1s");
  const outcomes = [append(group.stores[1], "b"), append(group.stores[2], "b")];
  await group.advance("1s");
  await group.crash(0);
  await group.advance("1m");
  expect(await Promise.all(outcomes)).toEqual(["resolved", "resolved"]);
  expect(body()).toBe("bb");
});

test.each([
  ["between the read and the write of the next holder", "25s", ""],
  ["after the write of the next holder", "1m", "b"],
])("a frozen holder that wakes up %s writes nothing", async (_, frozenFor, bodyThen) => {
  const { group, append, body } = await connected();
  const frozen = append(group.stores[0], "a");
  await group.advance("1s");
  await group.pause(0);
  const next = append(group.stores[1], "b");
  await group.advance(frozenFor);
  await group.resume(0);
  await group.advance("1s");
  expect([await frozen, body()]).toEqual(["rejected", bodyThen]);
  await group.advance("1m");
  expect([await next, body()]).toEqual(["resolved", "b"]);
});

test("a former holder whose read arrives late does not shut out the next holder", async () => {
  const { group, append, body } = await connected();
  const late = append(group.stores[0], "a", 25_000);
  await group.advance("1s");
  await group.cutOff(0);
  const next = append(group.stores[1], "b");
  await group.advance("2m");
  expect([await late, await next, body()]).toEqual(["rejected", "resolved", "b"]);
});

test("the guide to locks shows the statements of the recipe", () => {
  const block = blocksOf("docs/guides/locks.md").find(({ language }) => language === "sql");
  const statements = block?.code.match(/^UPDATE [^;]*/gm);
  expect(statements).toHaveLength(2);
  expect(statements).toEqual(shipped("fencing-token.ts").match(/(?<=")UPDATE [^"]*/g));
});
