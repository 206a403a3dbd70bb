import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { Deadlines } from "../time/deadlines.ts";
import { type Asker, RequestTable } from "./request-table.ts";

const result = Uint8Array.of(1);
const closed = new RaftError("closed", "the replica is closed");

/** A table whose askers note what they are told. Ids count from 1, and each timeout is 100 ms. */
function newBench() {
  const clock = new ManualClock();
  const table = new RequestTable<string>(clock, new Deadlines(clock, (work) => work()));
  const told: string[] = [];
  const ask = (to: string, method: number, repeatCountMax?: number): void => {
    const requestId = table.newId();
    const onAnswer: Asker["onAnswer"] = (_, since) =>
      told.push(`${requestId} answered after ${clock.now() - since}`);
    const once: Asker = {
      onAnswer,
      onLost: ({ code }) => told.push(`${requestId} ${code}`),
      onDeadline: () => told.push(`${requestId} expired`),
    };
    const asker = repeatCountMax === undefined ? once : { onAnswer, repeatCountMax };
    table.add(to, { requestId, method, timeoutMs: 100 }, asker);
  };
  return { clock, table, told, ask };
}

test("a request takes one answer, and only from the peer that was asked", () => {
  const { clock, table, told, ask } = newBench();
  ask("a", 1);
  ask("b", 1);
  table.settle("b", 1, result);
  clock.advance(10);
  table.settle("a", 1, result);
  table.settle("a", 1, result);
  clock.advance(200);
  table.settle("b", 2, result);
  expect(told).toEqual(["1 answered after 10", "2 expired"]);
  expect([table.countOf("a"), table.countOf("b")]).toEqual([0, 0]);
});

test("a lost connection ends the requests to that peer, and closing ends the rest", () => {
  const { clock, table, told, ask } = newBench();
  for (const peer of ["a", "b", "a", "c"]) ask(peer, 1);
  table.fail("a", new RaftError("leadership_lost", "the connection was lost"));
  expect(told.splice(0)).toEqual(["1 leadership_lost", "3 leadership_lost"]);
  table.close(closed);
  clock.advance(200);
  expect(told).toEqual(["2 closed", "4 closed"]);
});

test("requests are counted and removed by peer and method", () => {
  const { table, told, ask } = newBench();
  for (const method of [1, 2, 1]) ask("a", method);
  ask("b", 1);
  expect([table.countOf("a"), table.countOf("a", 1), table.countOf("b", 2)]).toEqual([3, 2, 0]);
  table.removeAll("a", 1);
  table.close(closed);
  expect(told).toEqual(["2 closed", "4 closed"]);
});

test("the answer to a repeated question ends the earlier ones, and has waited since the first", () => {
  const { clock, table, told, ask } = newBench();
  ask("a", 2, 8);
  for (let round = 0; round < 3; round++) {
    clock.advance(1000);
    ask("a", 1, 8);
  }
  for (const id of [3, 2, 4, 1]) table.settle("a", id, result);
  expect(told).toEqual(["3 answered after 2000", "4 answered after 0", "1 answered after 3000"]);
});

test("only the latest repetitions of a question are kept", () => {
  const { table, told, ask } = newBench();
  for (let round = 0; round < 5; round++) ask("a", 1, 2);
  expect(table.countOf("a")).toBe(2);
  for (const id of [3, 4]) table.settle("a", id, result);
  expect(told).toEqual(["4 answered after 0"]);
});
