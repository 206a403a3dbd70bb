// Where no thread can start, stores run on the caller's, and one warning says what to do. Where one can, it
// is as restricted as its process.
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { openStore } from "quorate";
import { start } from "./witness.mjs";

// A store reserves addresses for WebAssembly, which other processes have yet to do when they start a thread.
const statusAtStart = readFileSync("/proc/self/status", "utf8");
const runtime = process.argv.slice(2);
const isBun = process.versions.bun !== undefined;
const isNode = !isBun && process.versions.deno === undefined;

// Under the permission model, Node.js refuses to sync a file.
writeFileSync(
  "two-stores.mjs",
  `import { openStore } from "quorate";
if (process.argv[2] === "unshared") delete globalThis.SharedArrayBuffer;
if (process.argv[2] === "forgetful") delete process.env.NODE_OPTIONS;
for (const value of [1, 2]) {
  const store = await openStore({ inMemory: true, thread: true });
  await store.put("key", value);
  console.log((await store.get("key")).value);
  await store.close();
}`,
);

/** Both stores must work, with one warning that matches `reason`, or with none if there is no reason. */
async function check(command, reason, env) {
  const { status, stdout, stderr } = await start(command, { env }).ended;
  const story = `${command.join(" ")}\n${stderr}`;
  assert.deepEqual([status, stdout], [0, "1\n2\n"], story);
  const warnings = stderr.match(/^quorate: .*/gm) ?? [];
  assert.equal(warnings.length, reason === undefined ? 0 : 1, story);
  if (reason === undefined) return stderr;
  assert.match(warnings[0], /runs on the application's thread.*QUORATE_THREAD=0/);
  assert.match(warnings[0], reason);
  return stderr;
}

// The store's thread knows the limit on the memory of the process, and takes off 80 % of its own 32 MiB.
const limits = [];
for (const thread of [false, true]) {
  const store = await openStore({ dataDir: mkdtempSync("data-"), thread });
  limits.push(store.replica.status().memory.bytesMax);
  await store.close();
}
const isRight = Math.abs(limits[0] - limits[1] - 0.8 * 32 * 2 ** 20) <= 1;
assert(limits[1] > 0 && isRight, `the limits are ${limits.join(" and ")}`);

await check([...runtime, "two-stores.mjs", "unshared"], /SharedArrayBuffer/);

// This process had reserved about as much as the other will. A thread of V8 would need 500 MiB more.
// Bun reserves less when it is allowed less, and so does Deno with addresses.
for (const [flag, name] of Object.entries({ "-d": "VmData", ...(isNode && { "-v": "VmSize" }) })) {
  const reserved = Number(new RegExp(`${name}:\\s*(\\d+)`).exec(statusAtStart)[1]);
  const kibibytes = isBun ? 2 ** 20 : reserved;
  const within = (headroomMb) => {
    const script = `ulimit ${flag} ${kibibytes + headroomMb * 1024} && exec "$@" two-stores.mjs`;
    return ["sh", "-c", script, "sh", ...runtime];
  };
  await check(within(400), /ulimit -v or -d/);
  await check(within(20_000));
}

// The permissions that the manual names suffice, for a new data directory and for an old one.
if (!isNode && !isBun) {
  writeFileSync(
    "on-disk.mjs",
    `import { openStore } from "quorate";
for (let count = 0; count < 2; count++) {
  const store = await openStore({ dataDir: "own-data" });
  console.log(await store.increment("key"));
  await store.close();
}`,
  );
  const allowed = ["--allow-read=own-data", "--allow-write=own-data", "--allow-env=QUORATE_*"];
  await check([runtime[0], "run", "--no-prompt", ...allowed, "--allow-net", "on-disk.mjs"]);
}

if (isNode) {
  await check([...runtime, "--permission-audit", "two-stores.mjs"]);
  const allowed = resolve(mkdtempSync("data-"));
  const model = ["--permission", "--allow-fs-read=*", `--allow-fs-write=${allowed}`, "--allow-net"];
  await check([...runtime, ...model, "two-stores.mjs"], /restricted.*--allow-worker/);
  model.push("--allow-worker");
  const printed = await check([...runtime, ...model, "two-stores.mjs"]);
  assert.equal(printed.match(/SecurityWarning/g).length, 1, printed);
  const env = { NODE_OPTIONS: model.map((word) => JSON.stringify(word)).join(" ") };
  await check([...runtime, "two-stores.mjs", "forgetful"], /inherit permissions/, env);

  // The member of a local group creates its directory on its own thread.
  const forbidden = resolve(mkdtempSync("data-"), "forbidden");
  const open = `require("quorate")
    .openStore({ discover: "local", dataDir: ${JSON.stringify(forbidden)} })
    .then((store) => store.close(), (error) => console.log(error.message))`;
  for (const [flags, variables] of [[model], [[], env]]) {
    const command = [...runtime, ...flags, "--eval", open];
    const { stdout, stderr } = await start(command, { env: variables }).ended;
    assert.match(stdout, /restricted/, stderr);
    assert.doesNotMatch(stderr, /^quorate: /m);
    assert(!existsSync(forbidden), "the thread has written where its process may not");
  }
}
console.log("warned once, and confined");
