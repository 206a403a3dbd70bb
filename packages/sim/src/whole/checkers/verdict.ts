import { type Entry, type LogIndex, newEntry } from "@quorate/core";
import type { StateMachine } from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import type { App } from "../apps/app.ts";
import type { CallRecord } from "../apps/call.ts";
import { AppDefect, type Committed } from "./one-log.ts";
import { usPerMs } from "../ports/timeline.ts";
import { commandName, sameValue, valueText } from "../apps/same-value.ts";

/**
 * Checks what clients were told against the log of commands, in time linear in both. Every successful call
 * names its position in the log, so there is no need to search for an order. The log is the order, and it
 * must be
 *
 * - complete: what was acknowledged is at its position, and nothing is there twice (I12);
 * - honest: it contains nothing that no client requested, or that a client was told had failed (I12);
 * - recent enough: a read sees its token, and nothing older than its bound on staleness allows (I11);
 * - in real time: if one call ended before another began, it comes first (I11);
 * - right: the model returns what clients were told, when it is given the commands in this order.
 */
export async function checkCalls<Query, Answer>(
  app: App<Query, Answer>,
  commands: readonly Committed[],
  records: readonly CallRecord<Query, Answer>[],
): Promise<void> {
  checkOrder(commands, records);
  await checkModel(app, commands, records);
}

/** All of `checkCalls` that needs no model. */
export function checkOrder<Query, Answer>(
  commands: readonly Committed[],
  records: readonly CallRecord<Query, Answer>[],
): void {
  checkPlaces(commands, records);
  checkOrigins(commands, records);
  checkRealTime(records);
  checkTokens(records);
  checkStaleness(records);
}

/** Every acknowledged write is at the position that its client was told. */
function checkPlaces<Query, Answer>(
  commands: readonly Committed[],
  records: readonly CallRecord<Query, Answer>[],
): void {
  const places = new Map(commands.map((command) => [command.index, command]));
  const taken = new Set<LogIndex>();
  for (const { call, ending, number } of records) {
    if (ending.kind !== "applied" || call.kind !== "write") continue;
    const { index } = ending;
    const found = places.get(index);
    if (found === undefined || !sameValue(found.command, call.command)) {
      const instead = found === undefined ? "nothing" : valueText(found.command);
      throw new Violation("I12", `call ${number} was applied at ${index}, where ${instead} is`);
    }
    if (taken.has(index)) {
      throw new Violation("I12", `two calls were both told that they were applied at ${index}`);
    }
    taken.add(index);
  }
}

/** No command occurs more often than clients requested it without being told that it failed. */
function checkOrigins<Query, Answer>(
  commands: readonly Committed[],
  records: readonly CallRecord<Query, Answer>[],
): void {
  const allowed = new Map<string, number>();
  for (const { call, ending } of records) {
    if (call.kind !== "write" || ending.kind === "failed") continue;
    const name = commandName(call.command);
    allowed.set(name, (allowed.get(name) ?? 0) + 1);
  }
  for (const { command, index } of commands) {
    const name = commandName(command);
    const left = (allowed.get(name) ?? 0) - 1;
    if (left < 0) {
      throw new Violation(
        "I12",
        `the command ${name} at ${index} was applied more often than any client asked for it, ` +
          "or after all of them were told that it had failed",
      );
    }
    allowed.set(name, left);
  }
}

/** A linearizable call sees, or comes after, everything that had ended when it was made. */
function checkRealTime<Query, Answer>(records: readonly CallRecord<Query, Answer>[]): void {
  const settled = records.filter(({ call, ending }) => {
    return "index" in ending && !(call.kind === "read" && call.consistency === "local");
  });
  const endings = [...settled].sort((a, b) => (a.endOrder ?? 0) - (b.endOrder ?? 0));
  let next = 0;
  let newest: LogIndex = 0;
  let newestCall = 0;
  for (const { order, ending, number, call } of settled) {
    for (; next < endings.length; next++) {
      const earlier = endings[next];
      if (earlier?.endOrder === undefined || earlier.endOrder > order) break;
      const index = "index" in earlier.ending ? earlier.ending.index : 0;
      if (index > newest) [newest, newestCall] = [index, earlier.number];
    }
    const index = "index" in ending ? ending.index : 0;
    if (call.kind === "write" ? index > newest : index >= newest) continue;
    throw new Violation(
      "I11",
      `call ${number}, a ${call.kind}, came to stand at ${index}, though call ${newestCall} had ended ` +
        `at ${newest} before it began`,
    );
  }
}

