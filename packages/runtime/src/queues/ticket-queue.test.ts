import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { Scope } from "../time/scope.ts";
import { TicketQueue } from "./ticket-queue.ts";

function newTicketQueue() {
  const clock = new ManualClock();
  return {
    clock,
    tickets: new TicketQueue(clock, "a test"),
    scope: new Scope(clock, undefined, 1000),
  };
}

test("calls start in their order whichever is prepared first, and before earlier ones end", async () => {
  const { tickets, scope } = newTicketQueue();
  const started: number[] = [];
  const ends: (() => void)[] = [];
  const start = (name: number) => () => new Promise<void>(() => void started.push(name));
  void tickets.run(scope, () => new Promise<void>((end) => ends.push(end)), start(1));
  void tickets.run(scope, () => undefined, start(2));
  const last = tickets.run(
    scope,
    () => undefined,
    async () => [...started],
  );
  await Promise.resolve();
  for (const end of ends) end();
  expect(await last).toEqual([1, 2]);
  expect(tickets.isOpen).toBe(true);
});

test("a place that is held again goes before later ones", async () => {
  const { tickets, scope } = newTicketQueue();
  const [first, second, third] = [tickets.enter(), tickets.enter(), tickets.enter()];
  tickets.hold(second);
  const turn = tickets.turn(third, scope);
  tickets.hold(first);
  tickets.release(second);
  expect([first, third].map((place) => tickets.isBehind(place))).toEqual([false, true]);
  tickets.release(first);
  await turn;
});

test("a call whose time runs out has no effect, and gives up its place", async () => {
  const { clock, tickets, scope } = newTicketQueue();
  const first = tickets.enter();
  tickets.hold(first);
  const late = tickets.run(scope, (turn) => turn(), expect.unreachable);
  clock.advance(1000);
  await expect(late).rejects.toMatchObject({ code: "unavailable", outcome: "not-applied" });
  tickets.release(first);
  expect(tickets.isOpen).toBe(true);
});

test("fail rejects the calls that wait", async () => {
  const { tickets, scope } = newTicketQueue();
  tickets.hold(tickets.enter());
  const turn = tickets.turn(tickets.enter(), scope);
  tickets.fail(new RaftError("closed", "the end"));
  await expect(turn).rejects.toMatchObject({ code: "closed" });
});

test("a line that has stopped lets no later call wait", async () => {
  const { tickets, scope } = newTicketQueue();
  tickets.hold(tickets.enter());
  tickets.stop(new RaftError("closed", "the end"));
  await expect(tickets.turn(tickets.enter(), scope)).rejects.toThrow("the end");
});

test("a line that has become empty delays no refusal", async () => {
  const { clock, tickets, scope } = newTicketQueue();
  const places = Array.from({ length: 65_537 }, () => tickets.enter());
  for (const place of places) tickets.hold(place);
  const refused = tickets.turn(tickets.enter(), scope);
  for (const place of places) tickets.release(place);
  expect(clock.timerCount).toBe(0);
  await expect(refused).rejects.toMatchObject({ code: "busy" });
});
