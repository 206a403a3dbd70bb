import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { ManualClock } from "../testing/manual-clock.ts";
import { Scope } from "../time/scope.ts";
import { Line } from "./line.ts";

function newLine() {
  const clock = new ManualClock();
  return { clock, line: new Line(clock, "a test"), scope: new Scope(clock, undefined, 1000) };
}

test("calls start in their order whichever is prepared first, and before earlier ones end", async () => {
  const { line, scope } = newLine();
  const started: number[] = [];
  const ends: (() => void)[] = [];
  const start = (name: number) => () => new Promise<void>(() => void started.push(name));
  void line.run(scope, () => new Promise<void>((end) => ends.push(end)), start(1));
  void line.run(scope, () => undefined, start(2));
  const last = line.run(
    scope,
    () => undefined,
    async () => [...started],
  );
  await Promise.resolve();
  for (const end of ends) end();
  expect(await last).toEqual([1, 2]);
  expect(line.isOpen).toBe(true);
});

test("a place that is held again goes before later ones", async () => {
  const { line, scope } = newLine();
  const [first, second, third] = [line.enter(), line.enter(), line.enter()];
  line.hold(second);
  const turn = line.turn(third, scope);
  line.hold(first);
  line.release(second);
  expect([first, third].map((place) => line.isBehind(place))).toEqual([false, true]);
  line.release(first);
  await turn;
});

test("a call whose time runs out has no effect, and gives up its place", async () => {
  const { clock, line, scope } = newLine();
  const first = line.enter();
  line.hold(first);
  const late = line.run(scope, (turn) => turn(), expect.unreachable);
  clock.advance(1000);
  await expect(late).rejects.toMatchObject({ code: "unavailable", outcome: "not-applied" });
  line.release(first);
  expect(line.isOpen).toBe(true);
});

test("fail rejects the calls that wait", async () => {
  const { line, scope } = newLine();
  line.hold(line.enter());
  const turn = line.turn(line.enter(), scope);
  line.fail(new RaftError("closed", "the end"));
  await expect(turn).rejects.toMatchObject({ code: "closed" });
});

test("a line that has stopped lets no later call wait", async () => {
  const { line, scope } = newLine();
  line.hold(line.enter());
  line.stop(new RaftError("closed", "the end"));
  await expect(line.turn(line.enter(), scope)).rejects.toThrow("the end");
});

test("a line that has become empty delays no refusal", async () => {
  const { clock, line, scope } = newLine();
  const places = Array.from({ length: 65_537 }, () => line.enter());
  for (const place of places) line.hold(place);
  const refused = line.turn(line.enter(), scope);
  for (const place of places) line.release(place);
  expect(clock.timerCount).toBe(0);
  await expect(refused).rejects.toMatchObject({ code: "busy" });
});
