import { join } from "node:path";
import type { ProcessGroup } from "../processes/group.ts";
import { root } from "../tree.ts";
import { freeAddresses, type Served, untilReady, withNodes, type Work } from "./group.ts";

/**
 * An instance of a shop with five jobs, one of which fails once the key `mail/down` exists. It mounts the
 * dashboard, and names its machine as a container would be named.
 */
const program = `
const [host, port] = process.argv.slice(1);
(await import("node:os")).default.hostname = () => host;
const { setTimeout: sleep } = await import("node:timers/promises");
const { createServer } = await import("node:http");
const { defaultStore } = await import("quorate");
const { createDashboard } = await import("quorate/server");
const store = await defaultStore();
createServer(createDashboard(store, { access: () => "change" })).listen(port, "127.0.0.1");
const work = (ms) => () => sleep(ms * (0.5 + Math.random()));

store.schedule("0 3 * * *", "daily report", work(2000));
store.schedule("*/4 * * * * *", "expire carts", work(120));
store.schedule("0 8 * * Mon", "newsletter", work(900));
store.schedule("*/3 * * * * *", "refresh prices", work(600));
store.schedule("*/5 * * * * *", "send invoices", async () => {
  const isDown = (await store.get("mail/down")) !== undefined;
  await work(isDown ? 1500 : 500)();
  if (isDown) throw new Error("connect ETIMEDOUT mail:587");
});
await store.put("config/" + host, "x".repeat(900_000), { timeoutMs: 600_000 });
await store.join("api", { port: 3000 });
void store.lead("importer", () => new Promise(() => {}));
void store.lock("migrate", { timeoutMs: 600_000 });
`;

/** Runs `work` with three instances of the shop, which have formed a group with backups. */
export function withApplication(work: Work): Promise<void> {
  return withNodes(startShop, work);
}

/** Starts them, and waits until all are ready. */
export async function startShop(processes: ProcessGroup): Promise<Served[]> {
  const [folder, backups] = [processes.directory(), processes.directory()];
  const addresses = await freeAddresses(6);
  const peers = addresses.slice(3);
  const instances = addresses.slice(0, 3).map((http, offset): Served => {
    const host = `shop-${offset + 1}`;
    const env = {
      QUORATE_DISCOVER: peers.join(),
      QUORATE_LISTEN: peers[offset] ?? "",
      QUORATE_SECRET: "only-for-the-pictures-of-the-manual-and-nothing-else",
      // Another thread would see the real name of this machine.
      QUORATE_THREAD: "0",
      QUORATE_DATA_DIR: join(folder, host),
      QUORATE_BACKUP: backups,
      QUORATE_ON_LOSS: "auto",
    };
    const args = ["--input-type=module", "--eval", program, host, http.split(":")[1] ?? ""];
    return { url: `http://${http}/`, process: processes.node(args, { cwd: root, env }) };
  });
  for (const { url } of instances) await untilReady(url);
  return instances;
}
