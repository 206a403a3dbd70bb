import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { callAtRate, callInLoops } from "../calling.ts";
import { Samples } from "../samples.ts";
import type { Service, RaftStatus } from "./service.ts";

/** Calls for some time: from `clients` that each wait for their answer, or at a rate without waiting. */
export type Load = { readonly ms: number } & (
  | { readonly call: "write"; readonly bytes: number; readonly timeoutMs?: number }
  | { readonly call: "read" }
) &
  ({ readonly clients: number } | { readonly perSecond: number });

/** What became of the calls of a load. */
export interface Tally {
  readonly okCount: number;
  readonly failedCount: number;
  /** The failed calls that may have taken effect. */
  readonly unknownCount: number;
  /** The rate of successes in the second half of the load's time, when queues have filled. */
  readonly steadyPerSecond: number;
  /** The median time of the calls that succeeded, if any did. */
  readonly medianMs: number | undefined;
  /** How many calls failed with each code. */
  readonly codes: Readonly<Record<string, number>>;
}

/** How a single call ended. */
export type CallResult =
  | { readonly outcome: "ok"; readonly value: number | null }
  | { readonly outcome: "not-applied" | "unknown" };

/** A small call. A `lock` is taken and released. */
export type CallKind = "write" | "read" | "lock";

/** How long a call took in the process that made it. */
export interface Timing {
  readonly ms: number;
  /** The code and the outcome of the error, if the call failed. */
  readonly failure?: string;
}

/** What a member's process can be asked to do. Tasks may overlap. */
export interface Tasks {
  raftStatus(): Promise<RaftStatus>;
  lead(): Promise<void>;
  close(): Promise<void>;
  /** Makes one call, with one of the keys of `load`. */
  time(kind: CallKind): Promise<Timing>;
  /** Resolves when all calls have ended. They use only keys from 1000 on. */
  load(load: Load): Promise<Tally>;
  write(key: number, value: number, bytes: number): Promise<CallResult>;
  read(key: number): Promise<CallResult>;
  /** Updates the shared counter until it has reached `last`, and resolves with the sums that it wrote. */
  countTo(last: number): Promise<number[]>;
  /** Takes a lock, if the system has locks. */
  lock(): Promise<void>;
  /** Releases that lock, and says whether it was held until now. */
  unlock(): Promise<boolean | undefined>;
}

const loadKeyMin = 1000;
const loadKeyCount = 50;

/** The tasks of a process that runs `service`. */
export function tasksOf(service: Service): Tasks {
  let release: (() => void) | undefined;
  let isKept: Promise<boolean> | undefined;
  return {
    raftStatus: () => service.raftStatus(),
    async lead() {
      assert(service.lead !== undefined, "the system can choose its leader");
      await service.lead();
    },
    async close() {
      assert(service.close !== undefined, "the system runs in this process");
      await service.close();
    },
    time: (kind) => timingOf(service, kind),
    load: (load) => tallyOf(service, load),
    write: (key, value, bytes) => resultOf(service.write(key, value, bytes).then(() => null)),
    read: (key) => resultOf(service.read(key)),
    async countTo(last) {
      assert(service.count !== undefined, "the system has updates");
      const sums: number[] = [];
      while ((sums.at(-1) ?? 0) < last) sums.push(await service.count());
      return sums;
    },
    lock: () =>
      new Promise((resolve, reject) => {
        if (service.withLock === undefined) return resolve();
        const released = new Promise<void>((done) => (release = done));
        const holding = service.withLock(() => {
          resolve();
          return released;
        });
        holding.catch(reject);
        isKept = holding.then(() => true).catch(() => false);
      }),
    async unlock() {
      release?.();
      return isKept;
    },
  };
}

async function timingOf(service: Service, kind: CallKind): Promise<Timing> {
  const key = loadKeyMin + randomInt(loadKeyCount);
  const calls = {
    write: () => service.write(key, 0, 16),
    read: () => service.read(key),
    lock() {
      assert(service.withLock !== undefined, "the system has locks");
      return service.withLock(async () => {});
    },
  };
  const startMs = performance.now();
  return calls[kind]().then(
    () => ({ ms: performance.now() - startMs }),
    (error: unknown) => ({
      ms: performance.now() - startMs,
      failure: `${codeOf(error)} (${outcomeOf(error)})`,
    }),
  );
}

async function tallyOf(service: Service, load: Load): Promise<Tally> {
  const { ms } = load;
  const codes: Record<string, number> = {};
  let [callCount, steadyCount, unknownCount] = [0, 0, 0];
  const startMs = performance.now();
  const onSuccess = (): void => {
    const passedMs = performance.now() - startMs;
    if (passedMs >= ms / 2 && passedMs < ms) steadyCount++;
  };
  const onFailure = (error: unknown): void => {
    const code = codeOf(error);
    codes[code] = (codes[code] ?? 0) + 1;
    if (outcomeOf(error) === "unknown") unknownCount++;
  };
  const call = (): Promise<void> => {
    const key = loadKeyMin + (callCount++ % loadKeyCount);
    const called =
      load.call === "read"
        ? service.read(key)
        : service.write(key, callCount, load.bytes, load.timeoutMs);
    return called.then(onSuccess);
  };
  const times = await ("clients" in load
    ? callInLoops(call, { clients: load.clients, ms, onFailure })
    : callAtRate(call, {
        perSecond: load.perSecond,
        isOver: (passedMs) => passedMs >= ms,
        tickMs: Math.max(2, 1000 / load.perSecond),
        burstMax: 1000,
        onFailure,
      }));
  return {
    okCount: times.length,
    failedCount: callCount - times.length,
    unknownCount,
    steadyPerSecond: (1000 * steadyCount) / (ms / 2),
    medianMs: times.length === 0 ? undefined : new Samples(times).median,
    codes,
  };
}

function resultOf(call: Promise<number | null>): Promise<CallResult> {
  return call.then(
    (value) => ({ outcome: "ok", value }),
    (error: unknown) => ({ outcome: outcomeOf(error) }),
  );
}

function codeOf(error: unknown): string {
  return String(error instanceof Error && "code" in error ? error.code : error);
}

function outcomeOf(error: unknown): "not-applied" | "unknown" {
  const isRefused = error instanceof Error && "outcome" in error && error.outcome === "not-applied";
  return isRefused ? "not-applied" : "unknown";
}
