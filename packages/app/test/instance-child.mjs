// An application that is configured by variables. It tells what happens to its instance, and answers the
// `commands` in its input. Its arguments add what applications have.
import cluster from "node:cluster";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { defaultStore, openStore, schedule } from "quorate";
import { hideProcess, prepareEnd } from "./ends.mjs";
import { OwnTarget } from "./own-target.mjs";

const has = (word) => process.argv.includes(word);
const say = (line) => process.stdout.write(`${line}\n`);
const sayEvent = ({ kind, origin, id }) => say(`${kind} ${origin} as ${id}`);
const saySlot = ({ slot, attempt }) => void say(`runs ${slot}/${attempt}`);
const nowMs = () => process.hrtime.bigint() / 1_000_000n;
const patiently = { timeoutMs: 120_000 };
/** The time to live of what the commands hold. By default it does not run out during a test. */
const ttlMs = Number(process.env.TTL_MS ?? 3_600_000);

if (has("hidden")) hideProcess(() => say("hidden"));
if (process.env.END !== undefined) {
  const end = prepareEnd(
    process.env.END,
    async () => has("storeless") || (await defaultStore()).close(),
  );
  process.on("SIGUSR2", () => {
    say("ending");
    setImmediate(() => end());
  });
  process.on("exit", (status) => say(`the first listener has seen ${status}`));
}
if (has("handler")) process.once("SIGTERM", () => say("draining"));
if (has("reloads")) process.once("SIGHUP", () => say("reloading"));
if (has("terminal")) {
  // What follows when a terminal is closed: a second signal, and writes that fail.
  process.on("SIGUSR2", () => {
    process.emit("SIGHUP", "SIGHUP");
    setImmediate(() => {
      process.kill(process.pid, "SIGHUP");
      process.stderr.emit("error", new Error("write EIO"));
    });
  });
}
if (has("next")) {
  // What the server of Next.js does when it has no requests.
  process.title = "next-server (v16)";
  process.on("SIGTERM", () => setImmediate(() => process.exit(143)));
}
if (has("passive")) {
  // What the package signal-exit does: it ends the process only if nobody else listens.
  const emitter = (globalThis[Symbol.for("signal-exit emitter")] = { count: 1 });
  process.on("SIGTERM", function onSignal(signal) {
    if (process.listenerCount(signal) !== emitter.count) return;
    say("cleaned up");
    process.off(signal, onSignal).kill(process.pid, signal);
  });
}

if (has("cluster") && cluster.isPrimary) {
  const worker = cluster.fork();
  worker.on("message", () => worker.disconnect());
  worker.on("exit", (status) => say(`the worker has ended with ${status}`));
} else if (has("storeless")) {
  process.on("exit", onLateExit);
  process.stdin.resume();
  say("ready");
} else {
  await serve().catch((/** @type {unknown} */ error) => {
    say(String(error));
    process.exitCode = 1;
  });
}

