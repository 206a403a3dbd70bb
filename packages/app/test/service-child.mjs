// A service with a job of one second and a writer. It prints what it does as JSON. It handles no signal,
// unless its first argument names an end of `ends.mjs` that does. A second argument hides the process.
import { createInterface } from "node:readline";
import { setImmediate as nextIteration, setTimeout as delay } from "node:timers/promises";
import { defaultStore, schedule } from "quorate";
import { hideProcess, prepareEnd } from "./ends.mjs";

const print = (line) => console.log(JSON.stringify(line));
const questions = createInterface({ input: process.stdin });
questions.on("close", () => process.kill(process.pid, "SIGKILL"));
watchStarvation();

const [endName, hidden] = process.argv.slice(2);
if (hidden !== undefined) hideProcess(() => print({ kind: "hidden" }));
const end = endName && prepareEnd(endName, async () => (await defaultStore()).close());
let isEnding = false;

// A process that loses its lease may lose a slot with it. Where none may be lost, the lease outlasts any
// stall of the machine.
const options = end === undefined ? {} : { ttlMs: 30_000 };
schedule(
  "* * * * * *",
  "report",
  ({ slot }) => print({ kind: "ran", slot, at: Date.now() }),
  options,
);

const store = await defaultStore();
async function answer() {
  const keys = [];
  for await (const { key } of store.list("keys/", { timeoutMs: 60_000 })) keys.push(key);
  const { id, role, origin, confState } = store.replica.status();
  const voters = [...confState.voters, ...confState.votersOutgoing];
  print({ kind: "state", keys, id, role, voters, origin: origin.id });
}
questions.on("line", (line) => void (line === "" ? answer() : endAt(JSON.parse(line))));
print({ kind: "ready" });

// An end is meant to hit a write now and then.
const pauseMs = (end === undefined ? 250 : 100) / (process.env.RATE_PERCENT / 100);
for (let count = 0; ; count++) {
  const key = `keys/${process.env.QUORATE_LISTEN}/${count}`;
  try {
    const from = Date.now();
    await store.put(key, count);
    print({ kind: "wrote", key, from, to: Date.now() });
    if (count % 5 === 0) await takeFence();
  } catch (error) {
    // A call may fail while its own store closes.
    if (isEnding) break;
    print({ kind: "failed", error: String(error), at: Date.now() });
  }
  await delay(pauseMs);
}

/** Ends this process at the `Moment` of `service.ts`. */
async function endAt({ afterSlotMs, iterationCount = 0, busyMs = 0 }) {
  if (afterSlotMs !== undefined) await delay(1000 - ((Date.now() - afterSlotMs) % 1000));
  for (let iteration = 0; iteration < iterationCount; iteration++) await nextIteration();
  // An exception must come from a callback: here it would be a rejection.
  setImmediate(() => {
    for (const from = performance.now(); performance.now() - from < busyMs;);
    isEnding = true;
    print({ kind: "ending", at: Date.now() });
    end();
  });
}

/** The clock is the machine's, so the times of all instances can be compared. */
async function takeFence() {
  const from = Number(process.hrtime.bigint());
  const lock = await store.tryLock("fenced");
  if (lock === undefined) return;
  print({ kind: "locked", fence: lock.fence, from, to: Number(process.hrtime.bigint()) });
  await lock.release();
}

/** Where timers are later than this process has computed, others have had the processor. */
function watchStarvation() {
  let usage = process.cpuUsage();
  let looks = [{ at: Date.now(), lostMs: 0 }];
  setInterval(() => {
    const [at, { user, system }] = [Date.now(), process.cpuUsage(usage)];
    const lostMs = Math.max(0, at - looks.at(-1).at - 50 - (user + system) / 1000);
    usage = process.cpuUsage();
    looks = [...looks.slice(-20), { at, lostMs }];
    if (looks.reduce((sum, look) => sum + look.lostMs, 0) < 250) return;
    print({ kind: "starved", from: looks[0].at, to: at });
    looks = [{ at, lostMs: 0 }];
  }, 50);
}
