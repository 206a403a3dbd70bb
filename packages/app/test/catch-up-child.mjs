// This is one member of a store, which has its own thread. Its argument has its options as JSON. It answers
// each message, which names one of `calls`, with the id of its leader.
import { openStore } from "quorate";

const store = await openStore(JSON.parse(process.argv[2]));
const patient = { timeoutMs: 120_000 };

const calls = {
  async writeMuch() {
    for (let left = 240; left > 0; left--) {
      await store.put(`large/${left % 10}`, "x".repeat(100_000), patient);
    }
  },
  keepWriting() {
    setInterval(() => void store.put("small", "x", patient).catch(() => {}), 200);
  },
  read: () => store.get("small", patient),
};

async function answer(call) {
  await calls[call]();
  process.send({ leader: store.replica.status().leader });
}

process.on("message", (call) => void answer(call));
process.send({});
