// An instance that has no store and no HTTP. It counts its start, in a directory that no variable names.
import { replicated, startReplica } from "quorate";

const { env } = process;
process.on("disconnect", () => process.kill(process.pid));
const counter = replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
});
const replica = await startReplica({
  discover: env.QUORATE_DISCOVER,
  secret: env.QUORATE_SECRET,
  listen: env.QUORATE_LISTEN,
  dataDir: `${env.QUORATE_DATA_DIR}-own`,
  stateMachine: counter,
});
process.stdout.write(`count ${await counter.on(replica, { timeoutMs: 120_000 }).add()}\n`);
