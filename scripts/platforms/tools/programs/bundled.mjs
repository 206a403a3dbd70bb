// Uses all that is loaded late or is no code of the main thread: HTTP, the page, the thread for passwords.
import { connectStore, defaultStore, registeredTracer, schedule } from "quorate";
import { createEtcdServer } from "quorate/etcd";
import { freePorts } from "quorate/testing";
import { required } from "./required.cjs";

async function statusOf(url, body) {
  const response = await fetch(url, body && { method: "POST", body: JSON.stringify(body) });
  await response.arrayBuffer();
  return response.status;
}

async function main() {
  if (required.schedule !== schedule) throw new Error("require and import give two copies");
  const [port] = await freePorts(1);
  const origin = `http://127.0.0.1:${port}`;
  process.env.QUORATE_DISCOVER = "local";
  process.env.QUORATE_DATA_DIR = `data-${process.pid}`;
  process.env.QUORATE_HTTP = `127.0.0.1:${port}`;
  await registeredTracer();
  const ran = await new Promise((resolve) => schedule("* * * * * *", "job", () => resolve("ran")));
  const page = await statusOf(origin);
  const worker = await statusOf(`${origin}/assets/dashboard-worker.js`);

  const store = await defaultStore();
  const etcd = await createEtcdServer({ store, listen: "127.0.0.1:0" });
  const user = await statusOf(`${etcd.urls[0]}/v3/auth/user/add`, {
    name: "ann",
    password: "secret",
  });

  const client = await connectStore({ endpoints: [origin] });
  const count = await client.increment("count", 1, { timeoutMs: 60_000 });
  console.log(`${ran}, page ${page}, worker ${worker}, user ${user}, client ${count}`);
  await Promise.all([client.close(), etcd.close()]);
  await store.close();
}

void main();
