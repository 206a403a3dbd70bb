import type { ProcessGroup } from "../processes/group.ts";
import { root } from "../tree.ts";

/** A shop with five jobs, one of which begins to fail. It names its host as a container would be named. */
const program = `
const [host, ...endpoints] = process.argv.slice(1);
(await import("node:os")).default.hostname = () => host;
const { setTimeout: sleep } = await import("node:timers/promises");
const { connectStore } = await import("quorate");
const store = await connectStore({ endpoints, onError() {} });
const work = (ms) => () => sleep(ms * (0.5 + Math.random()));

store.schedule("0 3 * * *", "backup", work(2000));
store.schedule("*/4 * * * * *", "expire carts", work(120));
store.schedule("0 8 * * Mon", "newsletter", work(900));
store.schedule("*/3 * * * * *", "refresh prices", work(600));
store.schedule("*/5 * * * * *", "send invoices", async () => {
  const { value } = await store.update("invoices/runs", (count = 0) => count + 1);
  await work(value > 7 ? 1500 : 500)();
  if (value > 7) throw new Error("connect ETIMEDOUT mail:587");
});
await store.join("api", { port: 3000 });
void store.lead("importer", () => new Promise(() => {}));
void store.lock("migrate", { timeoutMs: 600_000 });
`;

/** Starts three processes of an application, as clients of `endpoints`. */
export function startApplication(processes: ProcessGroup, endpoints: readonly string[]): void {
  for (const host of ["shop-1", "shop-2", "shop-3"]) {
    const args = ["--input-type=module", "--eval", program, host, ...endpoints];
    processes.node(args, { cwd: root, showsOutput: true });
  }
}
