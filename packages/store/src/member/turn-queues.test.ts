import { expect, test } from "vitest";
import { bareTurnRequest, turnRequestIn } from "../model/turns.ts";
import { TurnQueues } from "./turn-queues.ts";

/** The updates 1, 2 and 3 have each asked for a turn of 100 ms. */
function three() {
  const clock = { ms: 0, now: (): number => clock.ms };
  const queues = new TurnQueues(clock);
  const ask = (id: number, { key = "k", turnMs = 100, hasWritten = false } = {}): void =>
    queues.onRequest({ key, id, turnMs }, hasWritten);
  for (const id of [1, 2, 3]) ask(id);
  const statesAt = (ms: number): string => {
    clock.ms = ms;
    return [1, 2, 3].map((id) => queues.stateOf("k", id) ?? "none").join(" ");
  };
  return { clock, queues, ask, statesAt };
}

test("turns run out one after another, and asking again prolongs none", () => {
  const { ask, statesAt } = three();
  expect(statesAt(99)).toBe("own waiting waiting");
  ask(1, { turnMs: 2000 });
  expect(statesAt(250)).toBe("outside outside own");
  expect(statesAt(300)).toBe("none none none");
});

test("a write ends its own turn and the earlier ones, and one from outside ends none", () => {
  const { ask, statesAt } = three();
  ask(4, { hasWritten: true });
  expect(statesAt(50)).toBe("own waiting waiting");
  ask(2, { hasWritten: true });
  expect([statesAt(149), statesAt(150)]).toEqual(["outside outside own", "none none none"]);
});

test("an update that leaves changes no other turn", () => {
  const { clock, ask, statesAt } = three();
  clock.ms = 50;
  ask(2, { turnMs: 0 });
  expect([statesAt(99), statesAt(100)]).toEqual(["own outside waiting", "outside outside own"]);
});

test("the queues have a limit, and abandoned ones make room", () => {
  const { clock, queues, ask } = three();
  for (let count = 3; count < 16_384; count++) ask(1, { key: String(count) });
  ask(1, { key: "more" });
  expect([queues.stateOf("16383", 1), queues.stateOf("more", 1)]).toEqual(["own", undefined]);
  clock.ms = 300;
  ask(1, { key: "more" });
  expect(queues.stateOf("more", 1)).toBe("own");
});

test("a request needs a put of its key, and gets no more than the longest turn", () => {
  const request = { key: "k", id: 2 ** 32 - 1, turnMs: 4095 };
  const bare = bareTurnRequest(request);
  expect(turnRequestIn(bare)).toEqual({ ...request, turnMs: 2000 });
  for (const other of [
    { kind: "range", key: "k" },
    { kind: "put", key: "j", value: "" },
  ] as const) {
    expect(turnRequestIn({ ...bare, failure: [other] })).toBeUndefined();
  }
});

test.each([0, Number.MAX_SAFE_INTEGER])("a comparison with version %i is no request", (operand) => {
  const comparisons = [{ key: "k", target: "version", is: "!=", operand }] as const;
  const bare = bareTurnRequest({ key: "k", id: 1, turnMs: 1 });
  expect(turnRequestIn({ ...bare, comparisons })).toBeUndefined();
});
