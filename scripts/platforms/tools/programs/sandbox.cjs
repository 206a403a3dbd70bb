// Jest runs the library in a realm of its own: what Node.js makes is no instance of the classes there.
const { mkdtempSync } = require("node:fs");
const { join } = require("node:path");
const {
  connectStore,
  defaultStore,
  openNodeDisk,
  openStore,
  RaftError,
  replicated,
  startReplica,
  structured,
} = require("quorate");
const { createEtcdServer } = require("quorate/etcd");
const { diskConformance, freePorts } = require("quorate/testing");

jest.setTimeout(300_000);
const newDirectory = () => mkdtempSync(join(process.cwd(), "data-"));
const small = { segmentBytes: 65_536, callTimeoutMs: 120_000 };

test("every entry loads", () => {
  for (const path of Object.keys(require("quorate/package.json").exports)) {
    expect(Object.keys(require(path.replace(".", "quorate")))).not.toEqual([]);
  }
});

describe("the disk, whose errors are those of Node.js", () => {
  let directory = "";
  diskConformance(() => openNodeDisk((directory = newDirectory())), {
    test,
    equal: (actual, expected) => expect(actual).toEqual(expected),
    reopen: () => openNodeDisk(directory),
  });
});

test("a store keeps values in its directory, and others out", async () => {
  const options = { dataDir: join(newDirectory(), "new"), ...small };
  const first = await openStore(options);
  await first.as(structured).put("map", new Map([["at", new Date(1)]]));
  await first.as("bytes").put("bytes", Buffer.from([1]));
  await expect(openStore(options)).rejects.toBeInstanceOf(RaftError);
  await first.close();
  const second = await openStore(options);
  expect((await second.as(structured).get("map")).value.get("at").getTime()).toBe(1);
  expect((await second.as("bytes").get("bytes")).value).toEqual(Uint8Array.of(1));
  await second.close();
});

test("three replicas talk, and take what structuredClone has made", async () => {
  const kept = replicated({
    initial: () => ({ value: undefined }),
    commands: { keep: (state, value) => void (state.value = value) },
    queries: { value: (state) => state.value },
  });
  const cluster = new Map((await freePorts(3)).map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const start = (id) =>
    startReplica({ id, cluster, dataDir: newDirectory(), stateMachine: kept, ...small });
  const replicas = await Promise.all([1, 2, 3].map(start));
  const [one, two] = replicas.map((replica) => kept.on(replica, { timeoutMs: 120_000 }));
  const value = new Map([["a", { at: new Date(1), set: new Set([1]), bytes: Uint8Array.of(1) }]]);
  await one.keep(structuredClone(value));
  expect(await two.value()).toEqual(value);
  await Promise.all(replicas.map((replica) => replica.close()));
});

test("the default store reads the sandbox's variables, and serves a client, the page and etcd", async () => {
  const [port, unused] = await freePorts(2);
  process.env.QUORATE_DISCOVER = "local";
  process.env.QUORATE_DATA_DIR = newDirectory();
  process.env.QUORATE_HTTP = `127.0.0.1:${port}`;
  const store = await defaultStore({ onError() {} });
  const endpoints = [unused, port].map((each) => `http://127.0.0.1:${each}`);
  const client = await connectStore({ endpoints, onError() {} });
  await client.withLock("lock", () => client.put("key", { a: [1] }), { timeoutMs: 120_000 });
  expect((await client.get("key")).value).toStrictEqual({ a: [1] });
  expect(await (await fetch(endpoints[1])).text()).toMatch(/^<!doctype html>/);

  const etcd = await createEtcdServer({ store, listen: "127.0.0.1:0" });
  const body = JSON.stringify({ name: "ann", password: "secret" });
  expect((await fetch(`${etcd.urls[0]}/v3/auth/user/add`, { method: "POST", body })).status).toBe(
    200,
  );
  await Promise.all([client.close(), etcd.close()]);
  await store.close();
});
