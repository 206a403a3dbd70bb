// An application that counts, and handles no error. Its first argument says how it opens the store.
// With the variable ENDING, it deletes its directory after one write, and then closes the store or just exits.
import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { defaultStore, openStore } from "quorate";
import { createDashboard } from "quorate/server";

const [way, pauseMs, patience] = process.argv.slice(2);
const options = patience === "patient" ? { timeoutMs: 120_000 } : {};
const say = (line) => process.stdout.write(`${line}\n`);
const store = await (way === "lone" ? openStore({ dataDir: "quorate-data" }) : defaultStore());

// SIGUSR2 asks whether the store is ready.
const dashboard = createDashboard(store);
process.on("SIGUSR2", () => void dashboard.isReady().then((isReady) => say(`ready ${isReady}`)));

say(`found ${(await store.get("count", { timeoutMs: 120_000 }))?.value ?? 0}`);
for (;;) {
  say(`counted ${await store.increment("count", 1, options)}`);
  if (process.env.ENDING !== undefined) {
    rmSync("quorate-data", { recursive: true, maxRetries: 100, retryDelay: 0 });
    if (process.env.ENDING === "close") await store.close();
    // oxlint-disable-next-line unicorn/no-process-exit -- the test is about this exit
    process.exit();
  }
  if (pauseMs !== "0") await delay(Number(pauseMs));
}
