// @module-tag long
import { Agent } from "node:http";
import { context, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { isTracingSuppressed } from "@opentelemetry/core";
import {
  TracerProvider,
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace";
import { connectStore } from "@quorate/client";
import type { Store } from "@quorate/coordinate";
import type { Tracer } from "@quorate/node";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { sampled } from "../../../../scripts/suite/effort.ts";
import { until } from "../../../node/test/until.ts";
import { defaultStore, metricsOf, openStore, refundRateLimit, schedule } from "../../src/index.ts";
import { kinds, member, never, runJob, served } from "./stores.ts";

const exporter = new InMemorySpanExporter();
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
const tracer = provider.getTracer("shop");
const stores = sampled(kinds, 1);

beforeEach(() => {
  exporter.reset();
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
});

afterEach(() => {
  context.disable();
  vi.unstubAllEnvs();
});

function within<T>(name: string, work: () => T): Promise<Awaited<T>> {
  return tracer.startActiveSpan(name, (span) =>
    new Promise<Awaited<T>>((resolve) => resolve(Promise.resolve(work()))).finally(() =>
      span.end(),
    ),
  );
}

/** The names of the spans that have ended, each after those of its ancestors. */
function paths(): string[] {
  const spans = exporter.getFinishedSpans();
  const pathOf = ({ name, parentSpanContext }: ReadableSpan): string => {
    const parent = spans.find((one) => one.spanContext().spanId === parentSpanContext?.spanId);
    return parent === undefined ? name : `${pathOf(parent)} > ${name}`;
  };
  return spans.map(pathOf);
}

function spanOf(name: string): ReadableSpan | undefined {
  return exporter.getFinishedSpans().findLast((span) => span.name === name);
}

test.for(stores)("%s puts each request's calls beneath that request", async ([, open]) => {
  const store = await open({ tracer });
  const order = async (): Promise<void> => {
    await store.rateLimit("ada", { limit: 1, windowMs: 60_000 });
    await store.withLock("stock", () => store.as("text").put("order", "apples"));
  };
  await Promise.all([within("first", order), within("second", order)]);
  for (const request of ["first", "second"]) {
    expect(paths().filter((path) => path.startsWith(`${request} > `))).toEqual([
      `${request} > rateLimit`,
      `${request} > withLock > lock wait`,
      `${request} > withLock > lock held > put`,
      `${request} > withLock > lock held`,
      `${request} > withLock`,
    ]);
  }
  expect(spanOf("put")).toMatchObject({
    kind: SpanKind.CLIENT,
    attributes: { "db.system.name": "quorate", "db.operation.name": "put" },
  });
  const decisions = exporter
    .getFinishedSpans()
    .flatMap((one) => one.attributes["quorate.decision"] ?? []);
  expect(new Set(decisions)).toEqual(new Set(["allowed", "refused"]));
});

test.for(stores)("%s makes one span for a call, whatever that does inside", async ([, open]) => {
  const store = await open({ tracer });
  store.schedule(never, "job", () => {});
  await until("the job is known", async () => (await store.job("job")) !== undefined);
  const calls: Partial<Record<keyof Store | "expire" | "refundRateLimit", () => Promise<unknown>>> =
    {
      put: () => store.put("a", 1, { ttlMs: 60_000 }),
      get: () => store.get("a"),
      expire: () => store.expire("a", 60_000),
      update: () => store.update("a", (n = 0) => n + 1),
      increment: () => store.increment("a"),
      rateLimit: () => store.rateLimit("b", { limit: 100, windowMs: 60_000, tolerance: 0.5 }),
      refundRateLimit: () => refundRateLimit(store, "b"),
      list: () => store.list().toArray(),
      count: () => store.count(),
      transaction: () => store.transaction({ else: [{ put: "c", value: 1 }] }),
      delete: () => store.delete("c"),
      mirror: () => store.mirror("c"),
      lease: () => store.lease(),
      tryLock: () => store.tryLock("a"),
      join: () => store.join("a"),
      members: () => store.members("a"),
      jobs: () => store.jobs(),
      job: () => store.job("job"),
      pauseJob: () => store.pauseJob("job"),
      resumeJob: () => store.resumeJob("job"),
      forgetJob: () => store.forgetJob("job").catch(() => {}),
      locks: () => store.locks(),
      leaders: () => store.leaders(),
      presence: () => store.presence(),
      leases: () => store.leases(),
      compact: () => store.compact(2),
      limitHistory: () => store.limitHistory({ countMax: 1000, bytesMax: 1_000_000 }),
    };
  exporter.reset();
  for (const call of Object.values(calls)) await call();
  expect(paths()).toEqual(Object.keys(calls));
});

test("a span names its group at a member, and its member at a client", async () => {
  await (await member({ tracer })).put("a", 1);
  const ofCall = { "db.system.name": "quorate", "db.operation.name": "put" };
  expect(spanOf("put")?.attributes).toEqual({ ...ofCall, "db.namespace": "default" });
  const url = await served();
  // With two endpoints, the client has chosen none when its first call begins.
  await using client = await connectStore({ endpoints: [url, url], tracer });
  await client.put("a", 1);
  const server = { "server.address": "127.0.0.1", "server.port": Number(new URL(url).port) };
  expect(spanOf("put")?.attributes).toEqual({ ...ofCall, ...server });
});

test("the spans of withLock and update are not those of a database", async () => {
  const store = await member({ tracer });
  await store.put("text", "a");
  await expect(store.withLock("a", () => store.increment("text"))).rejects.toThrow("malformed");
  await expect(store.update("a", () => store.increment("text"))).rejects.toThrow("malformed");
  for (const name of ["withLock", "update"]) {
    expect(spanOf(name)?.kind).toBe(SpanKind.INTERNAL);
    expect(spanOf(name)?.attributes).toEqual({ "error.type": "RaftError" });
  }
  await expect(store.update("a", () => undefined)).rejects.toThrow("invalid_argument");
  expect(spanOf("update")?.attributes).toEqual({
    "error.type": "invalid_argument",
    "quorate.code": "invalid_argument",
    "quorate.outcome": "not-applied",
  });
});

test("a loop over a listing is one call, which the loop's body is no part of", async () => {
  const store = await member({ tracer });
  await Promise.all([store.put("a", 1), store.put("b", 2)]);
  exporter.reset();
  for await (const { key } of store.list()) {
    await store.get(key);
    break;
  }
  const failing = store.list("", { revision: 1000 })[Symbol.asyncIterator]();
  await expect(failing.next()).rejects.toThrow("future_revision");
  await until("both listings have ended", () => paths().length === 3);
  expect(paths()).toEqual(["get", "list", "list"]);
  expect(spanOf("list")?.attributes["error.type"]).toBe("future_revision");
});

test("the span of a held lock ends when the lock is released, or fails when it is lost", async () => {
  const store = await member({ tracer });
  const lock = await store.lock("a");
  expect(paths()).toEqual(["lock > lock wait", "lock"]);
  await lock.release();
  expect(paths()).toContain("lock > lock held");
  expect(spanOf("lock held")?.status.code).toBe(SpanStatusCode.UNSET);

  exporter.reset();
  const { key } = await store.lock("a", { ttlMs: 300 });
  await store.raw.revoke((await store.get(key))?.lease ?? "");
  await until("the lock is lost", () => spanOf("lock held") !== undefined);
  expect(spanOf("lock held")?.attributes["error.type"]).toBe("lease_not_found");
});

test.for(stores)("%s gives the code of an error, and none of the user's data", async ([, open]) => {
  const store = await open({ tracer, onError() {} });
  const fail = (): never => {
    throw new RangeError("secret");
  };
  await store.put("secret", "secret");
  await expect(store.increment("secret")).rejects.toThrow("secret");
  await expect(store.withLock("secret", fail)).rejects.toThrow("secret");
  await store.lock("secret");
  await expect(store.lock("secret", { timeoutMs: 200 })).rejects.toThrow("secret");
  store.schedule(never, "job", fail);
  await runJob(store, "job");
  await until("the job has run", () => spanOf("job job") !== undefined);

  expect(spanOf("increment")).toMatchObject({
    status: { code: SpanStatusCode.ERROR },
    attributes: {
      "error.type": "malformed",
      "db.response.status_code": "malformed",
      "quorate.outcome": "not-applied",
    },
  });
  expect(spanOf("lock wait")?.attributes["quorate.code"]).toBe("unavailable");
  for (const name of ["withLock", "job job"]) {
    expect(spanOf(name)?.attributes["error.type"]).toBe("RangeError");
  }
  const texts = exporter
    .getFinishedSpans()
    .map((one) => [one.name, one.attributes, one.status, one.events]);
  expect(JSON.stringify(texts)).not.toContain("secret");
});

test("a tracer that defaultStore gets late lets each run of a scheduled job begin a trace", async () => {
  vi.stubEnv("QUORATE_ENDPOINTS", await served());
  const store = await defaultStore();
  onTestFinished(async () => {
    await store.close();
    Reflect.set(Reflect.get(globalThis, Symbol.for("quorate.defaultStore")), "spanHook", undefined);
  });
  await within("startup", () => schedule(never, "report", () => within("query", () => {})));
  await until("the job is known", async () => (await store.job("report")) !== undefined);
  expect(paths()).toEqual(["startup"]);

  expect(await defaultStore({ tracer })).toBe(store);
  const slot = await store.runJob("report");
  await until("the job has run", () => spanOf("job report") !== undefined);
  expect(paths()).toContain("job report > query");
  expect(spanOf("job report")?.spanContext().traceId).not.toBe(
    spanOf("startup")?.spanContext().traceId,
  );
  expect(spanOf("job report")?.attributes).toEqual({
    "quorate.job.name": "report",
    "quorate.job.slot": slot,
    "quorate.job.attempt": 1,
  });

  await store.close();
  await (await defaultStore()).count();
  await (await defaultStore()).close();
  expect(paths()).toContain("count");
});

test("a client hides its requests from the instrumentation of HTTP only if it has a tracer", async () => {
  const endpoints = [await served()];
  const hidden: boolean[] = [];
  const agents = Agent.prototype as unknown as { addRequest(...given: unknown[]): void };
  const { addRequest } = agents;
  const spy = vi.spyOn(agents, "addRequest").mockImplementation(function (this: Agent, ...given) {
    hidden.push(isTracingSuppressed(context.active()));
    addRequest.apply(this, given);
  });
  onTestFinished(() => spy.mockRestore());
  for (const given of [undefined, tracer]) {
    hidden.length = 0;
    await using store = await connectStore({ endpoints, tracer: given });
    await store.withLock("a", () => store.update("a", () => within("query", () => 1)));
    expect(new Set(hidden)).toEqual(new Set([given !== undefined]));
  }
  expect(paths()).toContain("withLock > lock held > update > query");
});

test("writes that are traced and measured keep the order of their calls", async () => {
  const store = await member({ tracer });
  metricsOf(store);
  const [first, second] = await Promise.all([
    store.put("a", 1),
    store.raw.write({ kind: "put", key: "a", value: "2" }),
  ]);
  expect(second.revision).toBe(first.revision + 1);
});

const bug = (): never => {
  throw new Error("a bug of the tracer's");
};

test.for(["startSpan", "setAttribute", "setStatus", "end", "before the work", "after the work"])(
  "a failure in %s neither fails nor repeats the work",
  async (where) => {
    const span = { setAttribute() {}, setStatus() {}, end() {}, spanContext() {}, [where]: bug };
    const manager = new AsyncLocalStorageContextManager();
    manager.with = (_context, work, self, ...given) => {
      if (where === "before the work") bug();
      const result = work.apply(self as never, given);
      return where === "after the work" ? bug() : result;
    };
    context.disable();
    context.setGlobalContextManager(manager);
    const warnings: string[] = [];
    const store = await member({
      tracer: { startSpan: () => span, [where]: bug },
      onError: ({ message }) => warnings.push(message),
    });
    expect(await store.withLock("a", () => store.increment("a"))).toBe(1);
    await expect(store.increment("a", 0.5)).rejects.toThrow("invalid_argument");
    expect(await store.increment("a")).toBe(2);
    expect(warnings).toEqual(["a bug of the tracer's"]);
  },
);

test("a span whose methods reject is a failure of the tracer, and no unhandled rejection", async () => {
  const reject = async (): Promise<never> => bug();
  const span = { setAttribute: reject, setStatus: reject, end() {} };
  const warnings: string[] = [];
  const store = await member({
    tracer: { startSpan: () => span },
    onError: ({ message }) => warnings.push(message),
  });
  await expect(store.increment("a", 0.5)).rejects.toThrow("invalid_argument");
  expect(await store.increment("a")).toBe(1);
  expect(warnings).toEqual(["a bug of the tracer's"]);
});

test("a span that is not OpenTelemetry's does not disturb those that are", async () => {
  const store = await member({
    tracer: { startSpan: () => ({ setAttribute() {}, setStatus() {}, end() {} }) },
  });
  await within("request", () => store.withLock("a", () => within("query", () => {})));
  expect(paths()).toEqual(["request > query", "request"]);
});

test.for([null, "shop", trace, Promise.resolve(tracer)])(
  "the tracer %# is refused",
  async (given) => {
    const wrong = { tracer: given as unknown as Tracer };
    const problem = /^invalid_options.*trace\.getTracer/;
    await expect(openStore({ inMemory: true, ...wrong })).rejects.toThrow(problem);
    await expect(connectStore({ endpoints: [await served()], ...wrong })).rejects.toThrow(problem);
    await expect(defaultStore(wrong)).rejects.toThrow(problem);
  },
);
