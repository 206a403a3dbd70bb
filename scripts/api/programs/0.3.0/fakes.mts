// Fakes that are typed as a whole `Store`, `Host` and `JobStatus`, as the tests of an application have them.
import assert from "node:assert/strict";
import type { Host, JobStatus, RawStore, Store } from "quorate";

function unused(): never {
  throw new Error("the test does not expect this call");
}

const report: JobStatus = {
  name: "report",
  cron: "0 3 * * *",
  timezone: "UTC",
  nextSlot: undefined,
  running: [],
  last: undefined,
  processes: [],
  recent: [],
  pausedAt: undefined,
  requested: [],
  findings: [],
};

const raw: RawStore = {
  ...{ range: unused, scan: unused, write: unused, watch: unused, compact: unused },
  ...{ limitHistory: unused, grant: unused, renew: unused, revoke: unused, lease: unused },
  ...{ leases: unused, close: unused },
};

const store: Store = {
  raw,
  increment: async (_, by = 1) => 41 + by,
  jobs: async () => [report],
  ...{ get: unused, put: unused, delete: unused, update: unused, rateLimit: unused },
  ...{ list: unused, count: unused, transaction: unused, watch: unused, mirror: unused },
  ...{ lease: unused, schedule: unused, compact: unused, limitHistory: unused, as: unused },
  ...{ lock: unused, tryLock: unused, withLock: unused, lead: unused, join: unused },
  ...{ members: unused, job: unused, runJob: unused, pauseJob: unused, resumeJob: unused },
  ...{ forgetJob: unused, locks: unused, leaders: unused, presence: unused, leases: unused },
  close: unused,
  [Symbol.asyncDispose]: unused,
};
assert.equal(await store.increment("visits"), 42);
assert.equal((await store.jobs())[0].name, "report");

export const host: Host = {
  id: 1,
  members: { add: unused, drain: unused, remove: unused },
  status: () => ({ id: 1, hosts: [], groups: [] }),
  explain: () => [],
  ...{ replica: unused, shards: unused, remove: unused, close: unused },
};
