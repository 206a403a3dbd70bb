import type { NodeId } from "@quorate/core";
import { expect, test } from "vitest";
import { fakeComponents } from "../../test/fake-components.ts";
import { LeaderMonitor } from "./leader-monitor.ts";

/** A monitor on node 1 with an election timeout of ten ticks, and everything that it does. */
class Bench {
  readonly node = { id: 1, leader: 2, confState: { learners: [] } };
  readonly asked: { leader: NodeId; timeoutMs: number }[] = [];
  readonly gone: NodeId[] = [];
  readonly monitor: LeaderMonitor;
  #answer: (isThere: boolean) => void = () => {};

  constructor({ earlyElections = true, leaseReads = false, formsItself = false } = {}) {
    const options = { earlyElections, leaseReads, tickMs: 100, electionTimeoutTicks: 10 };
    const answers = (leader: NodeId, timeoutMs: number): Promise<boolean> => {
      this.asked.push({ leader, timeoutMs });
      return new Promise((resolve) => (this.#answer = resolve));
    };
    const components = fakeComponents({
      options: { ...options, network: { answers }, instance: formsItself ? {} : undefined },
      node: this.node,
      leadership: { failover: { onLeaderSilent: (leader) => this.gone.push(leader) } },
    });
    this.monitor = new LeaderMonitor(components);
  }

  tick(count: number): void {
    for (let tick = 0; tick < count; tick++) this.monitor.onTicks(1);
  }

  async answer(isThere: boolean): Promise<void> {
    this.#answer(isThere);
    await Promise.resolve();
    await Promise.resolve();
  }
}

test("a leader that is heard from is left alone", () => {
  const bench = new Bench();
  for (let round = 0; round < 10; round++) {
    bench.tick(2);
    bench.monitor.onHeard(2);
  }
  expect(bench.asked).toEqual([]);
});

test("a silent leader whose machine does not answer is gone", async () => {
  const bench = new Bench();
  bench.tick(2);
  bench.monitor.onHeard(3);
  expect(bench.asked).toEqual([]);
  bench.tick(5);
  expect(bench.asked).toEqual([{ leader: 2, timeoutMs: 300 }]);
  await bench.answer(false);
  expect(bench.gone).toEqual([2]);
});

test("a silent leader whose machine answers is busy, and asked about again later", async () => {
  const bench = new Bench();
  bench.tick(3);
  await bench.answer(true);
  bench.tick(2);
  expect(bench.asked.length).toBe(1);
  bench.tick(1);
  expect(bench.asked.length).toBe(2);
  expect(bench.gone).toEqual([]);
});

test("an answer that is out of date counts for nothing", async () => {
  const heard = new Bench();
  heard.tick(3);
  heard.monitor.onHeard(2);
  await heard.answer(false);
  expect(heard.gone).toEqual([]);
  const replaced = new Bench();
  replaced.tick(3);
  replaced.node.leader = 3;
  replaced.tick(3);
  await replaced.answer(false);
  expect(replaced.gone).toEqual([]);
});

test("nobody asks who leads itself, has no leader, or may not have early elections", () => {
  const without = [new Bench({ earlyElections: false }), new Bench({ leaseReads: true })];
  const benches = [new Bench(), new Bench(), ...without];
  const [one, two] = benches;
  if (one !== undefined) one.node.leader = 1;
  if (two !== undefined) two.node.leader = 0;
  for (const bench of benches) {
    bench.tick(20);
    expect(bench.asked).toEqual([]);
  }
});

test("a leader that may take two ticks at a time is asked about later, and given up as soon", () => {
  const bench = new Bench({ formsItself: true });
  bench.tick(3);
  expect(bench.asked).toEqual([]);
  bench.tick(1);
  expect(bench.asked).toEqual([{ leader: 2, timeoutMs: 200 }]);
});
