import { onTestFinished } from "vitest";
import { smallBuffers } from "../../node/test/small-buffers.ts";
import { openStore } from "../../app/src/open-store.ts";
import { type Handlers, served } from "../src/api/call.ts";
import { type EtcdServerOptions, limitsOf } from "../src/api/options.ts";
import { Calls } from "../src/calls/calls.ts";
import { methodsOf } from "../src/calls/methods.ts";
import { Gateway } from "../src/gateway/gateway.ts";
import { Listeners } from "../src/listeners/listeners.ts";
import { KV, Watch } from "../src/proto/rpc_pb.ts";
import { Connection } from "./client.ts";

/** The handlers that a test wants in place of the real ones, and the options of its listener. */
export type Stage = Partial<Handlers<typeof KV> & Handlers<typeof Watch>> &
  Omit<Partial<EtcdServerOptions>, "store">;

/** Opens a listener until the test ends. By default, `range` returns its key, and `watch` echoes ids. */
export async function openStage(stage: Stage = {}) {
  const handlers = {
    range: async ({ key }) => ({ kvs: [{ key }] }),
    put: async () => ({}),
    deleteRange: async () => ({}),
    txn: async () => ({}),
    compact: async () => ({}),
    async watch(requests, _, sink) {
      for await (const { requestUnion } of requests) {
        if (requestUnion.case === "cancelRequest") {
          await sink.send({ watchId: requestUnion.value.watchId });
        }
      }
    },
    ...stage,
  } satisfies Stage;
  const store = await openStore({ inMemory: true, ...smallBuffers });
  const cachedStatus = {
    term: 1,
    leader: 1,
    isLearner: false,
    leaderCount: 1,
    isNew: false,
    firstLeader: Promise.resolve(),
    close() {},
  };
  const limits = limitsOf(stage.limits);
  const errors: unknown[] = [];
  const methods = methodsOf([served(KV, handlers), served(Watch, handlers)]);
  const calls = new Calls({
    methods,
    cachedStatus,
    limits,
    onError: (error) => errors.push(error),
  });
  const node = { store: store.raw, cachedStatus, limits };
  const listeners = new Listeners(
    calls,
    new Gateway(node, calls, { ...stage, metrics: async () => stage.metrics?.() ?? "up 1\n" }),
  );
  let closing: Promise<void> | undefined;
  const close = (graceMs?: number): Promise<void> => (closing ??= listeners.close(graceMs));
  onTestFinished(async () => {
    await close();
    await store.close();
  });
  await listeners.open({ listen: "127.0.0.1:0", ...stage });
  const [url = ""] = listeners.urls;
  const connect = (...[to = url, options]: Partial<ConstructorParameters<typeof Connection>>) => {
    const connection = new Connection(to, options);
    onTestFinished(() => connection.close());
    return connection;
  };
  return {
    listeners,
    url,
    port: Number(url.split(":")[2]),
    calls,
    cachedStatus,
    errors,
    close,
    connect,
  };
}

/** Options for `expect.poll` that give a busy machine all the time that it needs. */
export const polling = { timeout: 60_000, interval: 5 };
