// A host with shards, whose clients write until they are told to stop. It does what its parent asks by IPC.
import { RaftError, replicated, startHost } from "quorate";

const { run, count, ...options } = JSON.parse(process.argv[2]);
const tally = replicated({
  initial: () => ({ times: new Map() }),
  commands: { add: ({ times }, key) => void times.set(key, (times.get(key) ?? 0) + 1) },
  queries: { all: ({ times }) => times },
});
// Small logs, so that a new copy gets a snapshot.
const limits = { snapshotEveryCount: 50, snapshotTailCount: 10 };
const host = await startHost({ ...options, limits, onError() {} });
const shards = await host.shards("tallies", { count, stateMachine: tally });

let isWriting = true;
let number = 0;
const clients = Array.from({ length: 4 }, async () => {
  while (isWriting) {
    const key = `${run} ${++number}`;
    try {
      await tally.on(shards.of(key)).add(key);
      process.send({ acknowledged: key });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.outcome === "not-applied") process.send({ refused: key });
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
});

const long = { timeoutMs: 120_000 };
const calls = {
  add: (member) => host.members.add(member, long),
  drain: (id) => host.members.drain(id, long),
  share: () => ({
    copies: host.status().groups.filter(({ state }) => state === "running").length,
    leaders: shards.all.filter((shard) => shard.status().role === "leader").length,
  }),
  async stop() {
    isWriting = false;
    await Promise.all(clients);
  },
  async read() {
    const parts = await Promise.all(shards.all.map((shard) => tally.on(shard, long).all()));
    return Object.fromEntries(parts.flatMap((times) => [...times]));
  },
  async close() {
    await host.close();
    process.channel.unref();
  },
};
async function answer({ call, argument }) {
  process.send({ answer: (await calls[call](argument)) ?? null });
}
process.on("message", (message) => void answer(message));
process.on("disconnect", () => process.exit(1));
process.send({ answer: null });
