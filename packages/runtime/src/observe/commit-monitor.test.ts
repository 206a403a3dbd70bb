import type { Entry } from "@quorate/core";
import { expect, test } from "vitest";
import { CommitMonitor } from "./commit-monitor.ts";
import type { CommittedBatch } from "../api/replica-observer.ts";
import { ManualClock } from "../testing/manual-clock.ts";

function newMonitor(): { clock: ManualClock; monitor: CommitMonitor; told: CommittedBatch[] } {
  const clock = new ManualClock();
  const told: CommittedBatch[] = [];
  return { clock, monitor: new CommitMonitor(clock, (batch) => told.push(batch)), told };
}

function entries(from: number, to: number, kind: Entry["kind"] = "command"): Entry[] {
  return Array.from({ length: to - from + 1 }, (_, at) => {
    return { term: 1, index: from + at, kind, data: new Uint8Array(0) };
  });
}

test("CommitMonitor times each batch until the last of its commands is applied", () => {
  const { clock, monitor, told } = newMonitor();
  monitor.written(entries(1, 3));
  clock.advance(10);
  monitor.written([...entries(4, 5), ...entries(6, 6, "no-op")]);
  clock.advance(10);
  monitor.committed(2);
  expect(told).toEqual([]);
  monitor.committed(5);
  expect(told).toEqual([
    { entryCount: 3, ms: 20 },
    { entryCount: 3, ms: 10 },
  ]);
});

test("CommitMonitor forgets what is overwritten, and what has no commands", () => {
  const { clock, monitor, told } = newMonitor();
  monitor.written(entries(1, 1, "no-op"));
  monitor.written(entries(2, 3));
  monitor.written(entries(4, 9));
  clock.advance(5);
  monitor.written(entries(4, 4));
  clock.advance(5);
  monitor.committed(20);
  expect(told).toEqual([
    { entryCount: 2, ms: 10 },
    { entryCount: 1, ms: 5 },
  ]);
});

test("CommitMonitor watches 64 batches at a time", () => {
  const { monitor, told } = newMonitor();
  for (let index = 1; index <= 100; index++) monitor.written(entries(index, index));
  monitor.committed(100);
  expect(told).toHaveLength(64);
  monitor.written(entries(101, 101));
  monitor.committed(101);
  expect(told).toHaveLength(65);
});
