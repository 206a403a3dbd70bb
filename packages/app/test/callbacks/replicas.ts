// The scenes for the functions that replicas, typed state and hosts call.
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePorts, NodeClock, NodeRandom, type StartOptions, whileLeader } from "@quorate/node";
import {
  type CompanionHost,
  exactlyOnce,
  openReplica,
  type Replica,
  type ReplicaObserver,
  type StateMachine,
} from "@quorate/runtime";
import { LoopbackHub } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { startHost } from "../../src/host/start.ts";
import { startReplica } from "../../src/replica/start.ts";
import { replicated } from "../../src/typed/replicated.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { smallBuffers } from "../../../node/test/small-buffers.ts";
import { until } from "../../../node/test/until.ts";
import { Database } from "../../../runtime/test/database.ts";
import type { Scene, Stage, Trial } from "./trial.ts";

type Machine = StateMachine<unknown, unknown>;
type Options = Partial<StartOptions<unknown, unknown>>;

/** Options that make a start cheap, and keep a busy machine from failing a call. */
export const limits = { ...smallBuffers, callTimeoutMs: 60_000, leadsAlone: true };

/** Returns an address on which nothing listens. */
export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${(await freePorts(1))[0]}`;
}

/** An observer whose methods all count as the function `observer`. */
export function observerOf(trial: Trial): ReplicaObserver {
  const tell = trial.listener("observer");
  return { onPersisted: tell, onApplied: tell, onCommitted: tell, onProposal: tell };
}

function machineOf(trial: Trial): Machine {
  let applied = 0;
  const chunk = trial.fn(trial.name === "save" ? "save" : "chunks", async () => Uint8Array.of(1));
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield await chunk();
  }
  const restore = trial.fn(
    "restore",
    async (_: unknown, index = 0) => void (applied = Number(index)),
  );
  const durable: Machine["snapshots"] = {
    kind: "durable",
    appliedIndex: trial.fn("appliedIndex", async () => applied),
    pin: trial.fn("pin", async () => ({ chunks, release: trial.fn("release", async () => {}) })),
    restore,
  };
  return {
    apply: trial.fn("apply", (entries) => {
      applied = entries.at(-1)?.index ?? applied;
      return entries.map(() => Uint8Array.of());
    }),
    query: trial.fn("query", () => applied),
    digest: trial.fn("digest", () => Uint8Array.of(1)),
    commandFlaw: trial.fn("commandFlaw", () => undefined),
    memoryBytes: trial.fn("memoryBytes", () => 1000),
    frees: trial.fn("frees", () => true),
    snapshots: trial.name === "save" ? { kind: "memory", save: chunks, restore } : durable,
  };
}

async function start(trial: Trial, options: Options = {}): Promise<Replica<unknown, unknown>> {
  const replica = await startReplica({
    ...limits,
    id: 1,
    cluster: { 1: await freeAddress() },
    dataDir: await temporaryDirectory(),
    stateMachine: machineOf(trial),
    snapshotTailCount: 0,
    snapshotRetryMs: 10,
    handOverTimeoutMs: 0,
    digestEveryCount: 1,
    observer: observerOf(trial),
    isMemoryFull: trial.fn("isMemoryFull", () => false),
    onError: trial.onError,
    onRefused: trial.listener("onRefused"),
    onFlightRecord: trial.listener("onFlightRecord"),
    onMissing: trial.listener("onMissing"),
    onMended: trial.listener("onMended"),
    ...options,
  });
  return trial.own(replica);
}

function sceneOf(trial: Trial, replica: Replica<unknown, unknown>): Scene {
  trial.as("registration", () => replica.subscribe(trial.listener("subscribe")));
  return {
    async act() {
      if (trial.name === "query") return replica.read("");
      if (trial.name === "whileLeader") {
        const work = trial.listener("whileLeader");
        return trial.own({ close: trial.as("registration", () => whileLeader(replica, work)) });
      }
      await replica.propose("a");
      return ["save", "appliedIndex", "subscribe"].includes(trial.name) && replica.snapshot();
    },
    serve: (options) => replica.propose("b", options),
    hasStopped: () => replica.status().state === "failed",
  };
}

/** A group of one. */
export const replica: Stage = async (trial) => sceneOf(trial, await start(trial));

/** A replica that accepts only the commands that free memory. */
export const fullReplica: Stage = async (trial) => {
  const scene = sceneOf(trial, await start(trial, { memoryBytesMax: 100 }));
  return { ...scene, act: () => Promise.allSettled([scene.act()]) };
};

/** A database with sessions, which it reads before its first command. */
export const database: Stage = async (trial) => {
  const machine = new Database();
  machine.sessionRecords = trial.fn("sessionRecords", () => []);
  const scene = sceneOf(
    trial,
    await start(trial, { stateMachine: exactlyOnce(machine), digestEveryCount: 1024 }),
  );
  return { ...scene, serve: async (options) => trial.callCount > 0 && scene.serve?.(options) };
};

/** A replica that stops at its first command. */
export const brokenReplica: Stage = async (trial) => {
  const broken = await start(trial, { stateMachine: { apply: () => [], query() {} } });
  return { act: () => broken.propose("a").catch(() => broken.close()) };
};

/** A replica to which a node of another group connects. */
export const refusal: Stage = async (trial) => {
  const own = { 1: await freeAddress() };
  const scene = sceneOf(trial, await start(trial, { cluster: own }));
  const cluster = { ...own, 2: await freeAddress() };
  return {
    ...scene,
    act: () => start(trial, { id: 2, cluster, clusterId: "other", onRefused() {} }),
  };
};

/** A leader that sends its state to a new learner. */
export const transfer: Stage = async (trial) => {
  const leader = await start(trial);
  const address = await freeAddress();
  const joiner = await start(trial, { id: 2, cluster: { 2: address }, join: true });
  const { index } = await leader.propose("a");
  await leader.snapshot();
  const act = async (): Promise<unknown> => {
    await leader.members.add({ id: 2, address, as: "learner" });
    return joiner.read("", { consistency: "local", atLeast: index });
  };
  return { ...sceneOf(trial, leader), act, hasStopped: () => joiner.status().state === "failed" };
};

/** A member that starts with a damaged entry in its log. */
export const repair: Stage = async (trial) => {
  const leader = await start(trial);
  const [address, dataDir] = [await freeAddress(), await temporaryDirectory()];
  const options = { id: 2, cluster: { 2: address }, dataDir, join: true };
  const follower = await start(trial, options);
  await leader.members.add({ id: 2, address, as: "learner" });
  // The first command may reach the follower within a snapshot.
  for (const command of ["first", "to be damaged", "a", "b"]) {
    await follower.read("", {
      consistency: "local",
      atLeast: (await leader.propose(command)).index,
    });
  }
  await follower.close();
  for (const file of await readdir(dataDir, { withFileTypes: true })) {
    const path = join(dataDir, file.name);
    const bytes = file.isFile() ? await readFile(path) : Buffer.of();
    const place = bytes.indexOf("to be damaged");
    if (place >= 0) await writeFile(path, bytes.fill("x", place, place + 1));
  }
  return { act: () => trial.as("start", () => start(trial, options)) };
};

/** A replica whose companion starts, answers itself, and stops. */
export const companion: Stage = async (trial) => {
  let host: CompanionHost<unknown, unknown> | undefined;
  const options: Options = {
    companion: {
      start: trial.fn("companion.start", (given) => void (host = given)),
      answer: async (request) => trial.fn("companion.answer", () => request)(),
      stop: trial.listener("companion.stop"),
    },
  };
  if (trial.name !== "companion.answer") {
    return { act: async () => (await trial.as("start", () => start(trial, options))).close() };
  }
  return {
    ...sceneOf(trial, await start(trial, options)),
    act: async () => host?.ask(1, Uint8Array.of(), 60_000),
  };
};

/** A replica on the user's own ports. */
export const ports: Stage = async (trial) => {
  const [clock, random, disk] = [new NodeClock(), new NodeRandom(), new MemoryDisk()];
  const network = new LoopbackHub(clock).network(1);
  network.setPeers = trial.fn("Network", network.setPeers.bind(network));
  let deferredCount = 0;
  clock.defer = trial.fn("Clock", (callback) => {
    deferredCount += 1;
    setImmediate(() => {
      deferredCount -= 1;
      callback();
    });
  });
  random.uint32 = trial.fn("Random", random.uint32.bind(random));
  for (const name of ["create", "open"] as const) {
    const openFile = disk[name].bind(disk);
    disk[name] = async (path) => {
      const file = await openFile(path);
      return Object.assign(file, { writeSynced: trial.fn("Disk", file.writeSynced.bind(file)) });
    };
  }
  const options = { ...limits, id: 1, voters: [1], clusterId: "a", disk, network, clock, random };
  const lockDisk = trial.fn("lockDisk", async () => ({ release: async () => {} }));
  const open = async () =>
    trial.own(await openReplica({ ...options, lockDisk, stateMachine: machineOf(trial) }));
  if (["Random", "lockDisk"].includes(trial.name)) return { act: () => trial.as("start", open) };
  const opened = await open();
  const add = () => opened.members.add({ id: 2, address: "2", as: "learner" });
  const scene = sceneOf(trial, opened);
  // While a pump is due, a proposal defers nothing. A timer would then get the fault, and not catch it.
  const serve: Scene["serve"] = async (given) => {
    await scene.serve?.(given);
    await until("nothing is deferred", () => deferredCount === 0);
  };
  return { ...scene, serve, ...(trial.name === "Network" && { act: add }) };
};

/** A counter as typed state. */
export const typed: Stage = async (trial) => {
  const validate = trial.fn("schemas", (value: unknown) => ({ value: Number(value) }));
  const initial = trial.fn("initial", () => ({ count: 0 }));
  const define = async () =>
    replicated({
      initial,
      commands: {
        add: trial.fn("commands", (state: { count: number }, by: number) => (state.count += by)),
        reset: (state) => (state.count = 0),
      },
      queries: { count: trial.fn("queries", (state: { count: number }) => state.count) },
      schemas: { add: [{ "~standard": { validate } }] },
      rehearse: false,
    });
  if (trial.name === "initial") return { act: define };
  const counter = await define();
  const opened = await start(trial, { stateMachine: counter.newStateMachine() });
  await trial.as("registration", () => counter.onApplied(opened, trial.listener("onApplied")));
  const calls = counter.on(opened, { timeoutMs: 60_000 });
  return { act: () => calls.add(1).then(() => calls.count()), serve: () => calls.reset() };
};

/** Typed state that a remote client calls. */
export const handler: Stage = async (trial) => {
  const counter = replicated({
    initial: () => ({ count: 0 }),
    commands: { add: (state) => (state.count += 1) },
    schemas: { add: [] },
  });
  const opened = await start(trial, { stateMachine: counter.newStateMachine() });
  const access = trial.fn("access", () => "ann");
  const { fetch } = counter.handler(opened, { access, onError: trial.onError });
  const headers = { "content-type": "application/json", "x-quorate-timeout-ms": "60000" };
  return {
    async act() {
      const post = { method: "POST", headers, body: "{}" };
      const response = await fetch(new Request("http://localhost/v1/call/add", post));
      if (!response.ok) throw new Error(await response.text());
    },
    serve: () => counter.on(opened).add(),
  };
};

async function hostStarter(trial: Trial) {
  const options = {
    id: 1,
    cluster: { 1: await freeAddress() },
    dataDir: await temporaryDirectory(),
    limits: { ...limits, observer: observerOf(trial) },
    groups: trial.fn("groups", () => undefined),
    onError: trial.onError,
  };
  return async () => trial.own(await startHost(options));
}

/** A group on a host that somebody else has started. */
export const hosted: Stage = async (trial) => {
  const host = await trial.as("stranger", await hostStarter(trial));
  const group = await host.replica("a", {
    stateMachine: machineOf(trial),
    copies: 1,
    create: true,
  });
  const hasStopped = (): boolean => trial.warnings.some((text) => text.includes("has stopped"));
  return { ...sceneOf(trial, group), hasStopped };
};

/** A host that tells of its copies. */
export const listenedHost: Stage = async (trial) => {
  const host = await (await hostStarter(trial))();
  trial.as("registration", () => host.onCopy(trial.listener("onCopy")));
  const write = async (name: string): Promise<unknown> => {
    const options = { stateMachine: () => machineOf(trial), copies: 1, create: true };
    return (await host.replica(name, options)).propose("a");
  };
  return { act: () => write("a"), serve: () => write("b") };
};

/** A host that asks for the state machine of a group after a restart. */
export const restartedHost: Stage = async (trial) => {
  const open = await hostStarter(trial);
  const plain: Machine = { apply: (entries) => entries.map(({ data }) => data), query() {} };
  const sound = { stateMachine: () => ({ ...plain }), copies: 1, create: true };
  let host = await open();
  await (await host.replica("a", sound)).propose("a");
  await host.close();
  return {
    async act() {
      host = await trial.as("start", open);
      const stateMachine = trial.fn("stateMachine", sound.stateMachine);
      if (trial.name === "stateMachine") {
        trial.as("start", () => host.replica("a", { ...sound, stateMachine })).catch(() => {});
      }
      await until("the host has asked", () => trial.callCount > 0);
      await (await host.replica("b", sound)).propose("a");
    },
  };
};
