import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

test.for([
  { others: "the default timeout", raft: { leaseReads: true } },
  { others: "no leases", raft: {} },
])("a leader with a long timeout misses no write of voters with $others", async ({ raft }) => {
  needs("signals");
  const processes = testProcesses();
  const directory = processes.directory();
  const [a, b, c] = await freeAddresses(3);
  const cluster = JSON.stringify({ 1: a, 2: b, 3: c });
  const script = new URL("lease-child.mjs", import.meta.url);
  const start = (id: string, own: object) =>
    processes.node([script, id, join(directory, id), cluster, JSON.stringify(own)], {
      ipc: true,
      env: { NODE_ENV: "production" },
    });
  const old = start("1", { leaseReads: true, electionTimeoutTicks: 600 });
  const [other, third] = [start("2", raft), start("3", raft)];
  await Promise.all([old, other, third].map((child) => child.printed(/started\n/)));

  old.send("read late");
  await old.printed(/pauses\n/);
  other.send("write");
  await other.printed(/has written\n/);
  await until("the late read is answered", () => {
    old.signal("SIGCONT");
    return /reads .*\n/.test(old.stdout);
  });
  expect(old.stdout).toContain("reads 2\n");
});
