// A host with shards. It tells its parent when each shard has taken a write, and what it was warned of.
import { RaftError, replicated, startHost } from "quorate";

process.on("disconnect", () => process.exit(1));

const { count, ...options } = JSON.parse(process.argv[2]);
const counter = replicated({
  initial: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total },
  queries: {},
});
const warnings = [];
const host = await startHost({ ...options, onError: (error) => warnings.push(error.message) });
const shards = await host.shards("counters", { count, stateMachine: counter, timeoutMs: 120_000 });

async function write(shard) {
  for (;;) {
    try {
      return await counter.on(shard).add();
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    }
  }
}

await Promise.all(shards.all.map(write));
process.send({
  warnings,
  termSum: shards.all.reduce((sum, shard) => sum + shard.status().term, 0),
});
