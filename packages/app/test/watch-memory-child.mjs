// Many watches of one store, in plain JavaScript over the built package. It prints as JSON how many MiB of the
// heap they take while they wait for their readers, and how many changes each reader then gets in order.
// It runs until it is killed.
//
// Arguments: `member`, `thread`, `client`, `etcd` or `unread`, a data directory, and a free address.
import { once } from "node:events";
import { connect } from "node:http2";
import { connectStore, openStore } from "quorate";
import { createEtcdServer } from "quorate/etcd";
import { createHttpServer } from "quorate/server";

const [way, dataDir, address] = process.argv.slice(2);
const callTimeoutMs = 600_000;
const store = await openStore({ dataDir, thread: way === "thread", callTimeoutMs });
const times = (length, make) => Array.from({ length }, (_, at) => make(at));
const keyOf = (at) => `k${String(at).padStart(5, "0")}`;

async function fill(count) {
  for (let from = 0; from < count; from += 1000) {
    await Promise.all(times(1000, (at) => store.put(keyOf(from + at), 1)));
  }
}

function usedMebibytes() {
  globalThis.gc();
  return process.memoryUsage().heapUsed / 2 ** 20;
}

async function openWatches(source, count) {
  const watches = times(count, () => source.watch("k"));
  await Promise.all(watches.map(({ ready }) => ready));
  return watches;
}

/** Reads the changes of the keys from `from` to before `to`, and returns how far they came in order. */
async function read(watch, from, to) {
  let at = from;
  while (at < to && (await watch.next()).value.key === keyOf(at)) at++;
  return at;
}

async function unread() {
  const watches = await openWatches(store, 1000);
  const before = usedMebibytes();
  await fill(5000);
  return { mebibytes: usedMebibytes() - before, counts: [await read(watches[0], 0, 5000)] };
}

/** Each reader stops after its first change, and so holds the whole revision. */
async function deletes(source) {
  const watches = await openWatches(source, 60);
  const before = usedMebibytes();
  await Promise.all([store.delete({ prefix: "k" }), ...watches.map((watch) => read(watch, 0, 1))]);
  const mebibytes = usedMebibytes() - before;
  return { mebibytes, counts: await Promise.all(watches.map((watch) => read(watch, 1, 10_000))) };
}

async function client() {
  const server = createHttpServer(store.replica, { store: store.raw });
  const endpoints = [`http://127.0.0.1:${await server.listen("127.0.0.1", 0)}`];
  return deletes(await connectStore({ endpoints, timeoutMs: callTimeoutMs, silenceMs: 180_000 }));
}

/** Each client stops reading at the beginning of the response with the deletes. */
async function etcd() {
  await createEtcdServer({ store, listen: address });
  const headers = {
    ":method": "POST",
    ":path": "/etcdserverpb.Watch/Watch",
    "content-type": "application/grpc",
  };
  const streams = times(20, () => connect(`http://${address}`).request(headers));
  // A frame with the request to watch the keys from "k" to before "l".
  for (const stream of streams) stream.write(Buffer.from("00000000080a060a016b12016c", "hex"));
  const nextData = (stream) => once(stream, "data").then(() => stream);
  await Promise.all(streams.map(nextData));
  const before = usedMebibytes();
  const pausing = streams.map((stream) => nextData(stream).then(() => stream.pause()));
  await Promise.all([store.delete({ prefix: "k" }), ...pausing]);
  return { mebibytes: usedMebibytes() - before, counts: [] };
}

if (way !== "unread") await fill(10_000);
const run = { unread, client, etcd }[way] ?? deletes;
const { mebibytes, counts } = await run(store);
console.log(JSON.stringify({ mebibytes, counts: [...new Set(counts)] }));
