// A member on a real thread. packages/coordinate/test/remote.test.ts has the cases that need to stop time.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { freePorts, lockDirectory, newSecret } from "@quorate/node";
import type { GroupUpdate } from "@quorate/runtime";
import { createDashboard, createHttpServer } from "@quorate/server";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { createEtcdServer } from "../../etcd/src/server.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { until } from "../../node/test/until.ts";
import { type MemberStore, openStore } from "../src/open-store.ts";
import type { AnyStoreOptions } from "../src/start/options.ts";
import { askerOf } from "./mounts.ts";

async function open(options: AnyStoreOptions): Promise<MemberStore> {
  const store = await openStore({
    segmentBytes: 65_536,
    callTimeoutMs: 30_000,
    onError: () => {},
    ...options,
  });
  onTestFinished(() => store.close());
  return store;
}

function hasThread({ raw }: MemberStore): boolean {
  return "elsewhere" in raw;
}

test("an instance runs on a thread, and calls its functions on the application's", async () => {
  const [port] = await freePorts(1);
  const listen = `127.0.0.1:${port}`;
  const calls = new Set<string>();
  const observer = {
    name: "observer",
    onPersisted(this: { name: string }): void {
      calls.add(this.name);
    },
  };
  const store = await open({
    dataDir: await temporaryDirectory(),
    listen,
    expect: 1,
    secret: newSecret(),
    discover: () => calls.add("discover") && [listen],
    mayFound: async () => calls.add("mayFound").size > 0,
    onForming: ({ kind }) => void calls.add(kind),
    onError: (error) => calls.add(error.name),
    observer,
  });
  expect([...calls].toSorted()).toEqual([
    "RaftError",
    "discover",
    "founded",
    "joined",
    "mayFound",
    "observer",
  ]);
  expect([hasThread(store), store.replica.status().forming?.phase]).toEqual([true, "joined"]);
});

test("a member goes on while the application blocks", async () => {
  const store = await open({ inMemory: true, thread: true });
  const { keyCount } = store.status();
  void store.put("a", 1);
  // Each query sends the calls that are waiting, although this loop never yields to the event loop.
  while (store.raw.machine.query({ key: Uint8Array.of(97) }) === undefined);
  expect(store.replica.status().state).toBe("running");
  await store.get("a");
  expect(store.status().keyCount).toBe(keyCount + 1);
});

longTest(
  "the directory is locked on the application's thread, until the store is closed",
  async () => {
    const dataDir = await temporaryDirectory();
    const store = await open({ dataDir, thread: true });
    await store.put("a", 1);
    await expect(open({ dataDir, thread: true })).rejects.toThrow("which is this very process");
    await store.close();
    await expect(open({ dataDir, thread: true, tickMs: -1 })).rejects.toThrow(
      "invalid_options: tickMs",
    );
    await (await lockDirectory(dataDir)).release();
    expect((await (await open({ dataDir })).get("a"))?.value).toBe(1);
  },
);

test.for([
  [{ discover: "127.0.0.1:port", secret: newSecret() }, "discover"],
  [{ discover: "127.0.0.1:1", secret: "short" }, "too easy to guess"],
  [{ discover: "127.0.0.1:1", secret: { file: "no-such-secret" } }, "no such file"],
  [{ discover: "127.0.0.1:1" }, "the instances need a shared secret"],
] as const)("wrong options create no directory (%#)", async ([options, reason]) => {
  const dataDir = join(await temporaryDirectory(), "data");
  const opening = open({ dataDir, thread: true, ...options });
  await expect(opening).rejects.toThrow(new RegExp(`^invalid_options.*${reason}`));
  expect(existsSync(dataDir)).toBe(false);
});

longTest("an option or a variable keeps an instance on the caller's thread", async () => {
  const instance = async (options: object): Promise<MemberStore> =>
    open({ discover: "local", dataDir: await temporaryDirectory(), ...options });
  const stores = await Promise.all([
    instance({ thread: false }),
    instance({ isMemoryFull: () => false }),
  ]);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("QUORATE_THREAD", "no");
  await expect(instance({})).rejects.toThrow("QUORATE_THREAD must be 1, 0, true or false: got no");
  vi.stubEnv("QUORATE_THREAD", "0");
  expect([...stores, await instance({})].map(hasThread)).toEqual([false, false, false]);
  await expect(instance({ thread: true, onMemoryUse() {} })).rejects.toThrow(
    "onMemoryUse cannot be passed to the store's own thread",
  );
  await expect(instance({ thread: "yes" })).rejects.toThrow("thread must be true or false");
});

longTest("servers and the dashboard work over a member on a thread", async () => {
  const store = await open({ inMemory: true, thread: true });
  const http = createHttpServer(store.replica, { store: store.raw });
  onTestFinished(() => http.close());
  const url = `http://127.0.0.1:${await http.listen("127.0.0.1", 0)}`;
  await fetch(`${url}/v1/kv/a`, { method: "PUT", body: "1" });
  const etcd = await createEtcdServer({ store, listen: "127.0.0.1:0" });
  onTestFinished(() => etcd.close());
  const range = await fetch(`${etcd.urls[0]}/v3/kv/range`, {
    method: "POST",
    body: '{"key":"YQ=="}',
  });
  expect(await range.json()).toMatchObject({ kvs: [{ value: "MQ==" }] });

  const dashboard = createDashboard(store, { access: () => "read" });
  const stream = await askerOf("http://localhost/quorate", dashboard)("/v1/group");
  const updates: GroupUpdate[] = [];
  const reading = new AbortController();
  const decoder = new TextDecoder();
  const write = (chunk: Uint8Array): void => {
    for (const [, data = ""] of decoder.decode(chunk).matchAll(/^data: (.*)$/gm)) {
      updates.push(JSON.parse(data) as GroupUpdate);
    }
  };
  stream.body?.pipeTo(new WritableStream({ write }), { signal: reading.signal }).catch(() => {});
  const times = (): number[] =>
    updates.flatMap(({ members }) => members[0]?.samples.map(({ atMs }) => atMs) ?? []);
  await until(
    "two updates have samples",
    () => updates.filter(({ members }) => members[0]?.samples.length).length >= 2,
  );
  reading.abort();
  expect(times()).toEqual([...new Set(times())]);
  expect(updates[0]?.members[0]?.status?.role).toBe("leader");
});

longTest(
  "the limit on memory leaves room for the thread, and that on commands is the member's",
  async () => {
    const options = { inMemory: true, raft: { commandBytesMax: 6 << 20 } } as const;
    const [here, there] = [await open(options), await open({ thread: true, ...options })];
    const limitOf = ({ replica }: MemberStore): number => replica.status().memory.bytesMax ?? 0;
    expect(limitOf(here) - limitOf(there)).toBeGreaterThan(20 << 20);
    await expect(there.replica.propose(new Uint8Array(7 << 20))).rejects.toThrow(
      `at most ${6 << 20}`,
    );
  },
);
