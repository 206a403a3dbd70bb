// While the disks of a group hang, its event loop runs and its heartbeats flow. See stall-disk.mjs.
import { existsSync, mkdirSync, rmdirSync } from "node:fs";
import { closeGroup, startGroup, until } from "./group.mjs";

// A leader whose disk hangs for four election timeouts resigns.
const members = await startGroup(() => ({ tickMs: 200 }));
for (const { increment } of members) await increment();
const leader = () => members.find(({ replica }) => replica.status().role === "leader");
await until(leader);
const { replica, increment } = leader();
const follower = members.find((member) => member.replica !== replica).replica;

for (const { dataDir } of members) mkdirSync(`${dataDir}.stalled`);
let isStalled = true;
const written = increment().then(() => (isStalled ? "written too soon" : "then written"));
await until(() => members.some(({ dataDir }) => existsSync(`${dataDir}.held`)));
let heartbeats = 0;
for (; heartbeats < 5; heartbeats++) {
  const since = performance.now();
  await until(() => {
    const { heardAgoMs } = follower.status().peers.find(({ id }) => id === replica.id);
    return heardAgoMs < performance.now() - since;
  });
}
isStalled = false;
for (const { dataDir } of members) rmdirSync(`${dataDir}.stalled`);
console.log(`heard ${heartbeats} heartbeats, ${await written}`);
await closeGroup(members);
