// An instance of an application that uses Redis, in the way that is usual with ioredis.
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { Redis } from "ioredis";
import type { Answer } from "../task-process.ts";
import { type LoadTask, loadTasks } from "./loads.ts";

/** The first message to a process. */
export interface RedisLaunch {
  /** The port of the primary, on the loopback interface. */
  readonly port: number;
  /** If there are replicas, each write waits for one of them. */
  readonly replicaCount: number;
}

/** The methods that ioredis adds to a client for `scripts`. */
interface Scripted {
  limit(key: string, windowMs: number): Promise<[count: number, leftMs: number]>;
  unlock(key: string, holder: string): Promise<unknown>;
}

const scripts = {
  limit: {
    numberOfKeys: 1,
    lua: `local n = redis.call('incr', KEYS[1])
      if n == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end
      return {n, redis.call('pttl', KEYS[1])}`,
  },
  unlock: {
    numberOfKeys: 1,
    lua: "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end",
  },
};

process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const { port, replicaCount } = await new Promise<RedisLaunch>((resolve) =>
  process.once("message", resolve),
);
const say = (said: Answer): void => void process.send?.(said);
// A WAIT holds up its connection, so reads have their own.
const [reader, writer] = [connect(), connect()];
// For the calls of an HTTP server, automatic pipelining costs more than it saves.
const direct = connect({ enableAutoPipelining: false });
let sharedWait: Promise<number> | undefined;

const tasks = loadTasks({
  rateLimit: (key, _, windowMs) => durable(writer.limit(key, windowMs)),
  async lock(key) {
    const taken = await durable(writer.set(key, "me", "PX", 10_000, "NX"));
    if (taken === null) throw new Error(`the lock ${key} is not free`);
    await durable(writer.unlock(key, "me"));
  },
  put(key, value, ttlMs) {
    const text = JSON.stringify(value);
    return durable(
      ttlMs === undefined ? writer.set(key, text) : writer.set(key, text, "PX", ttlMs),
    );
  },
  get: async (key): Promise<unknown> => JSON.parse((await reader.get(key)) ?? "null"),
  async count(prefix) {
    // Unlike KEYS, SCAN also deletes the keys that it finds expired, so none is left for later.
    let [cursor, count] = ["0", 0];
    do {
      const [next, keys] = await reader.scan(cursor, "MATCH", `${prefix}*`, "COUNT", 10_000);
      [cursor, count] = [next, count + keys.length];
    } while (cursor !== "0");
    return count;
  },
  limiters: {
    redis: async (key, limit, windowMs) => ({
      allowed: (await direct.limit(key, windowMs))[0] <= limit,
    }),
  },
});

process.on("message", ([name, ...given]: [LoadTask, ...number[]]) => {
  void tasks[name](...given).then((answer) => say({ answer }));
});
await writer.set("ready", "true");
await writer.wait(replicaCount, 0);
say({ answer: [] });

function connect({ enableAutoPipelining = true } = {}): Redis & Scripted {
  const redis = new Redis({ host: "127.0.0.1", port, enableAutoPipelining, scripts });
  assert(isScripted(redis), "the client has a method for each script");
  return redis;
}

function isScripted(redis: Redis): redis is Redis & Scripted {
  return Object.keys(scripts).every((name) => name in redis);
}

/** Resolves as `write` does, but not before a replica has it, if there is one. */
function durable<T>(write: Promise<T>): Promise<T> {
  if (replicaCount === 0) return write;
  // One WAIT covers all earlier writes of its connection, so the writes of one event loop iteration share it.
  sharedWait ??= setImmediate().then(() => {
    sharedWait = undefined;
    return writer.wait(1, 0);
  });
  return Promise.all([write, sharedWait]).then(([result]) => result);
}
