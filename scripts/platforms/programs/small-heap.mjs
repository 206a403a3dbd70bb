// With an old generation of 48 MiB, a state machine and a store on either thread fill up, answer `busy`, and go on.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { openStore, startReplica } from "quorate";
import { freePorts } from "quorate/testing";
import { heapBytesMax } from "./process-memory.mjs";

const mebi = 2 ** 20;
const options = () => ({ dataDir: mkdtempSync("data-"), callTimeoutMs: 150_000 });

/** Writes with `count` callers until one is refused. */
async function fill(count, write) {
  let [number, refusal] = [0, undefined];
  const caller = async () => {
    while (refusal === undefined) await write(number++).catch((error) => (refusal ??= error));
  };
  await Promise.all(Array.from({ length: count }, caller));
  assert.match(refusal.message, /^busy: there is no memory .* next to none left/);
  return number;
}

async function fillStore(thread) {
  const warnings = [];
  const store = await openStore({ ...options(), thread, onError: (error) => warnings.push(error) });
  const key = (number) => String(number).padEnd(1000, "k");
  assert.ok((await fill(200, (number) => store.put(key(number), "v"))) > 4000);
  assert.equal((await store.get(key(0))).value, "v");
  await store.delete(key(0));
  await store.close();
  assert.doesNotMatch(warnings.join(), /application's thread/);
}

async function fillState() {
  const texts = [];
  const stateMachine = {
    apply: (entries) =>
      entries.map(({ data }) => {
        texts.push(Buffer.from(data).toString());
        return new Uint8Array(0);
      }),
    query: () => texts.length,
  };
  const cluster = { 1: `127.0.0.1:${(await freePorts(1))[0]}` };
  const replica = await startReplica({
    ...options(),
    id: 1,
    cluster,
    stateMachine,
    leadsAlone: true,
  });
  await fill(20, () => replica.propose("t".repeat(20_000)));
  assert.ok((await replica.read()).answer > 200);
  await replica.close();
  texts.length = 0;
}

/** What `code` prints in a new process of Node.js. */
function printed(code, flags, inherited = "") {
  const env = { ...process.env, NODE_OPTIONS: inherited, FORCE_COLOR: "0" };
  return Number(execFileSync(process.execPath, [...flags, "-e", code], { env }));
}

assert.equal(heapBytesMax(), 48 * mebi);
if (process.versions.deno === undefined) {
  const url = JSON.stringify(new URL("process-memory.mjs", import.meta.url));
  const own = `import(${url}).then((memory) => console.log(memory.heapBytesMax()))`;
  const limits = "{ eval: true, resourceLimits: { maxOldGenerationSizeMb: 64 } }";
  assert.equal(
    printed(`new worker_threads.Worker(${JSON.stringify(own)}, ${limits})`, []),
    64 * mebi,
  );
  assert.equal(printed(own, ["--max-heap-size=88"], "--max-semi-space-size=5"), 64 * mebi);
  // A flag for the old generation leaves the young one as it is, which shows how V8 divides a heap by itself.
  const whole = "console.log(v8.getHeapStatistics().heap_size_limit)";
  const youngBytes = printed(whole, ["--max-old-space-size=64"]) - 64 * mebi;
  assert.ok(printed(own, []) <= printed(whole, []) - youngBytes);
}
await fillState();
await fillStore(false);
await fillStore(true);
console.log("busy thrice, and alive");
