// An application whose store fails for good. Its arguments say how it opens the store, and what it does then.
import { execFileSync } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { defaultStore, openStore, schedule } from "quorate";

const has = (word) => process.argv.includes(word);
const say = (line) => process.stdout.write(`${line}\n`);
const address = process.env.ADDRESS;
const onError = has("logs") ? ({ code }) => say(`warned ${code}`) : undefined;

function open() {
  if (has("lone")) return openStore({ dataDir: "data" });
  if (has("fixed")) return openStore({ id: 1, cluster: { 1: address }, dataDir: "data" });
  if (has("instance")) return openStore({ discover: "local", dataDir: "data" });
  return defaultStore({ onError });
}

if (has("job")) schedule("0 0 1 1 *", "report", () => {});
const store = await open();
await store.put("key", "value", { timeoutMs: 120_000 });
// The metrics listen to the replica, which must not pass for the application's doing.
if (has("measured")) await (await fetch(`http://${address}/metrics`)).text();
if (has("listened")) store.replica.subscribe(() => {})();
if (has("listens")) {
  const unsubscribe = store.replica.subscribe(({ kind }) => kind === "failed" && unsubscribe());
}
// This stands for a server, which keeps the process running.
const serving = setInterval(() => {}, 1000);

// The agent `thread-faults.mjs` listens for the event. With the limit, the system refuses every write to the log.
if (has("thread")) process.emit("fault", "throw");
else execFileSync("prlimit", [`--pid=${process.pid}`, "--fsize=0:"]);
for (let count = 0; store.replica.status().state !== "failed"; count++) {
  if (count === 1200) throw new Error("the store does not fail");
  store.put("key", "value").catch(() => {});
  await delay(100);
}
say("failed");
if (has("closes")) await store.close().catch(() => {});
if (has("closesReplica")) await store.replica.close().catch(() => {});
if (has("listensLate")) await delay(2000).then(() => store.replica.subscribe(() => {}));
if (has("reopens")) {
  execFileSync("prlimit", [`--pid=${process.pid}`, "--fsize=unlimited:"]);
  const again = await openStore({ discover: "local", dataDir: "other" });
  await again.put("key", "value", { timeoutMs: 120_000 });
  await again.close();
}
if (!has("job")) {
  await delay(25_000);
  say("outlived");
}
clearInterval(serving);
