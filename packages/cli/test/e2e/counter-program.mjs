// An instance that has no store and no HTTP. It counts its start, in a directory that no variable names.
import { setTimeout as delay } from "node:timers/promises";
import { replicated, startReplica } from "quorate";

const { env } = process;
process.on("disconnect", () => process.kill(process.pid));
const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});
const replica = await startReplica({
  discover: env.QUORATE_DISCOVER,
  secret: env.QUORATE_SECRET,
  listen: env.QUORATE_LISTEN,
  dataDir: `${env.QUORATE_DATA_DIR}-own`,
  stateMachine: counter,
});
const calls = counter.on(replica, { timeoutMs: 120_000 });
const count = await calls.add();
// The other two can acknowledge a write that this instance has neither received nor stored.
await calls.count();
const { commitIndex } = replica.status();
while (replica.status().persistedIndex < commitIndex) await delay(10);
process.stdout.write(`count ${count}\n`);
