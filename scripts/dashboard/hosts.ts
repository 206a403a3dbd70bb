import { join } from "node:path";
import type { ProcessGroup } from "../processes/group.ts";
import { root } from "../tree.ts";
import { freeAddresses, type Served, withNodes, type Work } from "./group.ts";

/** One host of a shop with 128 groups, a few of which are busy. It serves the page once it has all. */
const program = `
const [id, dataDir, http, ...peers] = process.argv.slice(1);
const { createServer } = await import("node:http");
const { setTimeout: sleep } = await import("node:timers/promises");
const { replicated, startHost } = await import("quorate");
const { createDashboard } = await import("quorate/server");

const tally = replicated({ initial: () => ({ count: 0 }), commands: { add: (state) => ++state.count } });
const cluster = Object.fromEntries(peers.map((address, offset) => [offset + 1, address]));
const settings = { clusterId: "shop", cluster, dataDir, tickMs: 500, onError() {} };
const host = await startHost({ id: Number(id), ...settings });
const options = { stateMachine: tally, create: true, timeoutMs: 600_000 };
const [orders, , carts] = await Promise.all([
  host.replica("orders", options),
  host.replica("prices", options),
  host.shards("carts", { ...options, count: 126 }),
]);
createServer(createDashboard(host, { access: () => "read" })).listen(http.split(":")[1], "127.0.0.1");
process.send("serving");
for (;;) {
  const busy = [orders, carts.of(Math.floor(40 * Math.random() ** 2))];
  await Promise.allSettled([...busy.map((group) => tally.on(group).add()), sleep(200)]);
}
`;

/** Runs `work` with a browser and four new hosts that serve the page, and then ends all of them. */
export function withHosts(work: Work): Promise<void> {
  return withNodes(startHosts, work);
}

async function startHosts(processes: ProcessGroup): Promise<Served[]> {
  const folder = processes.directory();
  const addresses = await freeAddresses(8);
  const hosts = addresses.slice(0, 4).map((http, offset): Served => {
    const id = String(offset + 1);
    const words = [id, join(folder, id), http, ...addresses.slice(4)];
    const child = processes.fork(["--input-type=module", "--eval", program, ...words], {
      cwd: root,
    });
    return { url: `http://${http}/`, process: child };
  });
  await Promise.all(hosts.map((host) => host.process.nextMessage(undefined, 600_000)));
  return hosts;
}
