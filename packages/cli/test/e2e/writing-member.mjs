// A fixed member of a store, or a host, which keeps writing new keys and reports each that is acknowledged.
// It answers a list of keys with those that are missing. Its argument has its options as JSON.
import { setTimeout as delay } from "node:timers/promises";

const { library, kind, ...given } = JSON.parse(process.argv[2]);
const { openStore, replicated, startHost } = await import(library);
const options = { ...given, onError: (error) => console.log(error.message) };
const patient = { timeoutMs: 120_000 };

async function openKeys() {
  if (kind === "store") {
    const store = await openStore(options);
    return {
      add: (key) => store.put(`keys/${key}`, 1),
      has: async (key) => (await store.get(`keys/${key}`, patient)) !== undefined,
    };
  }
  const stateMachine = replicated({
    initial: () => ({ keys: new Map() }),
    commands: { add: ({ keys }, key) => void keys.set(key, 1) },
    queries: { has: ({ keys }, key) => keys.has(key) },
  });
  const host = await startHost(options);
  return stateMachine.on(await host.replica("keys", { stateMachine, ...patient, create: true }));
}

const keys = await openKeys();

async function sendMissing(expected) {
  const found = await Promise.all(expected.map((key) => keys.has(key)));
  process.send({ missing: expected.filter((_, place) => !found[place]) });
}

process.on("message", (expected) => void sendMissing(expected));
for (let count = 0; ; count++) {
  const key = `${process.pid}-${count}`;
  await keys.add(key).then(
    () => process.send({ acknowledged: key }),
    // A write may fail while its leader restarts.
    () => {},
  );
  await delay(50);
}
