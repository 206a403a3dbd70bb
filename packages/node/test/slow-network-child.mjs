// This is one replica with default options, whose state is the total length of its commands. Its argument
// has its options as JSON. It answers each message, which names one of `calls`.
import { setTimeout as sleep } from "node:timers/promises";
import { startReplica } from "quorate";

const patient = { timeoutMs: 60_000 };
let total = 0;
let leaderChangeCount = 0;

const replica = await startReplica({
  ...JSON.parse(process.argv[2]),
  stateMachine: {
    apply: (entries) =>
      entries.map(({ data }) => {
        total += data.length;
        return new Uint8Array(0);
      }),
    query: () => total,
  },
});
replica.subscribe(({ kind }) => {
  if (kind === "leader-changed") leaderChangeCount++;
});

const calls = {
  write: (bytes) => replica.propose(Buffer.alloc(bytes), patient),
  async readUntil(bytes) {
    while ((await replica.read(undefined)).answer < bytes) await sleep(50);
  },
  catchUp: () => replica.read(undefined, patient),
  look: () => {},
};

async function answer({ call, bytes }) {
  await calls[call](bytes);
  const { leader, term } = replica.status();
  process.send({ leader, term, total, leaderChangeCount });
}

process.on("message", (message) => void answer(message));
await calls.catchUp();
process.send({});
