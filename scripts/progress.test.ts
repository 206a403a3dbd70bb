import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Progress, type ProgressOutput } from "./progress.ts";

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function start(total: number, kind: Omit<ProgressOutput, "write"> = {}) {
  const written: string[] = [];
  const write = (text: string) => void written.push(text.replace("\r\u001B[K", "<erase>"));
  vi.spyOn(console, "log").mockImplementation(write);
  return { written, progress: new Progress("seeds", total, { write, ...kind }) };
}

test("a log gets a line at once, twice a minute even if no step ends, and at the end", () => {
  const { written, progress } = start(200);
  progress.advance(2);
  vi.advanceTimersByTime(67_000);
  progress.print("a result");
  progress.end();
  vi.advanceTimersByTime(60_000);
  expect(written).toEqual([
    "seeds: 0 of 200, 0:00 elapsed\n",
    "seeds: 2 of 200, 0:30 elapsed, about 49:30 left\n",
    "seeds: 2 of 200, 1:00 elapsed, about 1:39:00 left\n",
    "a result",
    "seeds: 2 of 200, 1:07 elapsed\n",
  ]);
});

test("a terminal has one line, which fits its width and stays below what is printed", () => {
  const { written, progress } = start(3, { isTTY: true, columns: 40 });
  progress.print("a result");
  progress.advance();
  vi.advanceTimersByTime(1000);
  progress.end();
  expect(written).toEqual([
    "<erase>seeds: 0 of 3, 0:00 elapsed",
    "<erase>",
    "a result",
    "<erase>seeds: 0 of 3, 0:00 elapsed",
    "<erase>seeds: 1 of 3, 0:01 elapsed, about 0:02",
    "<erase>seeds: 1 of 3, 0:01 elapsed\n",
  ]);
});

test("a tool that never lets timers run shows its progress too", () => {
  const { written, progress } = start(2);
  vi.clearAllTimers();
  vi.advanceTimersByTime(40_000);
  progress.advance();
  expect(written.at(-1)).toBe("seeds: 1 of 2, 0:40 elapsed, about 0:40 left\n");
});

test("a part of a step gives an estimate, and the parts add up to the step", () => {
  const { written, progress } = start(1);
  progress.advanceTo(0.1);
  vi.advanceTimersByTime(30_000);
  for (let tenth = 2; tenth <= 10; tenth++) progress.advance(0.1);
  progress.end();
  expect(written.slice(1)).toEqual([
    "seeds: 0 of 1, 0:30 elapsed, about 4:30 left\n",
    "seeds: 1 of 1, 0:30 elapsed\n",
  ]);
});
