import { AsyncLocalStorage } from "node:async_hooks";
import { Buffer } from "node:buffer";
import { performance } from "node:perf_hooks";
import {
  type Flow,
  type HookedRawStore,
  type Store,
  storeOn,
  type StorePlatform,
} from "@quorate/coordinate";
import { Activities } from "@quorate/store";
import { NodeClock } from "../system/clock.ts";
import { heapLimitBytes } from "../system/process-memory.ts";
import { NodeRandom } from "../system/random.ts";
import { UnfakedClock } from "../system/unfaked-clock.ts";
import { printWarning, type Warn } from "../system/warnings.ts";
import { jobPlatform } from "./jobs.ts";
import { nodeProcesses } from "./processes.ts";
import { captureContext } from "../system/context.ts";

/** Returns the ports of a store on Node.js, with `parts` in place of the usual ones. */
export function storePlatform(parts: Partial<StorePlatform> & { warn?: Warn } = {}): StorePlatform {
  const { warn = printWarning } = parts;
  return {
    clock: new NodeClock(),
    random: new NodeRandom(),
    encodeText: bytesOf,
    decodeText: textOf,
    newAbortController,
    newFlow,
    heapBytesMax: heapLimitBytes,
    jobs: { ...jobPlatform(), print: warn },
    warn,
    processes: nodeProcesses,
    onIdle,
    ...parts,
  };
}

/**
 * Wraps the raw store of a client, which keeps the process alive only while work is in progress. Its group lives
 * in real time, so its locks and leases do too, whatever a test does to the timers.
 */
export function guestStore(raw: HookedRawStore, parts: { warn?: Warn }): Store {
  const clock = new ClientClock();
  const activities = new Activities(clock);
  raw.closeHooks.append(() => activities.end());
  return storeOn(storePlatform({ ...parts, clock, hold: activities.hold }), raw);
}

class ClientClock extends UnfakedClock {
  /** A lease ages by this time too. The fake `Date` of Jest and Vitest has a `clock`, that of Node.js `isMock`. */
  override wall(): number {
    const isFake = "clock" in Date || "isMock" in Date;
    return isFake ? Math.floor(performance.timeOrigin + this.now()) : Date.now();
  }
}

/** All stores share one listener, since Node.js warns of more than ten. */
const idleListeners = new Set<() => void>();

function tellIdle(): void {
  for (const listener of idleListeners) listener();
}

function onIdle(listener: () => void): () => void {
  if (idleListeners.add(listener).size === 1) process.on("beforeExit", tellIdle);
  return () => {
    idleListeners.delete(listener);
    if (idleListeners.size === 0) process.off("beforeExit", tellIdle);
  };
}

function bytesOf(text: string): string {
  return Buffer.from(text).toString("latin1");
}

function textOf(bytes: string | Uint8Array): string {
  if (typeof bytes === "string") return Buffer.from(bytes, "latin1").toString();
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

function newFlow<Value>(): Flow<Value> {
  const storage = new AsyncLocalStorage<Value>();
  return {
    current: () => storage.getStore(),
    run: async (value, work) => storage.run(value, work),
  };
}

/** The hidden property of a signal that has its `refresh`. */
const refreshKey = Symbol("refresh");

/**
 * After a pause of the process, code may ask a signal before the timer that aborts it has fired. All
 * signals share this getter, since V8 keeps each, with all that it encloses, until a full collection.
 */
const refreshing: PropertyDescriptor = {
  get(this: AbortSignal & { readonly [refreshKey]: () => void }): boolean {
    this[refreshKey]();
    return Reflect.get(AbortSignal.prototype, "aborted", this);
  },
};

function newAbortController(refresh?: () => void): ReturnType<StorePlatform["newAbortController"]> {
  const controller = new AbortController();
  if (refresh === undefined) return controller;
  const { signal } = controller;
  const throwIfAborted = (): void => {
    if (signal.aborted) throw signal.reason;
  };
  Object.defineProperty(signal, refreshKey, { value: refresh });
  Object.defineProperty(signal, "aborted", refreshing);
  Object.defineProperty(signal, "throwIfAborted", { value: throwIfAborted });
  const context = captureContext();
  return { signal, abort: (reason) => context(() => controller.abort(reason)) };
}
