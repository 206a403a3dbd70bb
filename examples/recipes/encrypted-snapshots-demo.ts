import { randomBytes } from "node:crypto";
import { replicated, startReplica } from "quorate";
import { encrypted } from "./encrypted-snapshots.ts";

const notes = replicated({
  initial: () => ({ text: "" }),
  commands: { write: (state, text: string) => void (state.text = text) },
  queries: { read: (state) => state.text },
});
const key = randomBytes(32); // In production, all replicas read the same key from a secret.
const start = () =>
  startReplica({
    id: 1,
    cluster: { 1: "127.0.0.1:7001" },
    dataDir: "data",
    stateMachine: { newStateMachine: (clock) => encrypted(notes.newStateMachine(clock), key) },
  });

const first = await start();
await notes.on(first).write("a secret");
await first.snapshot();
await first.close();

const second = await start();
console.log(await notes.on(second).read()); // => a secret
await second.close();
