// A replica of typed state with default options, in plain JavaScript over the built package. It loads 400,000
// orders, writes past the index 4096, and prints as JSON what became of the digest and of the writes.
//
// Arguments: its data directory, and its address.
import { replicated, startReplica } from "quorate";

const [dataDir, address] = process.argv.slice(2);

function place({ all }, count) {
  while (count-- > 0) all.set(all.size, { buyer: `buyer-${all.size}`, lines: [{ count: 1 }] });
}

const orders = replicated({ initial: () => ({ all: new Map() }), commands: { place } });
const replica = await startReplica({
  id: 1,
  cluster: { 1: address },
  dataDir,
  stateMachine: orders,
});
const shop = orders.on(replica, { timeoutMs: 120_000 });

async function writeUpTo(index) {
  while (replica.status().appliedIndex < index) {
    const length = Math.min(100, index - replica.status().appliedIndex);
    await Promise.all(Array.from({ length }, () => shop.place(1)));
  }
}

await writeUpTo(2100);
for (let round = 0; round < 50; round++) await shop.place(8000);
await writeUpTo(4096);
// A count of writes does not depend on the speed of the machine, as their duration would.
let duringCount = 0;
while (replica.status().digest.index < 4096) {
  await shop.place(1);
  duringCount++;
}
console.log(JSON.stringify({ duringCount }));
await replica.close();
