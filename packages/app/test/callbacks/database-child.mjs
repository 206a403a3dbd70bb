// A replica whose state machine poses as a database, counts commands, and misbehaves on request. Its
// argument has its options as JSON, and it answers the `commands` in its input as instance-child.mjs does.
import { existsSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import { startReplica } from "quorate";

const options = JSON.parse(process.argv[2]);
const patiently = { timeoutMs: 120_000 };
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
let state = { index: 0, count: 0 };
let paddingMebibytes = 0;
let commandMs = 0;
let callMs = 0;
let fault;

/** Returns `sound`, which hangs or throws while the fault is `NAME-hangs` or `NAME-throws`. */
function faulty(name, sound) {
  return (...args) => {
    if (fault === `${name}-throws`) throw new Error(`a bug in ${name}`);
    if (fault !== `${name}-hangs`) return sound(...args);
    console.log(fault);
    return new Promise(() => {});
  };
}

function apply(entries) {
  block(commandMs * entries.length);
  state = { index: entries.at(-1).index, count: state.count + entries.length };
  const results = entries.map(() => Uint8Array.of());
  return callMs === 0 ? results : delay(callMs, results);
}

/** A snapshot has the count, and as much padding as the command `fill` has written. */
async function pin() {
  const { count } = state;
  const length = paddingMebibytes;
  async function* chunks() {
    yield Buffer.from(`${count} `);
    for (let at = 0; at < length; at++) yield Buffer.alloc(2 ** 20);
  }
  return { chunks, release: async () => {} };
}

/** A restore that waits or blocks does so until the test has made the file "gate". */
async function restore(chunks, index) {
  console.log("restores");
  if (fault === "restore-waits") while (!existsSync("gate")) await delay(20);
  if (fault === "restore-blocks") while (!existsSync("gate")) block(20);
  if (fault === "restore-fails") throw await delay(3000, new Error("no space is left"));
  let count;
  for await (const chunk of chunks) count ??= Number.parseInt(Buffer.from(chunk).toString(), 10);
  state = { index, count };
}

const appliedIndex = async () => (fault === "no-index" ? undefined : state.index);
const replica = await startReplica({
  ...options,
  stateMachine: {
    apply: faulty("apply", apply),
    query: faulty("query", () => state.count),
    memoryBytes: faulty("memoryBytes", () => (fault === "frees-throws" ? 2 ** 50 : 0)),
    frees: faulty("frees", () => false),
    snapshots: {
      kind: "durable",
      appliedIndex: faulty("appliedIndex", appliedIndex),
      pin: faulty("pin", pin),
      restore,
    },
  },
});
replica.subscribe(faulty("listener", () => {}));

async function timedWrite() {
  const startMs = performance.now();
  const { code = "applied" } = await replica
    .propose("x")
    .catch((/** @type {unknown} */ error) => error);
  return { code, ms: performance.now() - startMs };
}

const commands = {
  fault: (name) => (fault = name),
  cost: (ms) => (commandMs = Number(ms)),
  costOfCall: (ms) => (callMs = Number(ms)),
  backlog: () => replica.status().last.index - replica.status().appliedIndex,
  status: (field) => replica.status()[field],
  takeOver: () => replica.transferLeadership(replica.id, patiently),
  write: () => replica.propose("x").then(() => "applied"),
  burst: async (length) => JSON.stringify(await Promise.all(Array.from({ length }, timedWrite))),
  many: async (length) =>
    (await Promise.all(Array.from({ length }, () => replica.propose("x", patiently)))).length,
  async fill(mebibytes) {
    for (let count = 0; count < mebibytes; count++, paddingMebibytes++) {
      await Promise.all([1, 2].map(() => replica.propose(new Uint8Array(2 ** 19), patiently)));
    }
    return "filled";
  },
  count: async () => (await replica.read("", patiently)).answer,
  snapshot: () => replica.snapshot(patiently).then(() => "taken"),
  add: (address, timeoutMs, as) =>
    replica.members
      .add({ id: 2, address, as }, { timeoutMs: Number(timeoutMs) })
      .then(() => "added"),
  close: () => replica.close().then(() => "closed"),
};

async function answer([number, name, ...words]) {
  try {
    console.log(`${number}: ${await commands[name](...words)}`);
  } catch (error) {
    console.log(`${number}: ${error.message}`);
  }
}

createInterface(process.stdin).on("line", (line) => void answer(line.split(" ")));
console.log("ready");