/** A read with a token sees what the token stands for. */
function checkTokens<Query, Answer>(records: readonly CallRecord<Query, Answer>[]): void {
  for (const { ending, atLeast, number } of records) {
    if (ending.kind !== "answered" || ending.index >= atLeast) continue;
    const what = `call ${number} was to see ${atLeast}, and was answered as of ${ending.index}`;
    throw new Violation("I11", what);
  }
}

/** A read with a bound on its staleness sees every write that was acknowledged longer ago than that. */
function checkStaleness<Query, Answer>(records: readonly CallRecord<Query, Answer>[]): void {
  const writes = records
    .filter(({ ending }) => ending.kind === "applied")
    .sort((a, b) => (a.endAt ?? 0) - (b.endAt ?? 0));
  for (const { call, ending, at: beganAt, number } of records) {
    if (call.kind !== "read" || ending.kind !== "answered") continue;
    if (call.stalenessMsMax === undefined) continue;
    const seenFrom = beganAt - call.stalenessMsMax * usPerMs;
    const missed = writes.find((write) => {
      return (write.endAt ?? seenFrom) < seenFrom && indexOf(write) > ending.index;
    });
    if (missed === undefined) continue;
    throw new Violation(
      "I11",
      `call ${number} was to be no older than ${call.stalenessMsMax} ms, and was answered as of ` +
        `${ending.index}, ${(beganAt - (missed.endAt ?? 0)) / usPerMs} ms after call ${missed.number} ` +
        `had ended at ${indexOf(missed)}`,
    );
  }
}

/** The model returns what clients were told. */
async function checkModel<Query, Answer>(
  app: App<Query, Answer>,
  commands: readonly Committed[],
  records: readonly CallRecord<Query, Answer>[],
): Promise<void> {
  const model = app.model?.() ?? app.stateMachine();
  const reads = records
    .filter(({ ending }) => ending.kind === "answered")
    .sort((a, b) => indexOf(a) - indexOf(b));
  const told = new Map<LogIndex, CallRecord<Query, Answer>>();
  for (const record of records) {
    if (record.ending.kind === "applied") told.set(indexOf(record), record);
  }
  let next = 0;
  const answerUpTo = async (index: LogIndex): Promise<void> => {
    for (; next < reads.length; next++) {
      const record = reads[next];
      if (record === undefined || indexOf(record) >= index) return;
      await checkAnswer(model, record);
    }
  };
  for (const { index, term, command, result } of commands) {
    await answerUpTo(index);
    const entry: Entry = newEntry({ term, index }, "command", command.slice());
    const [expected] = await model.apply([entry]);
    const record = told.get(index);
    const what = record?.call.label ?? `the command ${commandName(command)}`;
    if (record?.ending.kind === "applied" && !sameValue(record.ending.result, expected)) {
      const given = `${valueText(record.ending.result)}, and should have been ${valueText(expected)}`;
      const where = `call ${record.number}, ${what}, at index ${index}`;
      throw new AppDefect(`the result of ${where} was ${given}`);
    }
    if (sameValue(result, expected)) continue;
    const given = `${valueText(result)}, and should have given ${valueText(expected)}`;
    throw new AppDefect(`a replica that applied ${what} at index ${index} gave ${given}`);
  }
  await answerUpTo(Number.POSITIVE_INFINITY);
}

async function checkAnswer<Query, Answer>(
  model: StateMachine<Query, Answer>,
  { call, ending, number }: CallRecord<Query, Answer>,
): Promise<void> {
  if (call.kind !== "read" || ending.kind !== "answered") return;
  const expected = await model.query(call.query);
  if (sameValue(ending.answer, expected)) return;
  const what = call.label ?? `the query ${valueText(call.query)}`;
  const given = `${valueText(ending.answer)}, and should have been ${valueText(expected)}`;
  throw new AppDefect(
    `the answer to call ${number}, ${what}, at index ${ending.index} was ${given}`,
  );
}

function indexOf<Query, Answer>({ ending }: CallRecord<Query, Answer>): LogIndex {
  return "index" in ending ? ending.index : 0;
}
