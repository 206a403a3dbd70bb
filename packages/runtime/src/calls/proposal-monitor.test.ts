import { expect, test } from "vitest";
import type { ProposalStages } from "../api/replica-observer.ts";
import { ProposalMonitor } from "./proposal-monitor.ts";
import { ManualClock } from "../testing.ts";

function watching(): {
  readonly clock: ManualClock;
  readonly monitor: ProposalMonitor<string>;
  readonly told: ProposalStages[];
} {
  const clock = new ManualClock();
  clock.advance(100);
  const told: ProposalStages[] = [];
  return { clock, monitor: new ProposalMonitor(clock, (stages) => told.push(stages)), told };
}

test("a command is followed through its stages, one at a time", () => {
  const { clock, monitor, told } = watching();
  monitor.accepted("a");
  monitor.accepted("b");
  clock.advance(1);
  monitor.proposed("b", 4);
  monitor.proposed("a", 5);
  clock.advance(2);
  monitor.persisted(4);
  monitor.persisted(6);
  clock.advance(4);
  monitor.committed(4);
  monitor.committed(5);
  clock.advance(8);
  monitor.persisted(7);
  monitor.settled("b", true);
  monitor.settled("a", true);
  expect(told).toEqual([{ queuedMs: 1, persistedMs: 2, committedMs: 4, appliedMs: 8 }]);
  monitor.accepted("c");
  monitor.settled("c", false);
  monitor.accepted("d");
  monitor.proposed("d", 9);
  monitor.persisted(9);
  monitor.settled("d", true);
  expect(told).toHaveLength(1);
});

test("what others commit before this disk has it waits for nothing here", () => {
  const { clock, monitor, told } = watching();
  monitor.accepted("a");
  monitor.proposed("a", 5);
  clock.advance(3);
  monitor.committed(5);
  clock.advance(1);
  monitor.persisted(5);
  clock.advance(1);
  monitor.settled("a", true);
  expect(told).toEqual([{ queuedMs: 0, persistedMs: 3, committedMs: 0, appliedMs: 2 }]);
});
