import { expect, test } from "vitest";
import { countWork, type HostCounts } from "./host-counts.ts";

function most(hosts: readonly HostCounts[], kind: keyof HostCounts): number {
  return Math.max(...hosts.map((host) => host[kind]));
}

test("three times the hosts leave each a third of the work and memory of the groups", async () => {
  const load = { groupCount: 6, writeCount: 4 };
  const few = await countWork({ ...load, hostCount: 3 });
  const many = await countWork({ ...load, hostCount: 9 });
  expect([most(few, "copies"), most(many, "copies")]).toEqual([6, 2]);
  expect([most(few, "appliedEntries"), most(many, "appliedEntries")]).toEqual([24, 8]);
  for (const kind of ["syncs", "heldEntries"] as const) {
    expect(most(many, kind) / most(few, kind), kind).toBeLessThan(0.4);
  }
  // Fewer frames share a bundle, and most calls have to go to another host first.
  expect(most(many, "groupBytes") / most(few, "groupBytes")).toBeLessThan(0.6);
});
