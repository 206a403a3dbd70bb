// An application that plays the scene in its first argument, and prints the result as JSON. The second
// argument is a free address.
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { defaultStore, openStore, RaftError, schedule, startReplica } from "quorate";

const [scene, address] = process.argv.slice(2);
const patiently = { timeoutMs: 120_000 };
const storage = new AsyncLocalStorage();
const seen = {};

/** Returns a function that notes under `name` the contexts in which it runs. */
const noting = (name) => () => void (seen[name] ??= []).push(storage.getStore());

/** Makes requests until each of `names` has run twice, and returns the contexts of each. */
async function contextsBeside(request, ...names) {
  while (!names.every((name) => seen[name]?.length >= 2)) {
    await storage.run("request", request);
    await delay(50);
  }
  return Object.fromEntries(names.map((name) => [name, [...new Set(seen[name])]]));
}

class OutOfStock extends RaftError {
  /** @readonly */
  #item = "tea";

  get item() {
    return this.#item;
  }
}

const scenes = {
  async storeContexts() {
    storage.run("request", () => schedule("0 0 1 1 *", "other", () => {}));
    storage.run("ann", () => schedule("0 0 1 1 *", "job", noting("job")));
    const store = await storage.run("request", defaultStore);
    const mirror = await storage.run("request", () => store.mirror("keys/"));
    storage.run("bob", () => mirror.onChange(noting("listener")));
    while ((await store.job("job", patiently)) === undefined) await delay(50);
    const request = async () => {
      await store.put("keys/a", performance.now(), patiently);
      await store.runJob("job", patiently);
    };
    return contextsBeside(request, "job", "listener");
  },

  async replicaContexts() {
    const apply = (entries) => entries.map(noting("apply")).map(() => Uint8Array.of());
    const snapshots = { kind: "memory", save: () => [], restore: async () => {} };
    const stateMachine = { apply, query() {}, snapshots };
    const options = { id: 1, cluster: { 1: address }, dataDir: "data", stateMachine };
    const replica = await storage.run("ann", () => startReplica(options));
    storage.run("bob", () => replica.subscribe(noting("listener")));
    const request = () => replica.propose("x", patiently).then(() => replica.snapshot(patiently));
    return contextsBeside(request, "apply", "listener");
  },

  async ownErrors() {
    const store = await defaultStore();
    const fail = () => Promise.reject(new OutOfStock("precondition_failed", "none is left"));
    const results = await Promise.allSettled([store.withLock("a", fail), store.lead("b", fail)]);
    return results.map(({ reason }) => reason.item);
  },

  async hangingDiscover() {
    let callCount = 0;
    const discover = () => (++callCount === 1 ? new Promise(() => {}) : [address]);
    const store = await openStore({
      discover,
      listen: address,
      dataDir: "data",
      expect: 1,
      insecure: true,
    });
    return store.increment("starts");
  },
};

console.log(`result: ${JSON.stringify(await scenes[scene]())}`);
