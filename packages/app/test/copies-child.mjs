// Loads the library twice, from the two folders that are its arguments: the CommonJS of the first, and the
// ES modules of the second. Prints what it has found, as JSON.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const load = async (folder, extension) => {
  const entries = ["index", "client", "server", "etcd", "testing"].map((name) =>
    join(folder, "dist", name + extension),
  );
  return Object.assign({}, ...(await Promise.all(entries.map((at) => import(pathToFileURL(at))))));
};
const [a, b] = [await load(process.argv[2], ".mjs"), await load(process.argv[3], ".js")];
const failure = (call) => call.then(String, (error) => error);
const found = { isTwo: a.RaftError !== b.RaftError };

const told = [];
const onError = (error, job) => told.push(`${job.name}: ${error.message}`);
const [first, second] = await Promise.all([a.defaultStore(), b.defaultStore({ onError })]);
found.isShared = first === second;

const runs = [];
const fail = (who) => (run) => {
  runs.push([who, run.slot]);
  throw new Error(who);
};
a.schedule("* * * * * *", "report", fail("a"));
const job = b.schedule("* * * * * *", "report", fail("b"));
while (told.length === 0) await sleep(20);
await job.stop();
found.runners = [...new Set(runs.map(([who]) => who))];
found.told = told[0];

await first.close();
const again = await b.defaultStore();
found.isOpenedAgain = again !== first && again === (await a.defaultStore());
const dataDir = join(process.env.QUORATE_DATA_DIR, "1");
found.locked = (await failure(a.openStore({ dataDir }))).message;
await again.close();

const store = await a.openStore({ inMemory: true });
await store.put("key", 1, { lease: await store.lease() });
await store.compact((await store.put("key", 2)).revision);
const compacted = await failure(store.get("key", { revision: 1 }));
class Own extends b.RaftError {}
const classes = [b.RaftError, b.CompactedError, b.ApiError, Own];
const errors = [
  new a.RaftError("busy", ""),
  compacted,
  new a.ApiError("busy", ""),
  new Own("busy"),
];
found.kinds = [...errors, new Error("other"), null].map((error) =>
  classes.flatMap((each, place) => (error instanceof each ? [place] : [])),
);
found.isMutual = new b.RaftError("busy", "") instanceof a.RaftError;
await (await b.createEtcdServer({ store, listen: "127.0.0.1:0" })).close();
const server = b.createHttpServer(store.replica, { store: store.raw });
const [port] = await a.freePorts(1);
await server.listen("127.0.0.1", port);
const client = await a.connectStore({ endpoints: [`http://127.0.0.1:${port}`] });
found.served = (await client.get("key", { timeoutMs: 60_000 })).value;
await client.close();
await server.close();
await store.close();

const group = await a.testGroup();
group.useAsDefault();
found.hourlyRuns = 0;
b.schedule("0 * * * *", "hourly", () => void found.hourlyRuns++);
await group.advance("3h");
await group.close();

const counter = a.replicated({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
});
const cluster = { 1: process.env.QUORATE_CLUSTER };
const settings = { id: 1, cluster, dataDir: `${dataDir}-typed`, leadsAlone: true };
const replica = await b.startReplica({ ...settings, segmentBytes: 65_536, stateMachine: counter });
found.count = await counter.on(replica, { timeoutMs: 60_000 }).add();
await replica.close();

process.stdout.write(JSON.stringify(found));
