import { freePorts } from "@quorate/node";
import { type TestContext, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { until } from "../../node/test/until.ts";

/**
 * What every program begins with. `later` runs something after a time in which the process would have ended,
 * were nothing to keep it.
 */
const prelude = `
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connectStore, defaultStore, openStore, schedule, startReplica } from "quorate";
const { DIRECTORY: dataDir, ADDRESSES } = process.env;
const [first, second] = ADDRESSES.split(",");
const say = (word) => process.stdout.write(word + "\\n");
const later = (then) => void setTimeout(then, 400).unref();
`;

/** Starts programs that share a directory and three addresses. */
async function machine(context: TestContext) {
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const processes = testProcesses(context);
  const directory = processes.directory();
  const start = (program: string, variables: Record<string, string> = {}) => {
    const places = { DIRECTORY: directory, QUORATE_DATA_DIR: directory };
    const env = { ...places, ADDRESSES: addresses.join(), ...variables };
    const args = ["--input-type=module", "-e", prelude + program];
    const started = processes.node(args, { cwd: import.meta.dirname, env, input: "open" });
    return Object.assign(started, {
      /** All that it has printed, and how it has ended. */
      end: started.exited.then(({ status }): string => `${started.output}status ${String(status)}`),
    });
  };
  return { addresses, start };
}

/** Each step would end the program early, with status 13, if it did not keep the process alive. */
const waits = `
const mirror = await store.mirror("");
const watch = store.watch("a");
later(() => store.put("a", 1));
say((await watch.next()).value.kind);
watch.close();
const raw = await store.raw.watch({ key: "b" });
await store.put("b", 1, { ttlMs: 400 });
while ((await raw.next()).changes.at(-1)?.kind !== "delete");
raw.close();
await store.get("a", { atLeast: 1000, timeoutMs: 400 }).catch(() => say("gave up"));
const lease = await store.lease();
later(() => lease.revoke());
await once(lease.signal, "abort");
const lock = await store.lock("lock");
later(() => lock.release());
await once(lock.signal, "abort");
const broken = await store.lock("lock");
later(() => store.delete(broken.key));
await once(broken.signal, "abort");
await store.withLock("lock", () => new Promise(later));
const stop = new AbortController();
later(() => stop.abort());
await store.lead("leader", ({ signal }) => once(signal, "abort"), { signal: stop.signal });
const presence = await store.join("present");
await new Promise(later);
await presence.leave();
const job = store.schedule("0 0 0 1 1 * 2999", "job", () => {});
await new Promise(later);
await job.stop();
await store.put("long", 1, { ttlMs: 86_400_000 });
void store.update("c", () => 1).then(() => say("updated " + mirror.get("c")));
`;
const waited = "put\ngave up\nupdated 1\nstatus 0";

test.concurrent.for([
  "{ dataDir }",
  "{ inMemory: true }",
  "{ dataDir, id: 1, cluster: { 1: first } }",
])("a store with %s keeps its program alive until nothing is left", async (options, context) => {
  const { start } = await machine(context);
  const program = start(`const store = await openStore(${options});
    await store.replica.read({ key: Uint8Array.of(1) }, { atLeast: 1000, timeoutMs: 400 }).catch(() => {});
    await store.replica.snapshot();
    ${waits}`);
  context.expect(await program.end).toBe(waited);
});

test.concurrent.for(["", "await store.close();"])(
  "so does the only member of the default store, on its thread: %s",
  async (last, context) => {
    const { start, addresses } = await machine(context);
    const program = start(
      `let threadCount = 0;
      process.on("worker", () => threadCount++);
      const store = await defaultStore();
      say(threadCount);
      ${waits.replace("void store.update", last === "" ? "$&" : "await store.update")}
      ${last}`,
      { QUORATE_CLUSTER: addresses[0] ?? "" },
    );
    context.expect(await program.end).toBe(`1\n${waited}`);
  },
);

test.concurrent("so does a client, while a store that serves it stays", async (context) => {
  const { start, addresses } = await machine(context);
  const [QUORATE_CLUSTER = "", QUORATE_HTTP = ""] = addresses;
  const server = start(`await defaultStore(); say("up");`, { QUORATE_CLUSTER, QUORATE_HTTP });
  await until("it serves", () => server.output === "up\n");
  const program = start(`const store = await connectStore({ endpoints: ["http://" + second] });
    ${waits}`);
  context.expect(await program.end).toBe(waited);
});

test.concurrent("mirrors outlast a restart, and let a client end without a server", async (context) => {
  const { start, addresses } = await machine(context);
  const [QUORATE_CLUSTER = "", QUORATE_HTTP = ""] = addresses;
  const serve = (value: number) =>
    start(`await (await defaultStore()).put("a/n", ${value});`, { QUORATE_CLUSTER, QUORATE_HTTP });
  const first = serve(1);
  const program = start(`const endpoints = ["http://" + second];
    const store = await connectStore({ endpoints, timeoutMs: 60_000, onError() {} });
    const [mirror] = await Promise.all(["a/", "b/", "c/"].map((prefix) => store.mirror(prefix)));
    const look = () => say(mirror.get("n"));
    mirror.onChange(look);
    look();
    process.stdin.resume();`);
  await until("it has the value", () => program.output.endsWith("1\n"));
  await first.kill();
  const second = serve(2);
  await until("it has the next", () => program.output.endsWith("2\n"));
  await second.kill();
  program.endInput();
  context.expect(await program.end).toMatch(/1\n2\nstatus 0$/);
});

test.concurrent("a script that never closes its store leaves all to the next", async (context) => {
  const { start } = await machine(context);
  const script = `const store = await openStore({ dataDir });
    const lock = await store.tryLock("lock");
    say((await store.get("count"))?.value ?? 0);
    await lock.release();
    void store.update("count", (n = 0) => n + 1);`;
  for (const count of [0, 1, 2]) context.expect(await start(script).end).toBe(`${count}\nstatus 0`);
});

test.concurrent.for([
  "void defaultStore();",
  `void defaultStore(); await once(process, "worker");`,
  // The first message to the thread asks it to open the store.
  `const { prototype } = MessagePort, { postMessage } = prototype;
    void defaultStore();
    await once(process, "worker");
    await new Promise((resolve) => {
      prototype.postMessage = function (...args) { resolve(postMessage.apply(this, args)); };
    });
    await sleep(1);`,
])("a program may exit while its thread starts: %#", async (opening, context) => {
  const { start } = await machine(context);
  const program = start(`${opening} process.exit(7);`, { QUORATE_DISCOVER: "local" });
  context.expect(await program.end).toMatch(/^(.* has founded .*\n)?status 7$/);
});

test.concurrent("a slot that is claimed as the program exits is left to the next", async (context) => {
  const { start, addresses } = await machine(context);
  const variables = { QUORATE_CLUSTER: addresses[0] ?? "" };
  const scheduling = `const store = await defaultStore();
    let last;
    const job = store.schedule("* * * * * *", "job", ({ slot }) => say((last = slot)), { catchUp: true });
    while (last === undefined || (await store.jobs())[0].last?.slot !== last) await sleep(5);`;
  // The program is nearly always busy, so its member carries out the next claim before it hears of that.
  const first = start(
    `${scheduling}
    const { revision } = store.status();
    for (;;) {
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
      if (store.status().revision > revision) process.exit();
    }`,
    variables,
  );
  await first.exited;
  const second = start(`${scheduling} await job.stop();`, variables);
  await second.exited;
  const slots = (first.stdout + second.stdout).trim().split("\n").map(Number);
  context.expect(slots).toEqual(slots.map((_, place) => Math.min(...slots) + 1000 * place));
  context.expect([first.exit?.status, second.exit?.status]).toEqual([0, 0]);
});

test.concurrent("a single instance ends once it has stopped its job", async (context) => {
  const { start, addresses } = await machine(context);
  const program = start(
    `const job = schedule("* * * * * *", "job", () => void job.stop().then(() => say("stopped")));`,
    { QUORATE_CLUSTER: addresses[0] ?? "" },
  );
  context.expect(await program.end).toBe("stopped\nstatus 0");
});

test.concurrent.for([
  ["has another address", "openStore({ dataDir, id: 1, cluster: { 1: first, 2: second } })"],
  ["waits to be added", "openStore({ dataDir, id: 1, cluster: { 1: first }, join: true })"],
  [
    "has added a member",
    `openStore({ dataDir, id: 1, cluster: { 1: first } }).then(({ replica }) =>
      replica.members.add({ id: 2, address: second, as: "learner" }))`,
  ],
  [
    "has a state machine of its own",
    "startReplica({ dataDir, id: 1, cluster: { 1: first }, stateMachine: { apply: () => [], query() {} } })",
  ],
] as const)("a member stays if it %s", async ([, opening], context) => {
  const { start } = await machine(context);
  const program = start(`await ${opening}; later(() => process.exit(7));`);
  context.expect(await program.end).toBe("status 7");
});

test.concurrent.for([
  `const onError = (error) => error.code === "busy" || say(error);
   const job = schedule("* * * * * *", "job", work, { ttlMs: 6000, overlap: "skip", onError });
   const finish = () => job.stop();`,
  `const done = process.env.QUORATE_ID === "3" && store.withLock("lock", work, { ttlMs: 6000 });
   const finish = () => done;`,
])("three that get SIGTERM together let work finish, and end: %#", async (begin, context) => {
  const { start, addresses } = await machine(context);
  const program = `const store = await defaultStore();
    await store.get("a", { timeoutMs: 60_000 });
    const signalled = once(process, "SIGTERM");
    const work = async ({ signal }) => {
      say("begins");
      await signalled;
      await sleep(6000, undefined, { signal });
      await store.put("a", 1);
      say("finishes");
    };
    ${begin}
    say("up");
    await signalled;
    await finish();
    await store.close();`;
  const all = ["1", "2", "3"].map((QUORATE_ID) =>
    start(program, { QUORATE_CLUSTER: addresses.join(), QUORATE_ID }),
  );
  await until("all are up", () => all.every(({ output }) => /^up$/m.test(output)));
  await until("work begins", () => all.some(({ output }) => output.includes("begins")));
  for (const each of all) each.signal("SIGTERM");
  const ends = await Promise.all(
    all.map(async ({ end }) => (await end).replace(/^[^]*^up$/m, "up")),
  );
  context
    .expect(ends.toSorted())
    .toEqual(["up\nbegins\nfinishes\nstatus 0", "up\nstatus 0", "up\nstatus 0"]);
});

test.concurrent("members in one program stay for a job that stops, not for a lock", async (context) => {
  const { start } = await machine(context);
  const program =
    start(`const cluster = new Map(ADDRESSES.split(",").map((one, place) => [place + 1, one]));
    const open = async () => {
      const member = (id) => openStore({ id, cluster, dataDir: dataDir + "/" + id });
      const all = await Promise.all([1, 2, 3].map(member));
      for (const store of all) await store.get("a", { timeoutMs: 60_000 });
      return all;
    };
    let [a, b, c] = await open();
    const job = c.schedule("* * * * * *", "job", async () => {
      const stopped = job.stop();
      void Promise.all([a.close(), b.close()]);
      await sleep(1000);
      await c.put("a", 1);
      void stopped.then(() => c.close()).then(() => Promise.all([a.close(), b.close()])).then(next);
    });
    async function next() {
      [a, b, c] = await open();
      say((await a.jobs())[0].last.outcome);
      await c.lock("lock");
      for (const store of [a, b, c]) await store.close();
    }`);
  context.expect(await program.end).toBe("succeeded\nstatus 0");
});
