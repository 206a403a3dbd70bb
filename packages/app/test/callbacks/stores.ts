// The scenes for the functions that stores, instances, clients and servers call.
import { writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { Client, connectStore } from "@quorate/client";
import type { Store } from "@quorate/coordinate";
import { newSecret, type Tracer } from "@quorate/node";
import { createDashboard, createHttpServer, type HttpServerOptions } from "@quorate/server";
import { vi } from "vitest";
import { fetchFresh } from "../../../../scripts/processes/fetch.ts";
import { DirectoryTarget } from "../../../node/src/backup/directory.ts";
import { tlsOfSecrets } from "../../../node/src/tls/secret.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { until } from "../../../node/test/until.ts";
import { defaultStore } from "../../src/default-store.ts";
import { expressLimitStore } from "../../src/limiters/express.ts";
import { type MemberStore, openStore } from "../../src/open-store.ts";
import { schedule } from "../../src/schedule.ts";
import { freeAddress, limits, observerOf } from "./replicas.ts";
import type { Scene, Stage, Trial } from "./trial.ts";

/** A month that no test reaches, so that a job runs only on request. */
export const never: string = `0 0 1 ${((new Date().getMonth() + 6) % 12) + 1} *`;

function tracerOf(trial: Trial): Tracer | undefined {
  const span = { setAttribute() {}, setStatus() {}, end() {} };
  // A stranger's calls have spans too, which rightly start in the stranger's context.
  const startPut = trial.fn("tracer", () => span);
  return trial.name === "tracer"
    ? { startSpan: (name) => (name === "put" ? startPut() : span) }
    : undefined;
}

async function openMember(trial: Trial, thread = false): Promise<MemberStore> {
  const options = {
    ...limits,
    thread,
    observer: observerOf(trial),
    tracer: tracerOf(trial),
    onError: trial.fn("onError", trial.onError),
  };
  return trial.own(await openStore({ ...options, inMemory: true }));
}

async function listen(trial: Trial, options: HttpServerOptions = {}): Promise<string> {
  const { replica, raw } = await openMember(trial);
  const http = trial.own(createHttpServer(replica, { store: raw, ...options }));
  return `http://127.0.0.1:${await http.listen("127.0.0.1", 0)}`;
}

function fail(): never {
  throw new Error("another error");
}

function jobScene(store: Store): Scene {
  const act = async (): Promise<unknown> => {
    await until("the job is known", async () => (await store.job("job")) !== undefined);
    return store.runJob("job");
  };
  return { act, serve: () => store.put("other", 1) };
}

function scheduleBoth(trial: Trial, add: typeof schedule): void {
  trial.as("stranger", () => add(never, "first", () => {}));
  const [work, options] =
    trial.name === "schedule"
      ? [trial.listener("schedule"), {}]
      : [fail, { onError: trial.listener("options.onError") }];
  trial.as("registration", () => add(never, "job", work, options));
}

async function sceneOf(trial: Trial, store: Store): Promise<Scene> {
  if (["schedule", "options.onError"].includes(trial.name)) {
    scheduleBoth(trial, store.schedule.bind(store));
    return jobScene(store);
  }
  const mirror = await trial.as("stranger", () => store.mirror("a"));
  trial.as("registration", () =>
    mirror.onChange(trial.name === "onError" ? fail : trial.listener("mirror.onChange")),
  );
  const coded = store.as({
    encode: trial.fn("encode", (value: unknown) => Buffer.from(String(value))),
    decode: trial.fn("decode", (bytes: Uint8Array) => bytes.length),
  });
  const acts: Record<string, () => Promise<unknown>> = {
    update: () =>
      store.update(
        "a",
        trial.fn("update", () => 1),
      ),
    withLock: () => store.withLock("a", trial.listener("withLock")),
    lead: () => store.lead("a", trial.listener("lead")),
  };
  const write = () => coded.put("a", 1).then(() => coded.get("a"));
  return { act: acts[trial.name] ?? write, serve: () => store.withLock("other", () => {}) };
}

async function memberScene(trial: Trial, store: MemberStore): Promise<Scene> {
  const scene = await sceneOf(trial, store);
  if (trial.name !== "subscribe") return scene;
  trial.as("registration", () => store.replica.subscribe(trial.listener("subscribe")));
  return { ...scene, act: () => store.replica.snapshot() };
}

/** A store whose member runs on the application's thread. */
export const member: Stage = async (trial) => memberScene(trial, await openMember(trial));

/** A store whose member has a thread of its own. */
export const thread: Stage = async (trial) => memberScene(trial, await openMember(trial, true));

/** A store that is a client of a server. */
export const client: Stage = async (trial) => {
  const options = {
    endpoints: [await listen(trial)],
    tracer: tracerOf(trial),
    onError: trial.fn("onError", trial.onError),
  };
  return sceneOf(trial, trial.own(await connectStore(options)));
};

/** The default store, which another tenant's job opens. */
export const byDefault: Stage = async (trial) => {
  vi.stubEnv("QUORATE_ENDPOINTS", await listen(trial));
  trial.own({ close: () => vi.unstubAllEnvs() });
  scheduleBoth(trial, schedule);
  return jobScene(trial.own(await defaultStore()));
};

async function instanceScene(trial: Trial, hasThread: boolean): Promise<Scene> {
  const address = await freeAddress();
  const backup = new DirectoryTarget(await temporaryDirectory());
  backup.create = trial.fn("backup", backup.create.bind(backup));
  const options = {
    ...limits,
    thread: hasThread,
    dataDir: await temporaryDirectory(),
    listen: address,
    insecure: true,
    expect: 1,
    leavesAtSignal: false,
    discover: trial.fn("discover", () => [address]),
    mayFound: trial.fn("mayFound", () => true),
    onForming: trial.listener("onForming"),
    onError: trial.onError,
    ...(trial.name === "backup" && { backup }),
  };
  const open = async () => trial.own(await trial.as("start", () => openStore(options)));
  if (trial.name === "subscribe") return memberScene(trial, await open());
  return { act: async () => (await open()).put("a", 1) };
}

/** An instance that founds a group. */
export const instance: Stage = (trial) => instanceScene(trial, false);

/** The same with a thread. */
export const instanceThread: Stage = (trial) => instanceScene(trial, true);

/** A rate limiter that gets its store from a function. */
export const limiter: Stage = async (trial) => {
  const store = await openMember(trial);
  const limit = expressLimitStore(
    trial.fn("store", () => store),
    "hits/",
  );
  return {
    async act() {
      limit.init({ windowMs: 60_000 });
      return limit.increment("a");
    },
  };
};

/** A client whose server does not listen until the client has tried again. */
export const retrying: Stage = async (trial) => {
  const { replica, raw } = await openMember(trial);
  const http = trial.own(createHttpServer(replica, { store: raw }));
  const url = new URL(`http://${await freeAddress()}`);
  const calls = trial.own(
    new Client({ endpoints: [url.origin], timeoutMs: 60_000, onRetry: trial.listener("onRetry") }),
  );
  void until("a retry", () => trial.callCount > 0).then(() =>
    http.listen("127.0.0.1", Number(url.port)),
  );
  return { act: () => calls.get("a") };
};

async function succeeding(asking: Promise<Response>): Promise<void> {
  const response = await asking;
  const text = await response.text();
  if (response.status >= 500) throw new Error(text);
}

/** A dashboard in an application. */
export const dashboard: Stage = async (trial) => {
  const access = trial.fn("access", () => "none" as const);
  const page = createDashboard(await openMember(trial), { access, onError: trial.onError });
  return {
    act: () => succeeding(page.fetch(new Request("http://localhost/"))),
    serve: page.isReady,
  };
};

/** An HTTP server that is asked for its metrics or its snapshot. */
export const server: Stage = async (trial) => {
  const url = await listen(trial, {
    metrics:
      trial.name === "onDefect"
        ? fail
        : trial.fn("metrics", async () => ({ contentType: "text/plain", text: "" })),
    openSnapshot: trial.fn("openSnapshot", async () => undefined),
    onDefect: trial.listener("onDefect"),
  });
  const ask = () =>
    fetchFresh(`${url}/${trial.name === "openSnapshot" ? "v1/snapshot" : "metrics"}`);
  return {
    act: trial.name === "onDefect" ? ask : () => succeeding(ask()),
    serve: () => succeeding(fetchFresh(`${url}/v1/kv/a`)),
  };
};

/** An HTTP server that gets one connection too many. */
export const fullServer: Stage = async (trial) => {
  const { port } = new URL(
    await listen(trial, {
      connectionCountMax: 1,
      onRefusedClient: trial.listener("onRefusedClient"),
    }),
  );
  const knock = (): void => {
    const socket = connect(Number(port), "127.0.0.1").on("error", () => {});
    trial.own({ close: () => socket.destroy() });
  };
  knock();
  return { act: async () => knock() };
};

/** An HTTP server whose tokens and key are damaged while it runs. */
export const changedFiles: Stage = async (trial) => {
  const folder = await temporaryDirectory();
  const [tokenFile, file] = [join(folder, "tokens"), join(folder, "key")];
  const { cert, key } = tlsOfSecrets(newSecret());
  await writeFile(tokenFile, newSecret());
  await writeFile(file, typeof key === "string" ? key : "");
  const tls = { cert, key: { file }, checkMs: 10, onChange: trial.listener("tls.onChange") };
  await listen(trial, { tls, tokenFile, tokenCheckMs: 10, onTokens: trial.listener("onTokens") });
  return { act: () => Promise.all([writeFile(file, "?"), writeFile(tokenFile, "?")]) };
};