async function serve() {
  // A machine that stalls for a second or two causes no election in a group that is "calm".
  const open = has("calm")
    ? (options) => openStore({ discover: "local", dataDir: "calm", tickMs: 400, ...options })
    : defaultStore;
  const opening = open({
    onForming: sayEvent,
    ...(has("warnings") && { onError: ({ code, message }) => say(`warned ${code} ${message}`) }),
    ...(process.env.OWN_TARGET !== undefined && { backup: ownTarget(process.env.OWN_TARGET) }),
    ...(has("hooks") && {
      discover: () => [process.env.QUORATE_LISTEN],
      mayFound: (origin) => say(`asked for ${origin}`) || true,
    }),
  });
  if (has("job")) schedule("* * * * * *", "report", () => say("ran"));
  const store = await opening;
  if (has("copy")) {
    const copy = await import(pathToFileURL("dist/index.mjs").href);
    const onForming = ({ kind }) => say(`the copy has ${kind}`);
    await copy.openStore({
      discover: "local",
      dataDir: "of-the-copy",
      onForming,
      onError: () => {},
    });
  }
  const second =
    has("twice") &&
    (await openStore({ discover: "local", dataDir: "second", onForming: sayEvent }));
  if (process.env.END !== undefined) process.on("exit", onLateExit);
  say("ready");
  if (cluster.isWorker) return void process.send("ready");
  let watch;
  const commands = {
    put: (key) => store.put(key, "value", patiently).then(() => key),
    putLarge: (key) => putLarge(store, key),
    keys: async () => (await store.list("", patiently).toArray()).map(({ key }) => key).join(),
    watch: (key) => (watch = store.watch(key, patiently)).ready,
    change: () => watch.next().then(({ value }) => value.key, String),
    wasRestored: () => store.raw.status().restoredRevision !== undefined,
    voters: () => store.replica.status().voters.length,
    settledVoters() {
      const { voters, votersOutgoing } = store.replica.status().confState;
      return votersOutgoing.length === 0 ? voters.length : "joint";
    },
    addresses: () =>
      store.replica.members
        .list()
        .members.map(({ address }) => address)
        .join(),
    secondVoters: () => second.replica.status().voters.length,
    forming: () => JSON.stringify(store.replica.status().forming),
    late: () => defaultStore({ mayFound: () => false }).catch(String),
    close: () => store.close(),
    emitExit: () => process.emit("exit", 0),
    ...holdingCommands(store),
    ...failingCommands(store),
    ...workingCommands(store),
    ...limitingCommands(store),
    ...crowdingCommands(store),
  };
  const lines = createInterface({ input: process.stdin });
  if (!has("stays")) process.stdin.unref();
  for await (const line of lines) {
    const [number, name, word] = line.split(" ");
    say(`${number}: ${await commands[name](word)}`);
    if (name === "close" && !has("stays")) break;
  }
}

function limitingCommands(store) {
  const endings = {
    // oxlint-disable-next-line unicorn/no-process-exit -- this exit is what is tested
    exit: () => process.exit(),
    signal: () => process.kill(process.pid),
    idle: () => process.stdin.unref(),
  };
  const limit = { limit: 1e6, windowMs: 3_600_000, tolerance: 0.1, ...patiently };
  return {
    /** Ends the process right after a call that it has answered without the group. */
    async limitUntil(how) {
      for (let count = 1; ; count++) {
        const call = store.rateLimit("hits", limit);
        if (await Promise.race([call, Promise.resolve(false)])) {
          if (how !== "answered") process.nextTick(endings[how]);
          return count;
        }
        await call;
      }
    },
    tolerance: () => JSON.stringify(store.status().tolerance ?? null),
    async limited() {
      const shareCount = await store.count("_quorate/limits/", patiently);
      return `${(await store.get("hits", patiently)).value} calls, ${shareCount} shares`;
    },
  };
}

/** What an application does that has more visitors than file descriptors. */
function crowdingCommands(store) {
  const files = [];
  let taking;
  let isWriting = false;
  function take() {
    try {
      for (;;) files.push(openSync(process.execPath, "r"));
    } catch (error) {
      if (error.code !== "EMFILE") throw error;
    }
  }
  async function write() {
    for (let count = 0; isWriting; count++) {
      const key = `carts/${process.pid}/${count}`;
      await store.put(key, "x".repeat(20_000)).then(
        () => say(`stored ${key}`),
        () => say(`has not stored ${key}`),
      );
      await delay(50);
    }
  }
  return {
    // New visitors take each descriptor that becomes free.
    useUpFiles() {
      take();
      taking = setInterval(take, 10);
    },
    freeFiles() {
      clearInterval(taking);
      for (const file of files.splice(0)) closeSync(file);
    },
    writeCarts() {
      isWriting = true;
      void write();
    },
    stopCarts: () => (isWriting = false),
  };
}

function ownTarget(directory) {
  let hasThread = false;
  process.on("worker", () => (hasThread = true));
  return new OwnTarget(directory, () => hasThread && say("the target is called beside a thread"));
}

