// A program that takes all threads of the pool of Node.js when it is told to, and answers the commands in its input.
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { defaultStore, replicated, startHost, startReplica } from "quorate";

const [kind, address] = process.argv.slice(2);
const say = (line) => process.stdout.write(`${line}\n`);
const onError = ({ message }) => say(`warned ${message}`);
const patiently = { timeoutMs: 120_000 };
const fixed = { id: 1, cluster: { 1: address }, dataDir: "data", onError };
const counter = replicated({ initial: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });

const kinds = {
  async store() {
    const store = await defaultStore({ onError });
    const hold = (granted) => (lock) => {
      granted();
      return new Promise((lost) => lock.signal.addEventListener("abort", lost));
    };
    return {
      write: () => store.put("key", Math.random(), patiently),
      // These fill several segments of the log.
      async writeMuch() {
        for (let n = 0; n < 40; n++) await store.put(`${n % 4}`, "x".repeat(500_000), patiently);
      },
      async lead() {
        const { replica } = store;
        while (replica.status().role !== "leader") {
          await replica.transferLeadership(replica.id).catch(() => delay(200));
        }
      },
      snapshot: () => store.replica.snapshot(patiently),
      trySnapshot: () => store.replica.snapshot(patiently).catch(({ message }) => say(message)),
      lock: () =>
        new Promise((granted) => {
          const options = { ttlMs: 60_000 };
          void store.withLock("lock", hold(granted), options).catch(() => say("lost"));
        }),
    };
  },
  async replica() {
    const replica = await startReplica({ ...fixed, stateMachine: counter });
    return { write: () => counter.on(replica, patiently).add() };
  },
  async host() {
    const host = await startHost(fixed);
    const shards = await host.shards("counters", { count: 1, stateMachine: counter });
    return { write: () => counter.on(shards.of("key"), patiently).add() };
  },
};

// A read of an empty pipe holds a thread as a hash does, but takes no processor time, and lasts.
const pipe = `pipe-${process.pid}`;
execFileSync("mkfifo", [pipe]);
const fd = fs.openSync(pipe, "r+");
const files = [];
const commands = {
  ...(await kinds[kind]()),
  fill() {
    for (let n = 0; n < 4; n++) fs.read(fd, Buffer.alloc(1), 0, 1, null, () => say("released"));
  },
  useUpFiles() {
    try {
      for (;;) files.push(fs.openSync(process.execPath, "r"));
    } catch (error) {
      if (error.code !== "EMFILE") throw error;
    }
  },
  freeFiles: () => files.splice(0).forEach((file) => fs.closeSync(file)),
  release: () => fs.writeSync(fd, "1234"),
  keepWriting: () => void setInterval(() => commands.write().catch(() => {}), 300),
};
say("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [number, name] = line.split(" ");
  await commands[name]();
  say(`${number}: done`);
}
