// A host with shards, whose clients write until they are told to stop. It does what its parent asks by IPC.
import { setTimeout as delay } from "node:timers/promises";

const {
  run,
  count,
  steadyCount = 4,
  library = "quorate",
  ...options
} = JSON.parse(process.argv[2]);
const { RaftError, replicated, startHost } = await import(library);
const definition = {
  initial: () => ({ times: new Map() }),
  commands: { add: ({ times }, key) => void times.set(key, (times.get(key) ?? 0) + 1) },
  queries: { all: ({ times }) => times },
};
const roomTally = replicated(definition);
// A rehearsal adds a read and two runs to each command. It is enough that the room has those.
const tally = replicated({ ...definition, rehearse: false });
// Small logs, so that a new copy gets a snapshot.
const limits = { snapshotEveryCount: 20, snapshotTailCount: 5, digestEveryCount: 16 };
const host = await startHost({
  ...options,
  limits,
  groups: (name) => (name === "room" ? { stateMachine: roomTally } : undefined),
  onError: (error) => process.send({ error: String(error) }),
});
const shards = await host.shards("tallies", { count, stateMachine: tally });

let isWriting = true;
let number = 0;
// The clients write in a burst at the start and on request, and otherwise leave the processor to the hosts.
const burstCount = 32;
let burstEnd = burstCount;
// Each client has a function here that ends its rest.
const wakers = [];
const clients = Array.from({ length: 4 }, async (_, client) => {
  while (isWriting) {
    const key = `${run} ${++number}`;
    const startMs = performance.now();
    try {
      await tally.on(shards.of(key)).add(key);
      process.send({ acknowledged: key });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      if (error.outcome === "not-applied") process.send({ refused: key });
    }
    // The slower the machine, the longer the rest.
    const restMs = 750 + Math.min(4000, 8 * (performance.now() - startMs));
    await delay(50);
    if (!isWriting || number < burstEnd) continue;
    await new Promise((wake) => {
      wakers[client] = wake;
      if (client < steadyCount) setTimeout(wake, restMs).unref();
    });
  }
});

const long = { timeoutMs: 120_000 };
let room;
const calls = {
  burst() {
    burstEnd = number + burstCount;
    for (const wake of wakers) wake?.();
  },
  status: () => host.status(),
  add: (member) => host.members.add(member, long),
  drain: (id) => host.members.drain(id, long),
  share: () => ({
    copies: host.status().groups.filter(({ state }) => state === "running").length,
    leaders: shards.all.filter((shard) => shard.status().role === "leader").length,
  }),
  async openRoom(hosts) {
    room = await host.replica("room", { stateMachine: roomTally, hosts, ...long, create: true });
    return host.status().groups.find(({ name }) => name === "room").id;
  },
  addToRoom: (key) =>
    roomTally
      .on(room, long)
      .add(key)
      .then(
        () => "acknowledged",
        (error) => error.code,
      ),
  readRoom: async () => [...(await roomTally.on(room, long).all()).keys()],
  removeRoom: () => host.remove("room", long),
  async stop() {
    isWriting = false;
    for (const wake of wakers) wake?.();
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
