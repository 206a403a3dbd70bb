// One node of a group that keeps a number: plain JavaScript over the built package.
//
// Arguments: its id, its data directory, the addresses of all nodes as JSON, and its option `raft` as JSON.
import { writeSync } from "node:fs";
import { replicated, startReplica } from "quorate";

const [id, dataDir, cluster, raft] = process.argv.slice(2);

const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { set: (state, count) => void (state.count = count) },
  queries: { count: (state) => state.count },
});
const replica = await startReplica({
  id: Number(id),
  cluster: JSON.parse(cluster),
  raft: JSON.parse(raft),
  dataDir,
  stateMachine: counter,
});
const calls = counter.on(replica, { consistency: "lease", timeoutMs: 60_000 });

/** Repeats `call` until it succeeds, since it may meet a change of leader. */
async function insist(call) {
  for (;;) {
    try {
      return await call();
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

/** Gets a lease as the leader, and reads as soon as the process runs again, before it can hear of a successor. */
async function readLate() {
  await insist(() => calls.set(1));
  await insist(() => replica.transferLeadership(Number(id)));
  await insist(() => calls.count());
  writeSync(1, "pauses\n");
  process.kill(process.pid, "SIGSTOP");
  console.log(`reads ${await calls.count()}`);
}

async function write() {
  await insist(() => counter.on(replica).set(2));
  console.log("has written");
}

process.on("message", (order) => void (order === "read late" ? readLate() : write()));
console.log("started");
