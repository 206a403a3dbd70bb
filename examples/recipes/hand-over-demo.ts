// Hands the leadership over when the leader's work keeps failing on one machine. Here, the work
// fails on whichever of three replicas leads first. See docs/guides/while-leader.md.
//
// If nobody takes over, `transferLeadership` rejects, and the work starts again as after any other
// error.
import { replicated, startReplica, whileLeader } from "quorate";

const stateMachine = replicated({ initial: () => ({}), commands: {}, queries: {} });
const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
let brokenId: number | undefined;

async function exportReports(id: number) {
  brokenId ??= id;
  if (id === brokenId) throw new Error("the volume is not mounted");
  console.log("exported by another replica"); // => exported by another replica
}

for (const id of [1, 2, 3]) {
  const onError = (error: unknown) => console.log(String(error));
  const replica = await startReplica({ id, cluster, dataDir: `data/${id}`, stateMachine, onError });
  let failureCount = 0;
  whileLeader(replica, async ({ signal }) => {
    try {
      await exportReports(id);
      failureCount = 0;
    } catch (error) {
      if (signal.aborted || ++failureCount < 3) throw error;
      failureCount = 0;
      await replica.transferLeadership();
    }
  });
}