/** Leaves some megabytes in the history, so that a snapshot has many chunks. */
async function putLarge(store, key) {
  for (let count = 0; count < 12; count++) await store.put(key, "x".repeat(250_000), patiently);
  return key;
}

/** With the word "gate", this listener runs until the test has made a file that is named after the process. */
function onLateExit(status) {
  say(`the last listener has seen ${status}`);
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  if (has("gate")) while (!existsSync(String(process.pid))) Atomics.wait(sleeper, 0, 0, 10);
}

function holdingCommands(store) {
  async function lead({ signal }) {
    say("leads");
    await once(signal, "abort");
    say("leads no more");
  }
  return {
    lock: async (name) => {
      const { signal } = await store.lock(name, { ttlMs, timeoutMs: Infinity });
      signal.addEventListener("abort", () => has("warnings") && say(`lost ${signal.reason.code}`));
      return name;
    },
    isFree: async (name) => (await store.tryLock(name, { ttlMs })) !== undefined,
    candidates: (name) => store.count(`_quorate/leaders/${name}/`, patiently),
    lead: (name) => void store.lead(name, lead, { ttlMs }).catch(() => {}),
    lease: async (key) => {
      const lease = await store.lease({ ttlMs, ...patiently });
      return store.put(key, "value", { lease, ...patiently }).then(() => key);
    },
    status: (field) => store.replica.status()[field],
    takeOver: () => store.replica.transferLeadership(store.replica.id, patiently).catch(String),
  };
}

/** The times that these print are those of the machine's monotonic clock, which all its processes share. */
function workingCommands(store) {
  async function write() {
    for (let count = 0; ; count++) {
      const [key, startMs] = [`${process.pid}/${count}`, nowMs()];
      const outcome = await store.put(key, "value").then(
        () => "acknowledged",
        () => "refused",
      );
      say(`${outcome} ${key} ${startMs} ${nowMs()}`);
      await delay(250, undefined, { ref: false });
    }
  }
  return {
    hasSaved: (index) => store.replica.status().forming.backup.index >= Number(index),
    work: () => void write(),
    hold: async (name) => {
      const { signal, fence } = await store.lock(name, { ttlMs, ...patiently });
      signal.addEventListener("abort", () => say(`has lost ${name} ${nowMs()}`));
      return fence;
    },
    // It schedules a job for these seconds of each minute.
    schedule: (seconds) => void store.schedule(`${seconds} * * * * *`, "slots", saySlot),
    jobs: async () => (await store.jobs(patiently)).length,
  };
}

function failingCommands(store) {
  const kept = [];
  return {
    hang: () =>
      void setImmediate(() => {
        say("hangs");
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      }),
    break: (how) => {
      store.replica.subscribe(
        ({ kind, error }) => kind === "failed" && say(`failed ${error.code}`),
      );
      // The agent `thread-faults.mjs` listens for this.
      process.emit("fault", how);
    },
    attempt: (key) =>
      store.put(key, "value", patiently).then(
        () => key,
        ({ code }) => code,
      ),
    attemptBriefly: (key) =>
      store.put(key, "value", { timeoutMs: 2000 }).then(
        () => key,
        ({ code }) => code,
      ),
    reopen: async (key) => (await (await defaultStore()).get(key, patiently)).value,
    // It keeps so many mebibytes on the application's heap.
    hoard: (count) => {
      while (kept.length < count * 16) kept.push(Array.from({ length: 8192 }, () => 0.5));
    },
    clear: () => store.delete({ prefix: "fill/" }, patiently),
    // It writes long keys, which live on the store's heap, until one is refused.
    fill: async () => {
      for (let count = 0; ;) {
        const keys = Array.from({ length: 256 }, () => `fill/${count++}/`.padEnd(1000, "x"));
        const puts = await Promise.allSettled(keys.map((key) => store.put(key, 0, patiently)));
        const refusal = puts.find(({ status }) => status === "rejected")?.reason;
        if (refusal !== undefined) return `${refusal.code} ${refusal.message}`;
      }
    },
  };
}
