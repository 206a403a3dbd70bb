// The rules for SQL change with one switch in the log.
import { expect, onTestFinished, test } from "vitest";
import { testGroup } from "../../src/test-group/test-group.ts";
import { anySql, anySqlUpTo, notesTable } from "./databases.ts";

const hiddenJoin = "SELECT 1 AS one FROM (SELECT -1 AS applied) NATURAL JOIN quorate_state";

async function open(formatMax: number | undefined, ...schema: string[]) {
  const stateMachine = anySqlUpTo(formatMax, ...schema);
  const group = await testGroup({ stateMachine, onError() {} });
  onTestFinished(() => group.close());
  const formats = () => group.replicas.map((replica) => replica.status().format?.used);
  return { group, formats, db: stateMachine.on(group.replicas[0]) };
}

test("a new group switches before its first step", async () => {
  await expect(open(undefined, `CREATE TABLE a AS ${hiddenJoin}`)).rejects.toThrow(
    "access to quorate_state",
  );
});

test("the old rules hold until every member agrees, and then the new ones hold for every entry", async () => {
  const { group, formats, db } = await open(1, notesTable, `CREATE TABLE a AS ${hiddenJoin}`);
  const stateMachine = anySql(notesTable, `CREATE TABLE a AS ${hiddenJoin}`);
  for (const at of [0, 1, 2]) {
    expect([await db.write(hiddenJoin), formats()]).toEqual([[], [1, 1, 1]]);
    await group.restart(at, { stateMachine });
    await group.advance("3s");
  }
  expect(formats()).toEqual([2, 2, 2]);
  // A command with a key keeps the first format.
  for (const calls of [db, stateMachine.on(group.replicas[1], { idempotencyKey: "k" })]) {
    await expect(calls.write(hiddenJoin)).rejects.toThrow("access to quorate_state");
  }
  for (const at of [0, 1, 2]) {
    await group.restart(at, {
      stateMachine: anySqlUpTo(1, notesTable, `CREATE TABLE a AS ${hiddenJoin}`),
    });
  }
  await expect(db.write(hiddenJoin)).rejects.toThrow("access to quorate_state");
});

test("a step that has failed is tried again after the switch", async () => {
  const { group, db } = await open(1, notesTable);
  await db.write("INSERT INTO notes VALUES (1, 'a'), (2, 'A')");
  const schema = [notesTable, "CREATE UNIQUE INDEX once ON notes (lower(text))"];
  const [held, free] = [anySqlUpTo(1, ...schema), anySql(...schema)];
  for (const at of [0, 1, 2]) {
    await group.restart(at, { stateMachine: at === 0 ? held : free }).catch(() => {});
  }
  await db.write("DELETE FROM notes WHERE id = 2");
  const insert = () =>
    free.on(group.replicas[2]).write("INSERT INTO notes VALUES (2, 'A') RETURNING id");
  await group.advance("2m");
  expect(await insert()).toEqual([{ id: 2 }]);
  await db.write("DELETE FROM notes WHERE id = 2");
  // Behind a function, the test group runs no steps, so only a member that has not restarted proposes one.
  await group.restart(0, { stateMachine: () => free });
  await group.advance("5s");
  await expect(insert()).rejects.toThrow("UNIQUE");
});
