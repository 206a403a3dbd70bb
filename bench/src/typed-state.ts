import assert from "node:assert/strict";
import { newEntry } from "quorate/core";
import { NodeClock, replicated } from "quorate";
import type { Figure } from "./figure.ts";
import { Samples } from "./samples.ts";

const table = replicated({
  initial: () => ({ rows: new Map<string, { count: number }>() }),
  commands: {
    fill({ rows }, from: number, to: number) {
      for (let key = from; key < to; key++) rows.set(`key-${key}`, { count: 0 });
    },
    add({ rows }, key: string, n: number) {
      const row = rows.get(key);
      return row && (row.count += n);
    },
  },
});

const commandCount = 20_000;

/** What typed state costs with `keyCount` small objects in a map: its state machine alone, in five rounds. */
export async function measureTypedState(keyCount: number): Promise<Figure[]> {
  const machine = table.newStateMachine(new NodeClock());
  const id = { term: 1, index: 1 };
  for (let from = 0; from < keyCount; from += 1000) {
    await machine.apply([newEntry(id, "command", table.calls.fill(from, from + 1000).command)]);
  }
  const entries = Array.from({ length: commandCount }, (_, at) => {
    return newEntry(id, "command", table.calls.add(`key-${(at * 7919) % keyCount}`, 1).command);
  });
  const { snapshots } = machine;
  assert(snapshots?.kind === "memory", "typed state is in memory");
  const rounds: number[][] = [];
  for (let round = 0; round < 5; round++) {
    const startMs = performance.now();
    await machine.apply(entries);
    const appliedMs = performance.now();
    let [lastMs, pauseMs] = [appliedMs, 0];
    for await (const _ of snapshots.save()) {
      pauseMs = Math.max(pauseMs, performance.now() - lastMs);
      lastMs = performance.now();
    }
    rounds.push([(1000 * (appliedMs - startMs)) / commandCount, lastMs - appliedMs, pauseMs]);
  }
  return ["a command", "a snapshot", "the longest pause in a snapshot"].map((what, at) => {
    const { median, min, max } = new Samples(rounds.map((round) => round[at] ?? Number.NaN));
    const name = `typed state, ${keyCount} keys: ${what}`;
    return {
      group: "costs",
      name,
      value: median,
      unit: at === 0 ? "µs" : "ms",
      spread: [min, max],
      better: "less",
    };
  });
}
