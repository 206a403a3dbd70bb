// Starts a Redis, and prints what a lock of redlock costs without and with syncs, in milliseconds, and
// whether a paused holder still believes in it. Without a directory, it is the rival of that holder.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import Redis from "ioredis";
import Redlock from "redlock";

const [script, port, dir] = process.argv.slice(1);

async function connected(use) {
  const redis = new Redis(Number(port), "127.0.0.1").on("error", () => {});
  try {
    await redis.ping();
    return await use(new Redlock([redis], { retryCount: 50 }));
  } finally {
    redis.disconnect();
  }
}

async function served(settings, use) {
  const place = ["--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", ""];
  const program = process.env.REDIS_BIN ?? "redis-server";
  const server = spawn(program, [...place, ...settings], { stdio: "ignore" });
  await once(server, "spawn");
  const exit = once(server, "exit");
  try {
    return await connected(use);
  } finally {
    server.kill();
    await exit;
  }
}

async function latency(redlock) {
  const times = [];
  while (times.length < 1000) {
    const startMs = performance.now();
    await (await redlock.acquire(["lone"], 10_000)).release();
    times.push(performance.now() - startMs);
  }
  return times.sort((one, other) => one - other)[500];
}

async function pause(redlock) {
  let believes;
  const work = async (signal) => {
    execFileSync(process.execPath, [script, port]);
    believes = !signal.aborted;
  };
  // The release of a lock that was lost fails.
  await redlock.using(["paused"], 800, { retryCount: 0 }, work).catch(() => {});
  return Number(believes);
}

if (dir === undefined) await connected((redlock) => redlock.acquire(["paused"], 10_000));
else {
  const syncs = ["--appendonly", "yes", "--appendfsync", "always"];
  process.stdout.write(
    [await served([], latency), await served(syncs, latency), await served([], pause)].join(" "),
  );
}
