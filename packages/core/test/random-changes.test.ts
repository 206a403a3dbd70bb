// @module-tag long
import { expect, test } from "vitest";
import { sampled, sized } from "../../../scripts/suite/effort.ts";
import type { RaftOptions } from "../src/index.ts";
import { RandomCluster } from "./random-cluster.ts";

const limits = { inflightCountMax: 2, messageBytesMax: 64, applyBytesMax: 64 };

const variants: readonly RaftOptions[] = [
  {},
  { preVote: false },
  { preVote: false, checkQuorum: false },
  { leaseReads: true },
];

/** More runs than are needed every day: `SEEDS=1000 npx vitest run random-changes`. */
const seedCount = Number(process.env["SEEDS"] ?? sized(3, 60));

/** Whatever happened, after a while without trouble there is a leader, whom all members follow. */
function expectCalm(cluster: RandomCluster): void {
  const ticksMax = 200;
  for (let tick = 0; cluster.unrest !== undefined && tick < ticksMax; tick++) cluster.calm(1);
  expect(cluster.unrest).toBeUndefined();
}

/** One run, which throws if anything is wrong; returns what happened in it. */
function run(seed: number, hasDoubts: boolean): ReadonlySet<string> {
  const variant = variants[seed % variants.length];
  const cluster = new RandomCluster(seed, { ...limits, electionTimeoutTicks: 8, ...variant });
  for (let step = 1; step <= 2_000; step++) {
    cluster.step();
    if (hasDoubts && step % 25 === 0) cluster.crashInDoubt(1 + (seed % 3));
  }
  // A node in doubt may have to hear from all that it takes for voters.
  if (!hasDoubts) cluster.throwAwayTheRetired();
  expectCalm(cluster);
  cluster.leader?.node.propose(new Uint8Array(1));
  expectCalm(cluster);
  return cluster.seen;
}

/** Runs the first `count` seeds, and returns what happened in any of them. */
function runAll(count: number, hasDoubts: boolean): ReadonlySet<string> {
  const seen = new Set<string>();
  for (let seed = 1; seed <= count; seed++) {
    try {
      for (const each of run(seed, hasDoubts)) seen.add(each);
    } catch (error) {
      throw new Error(`seed ${seed}: ${String(error)}`, { cause: error });
    }
  }
  return seen;
}

test("a cluster whose members come and go keeps its promises, and converges in the end", () => {
  const seen = runAll(seedCount, false);
  // The runs do reach what they are meant to exercise.
  const wanted = [
    ...["install-snapshot", "timeout-now", "append-entries-rejection", "read-index-response"],
    ...["change of 0", "change of 1", "change of 2", "change of 3", "joint", "joined"],
    ...["change_pending", "leader_not_ready", "invalid_change", "transferring", "snapshot_failed"],
    ...["newer-term", "removed", "asked", "thrown away", "notice", "read without a round"],
  ];
  expect(sampled(wanted, 1).filter((each) => !seen.has(each))).toEqual([]);
});

test("the same holds if crashes leave writes in doubt, and one disk has lost some that it had synced", () => {
  expect(runAll(5 * seedCount, true)).toContain("doubted");
});
