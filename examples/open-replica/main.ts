// Runs three replicas on the disk and the network of this folder. docs/guides/open-replica.md explains both.
import { mkdir } from "node:fs/promises";
import { type Entry, lockDirectory, NodeClock, NodeRandom, openReplica, RaftError } from "quorate";
import { folderDisk } from "./disk.ts";
import { SocketNetwork } from "./network.ts";

const addresses = new Map([
  [1, "127.0.0.1:7001"],
  [2, "127.0.0.1:7002"],
  [3, "127.0.0.1:7003"],
]);

async function open(id: number) {
  const folder = `data/${id}`;
  await mkdir(folder, { recursive: true, mode: 0o700 });
  let count = 0;
  return openReplica({
    id,
    voters: [1, 2, 3],
    addresses,
    clusterId: "counter",
    stateMachine: {
      apply: (entries: readonly Entry[]) => entries.map(() => Buffer.from(String(++count))),
      query: () => count,
    },
    disk: folderDisk(folder),
    lockDisk: () => lockDirectory(folder),
    network: new SocketNetwork(id, "counter", addresses),
    clock: new NodeClock(),
    random: new NodeRandom(),
    callTimeoutMs: 30_000,
  });
}

const [first, second, third] = await Promise.all([open(1), open(2), open(3)]);
await first.propose("count");
await open(3).catch((error: unknown) => {
  if (!(error instanceof RaftError)) throw error;
  console.log(`second opener: ${error.code}`); // => second opener: locked
});
await third.close();
const restarted = await open(3);
console.log(`count: ${(await restarted.read(undefined)).answer}`); // => count: 1
await Promise.all([first.close(), second.close(), restarted.close()]);
