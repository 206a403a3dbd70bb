// Databases in real processes, which lack descriptors or temporary folders, or have preloads.
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { needs } from "../../../../scripts/suite/needs.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";

const root = JSON.stringify(new URL("../../../../package.json", import.meta.url));
const prelude = `
  import fs from "node:fs";
  import { createRequire } from "node:module";
  import { setTimeout as sleep } from "node:timers/promises";
  const load = createRequire(${root});
  const notes = load("quorate/sqlite").replicatedSqlite({
    schema: ["CREATE TABLE notes (bytes BLOB, views DEFAULT 0)"],
    commands: {
      add(db, count, bytes) {
        while (count--) db.run\`INSERT INTO notes (bytes) VALUES (zeroblob(\${bytes}))\`;
      },
      view: (db) => db.run\`UPDATE notes SET views = views + 1\`.changes,
    },
  });
  async function start(dataDir) {
    const [port] = await load("quorate/testing").freePorts(1);
    const options = { id: 1, cluster: { 1: "127.0.0.1:" + port }, dataDir, stateMachine: notes, onError() {} };
    const replica = await load("quorate").startReplica(options);
    return { replica, db: notes.on(replica, { timeoutMs: 60_000 }) };
  }
  const isCheckpointed = () => fs.statSync("data/state-machine/0.sqlite").size > 20e6;`;

/** Runs `program` in `cwd`, after the shell's commands `setup`, and returns what it has printed. */
async function run(cwd: string, program: string, setup: string, wrapper: string[] = []) {
  writeFileSync(join(cwd, "program.mjs"), `${prelude}\n${program}\nprocess.exit();`);
  const [file, ...args] = [
    ...wrapper,
    "sh",
    "-ec",
    `${setup}; exec "$0" program.mjs`,
    process.execPath,
  ];
  const env = { ...process.env, NODE_ENV: "production", TMPDIR: "", SQLITE_TMPDIR: "" };
  return (await promisify(execFile)(file, args, { cwd, env, timeout: 100_000 })).stdout.trim();
}

test("a checkpoint waits for a free descriptor, and its thread runs no preload", async () => {
  needs("a POSIX shell");
  const dir = await temporaryDirectory();
  const preload = 'if (!require("node:worker_threads").isMainThread) throw new Error("a thread")';
  writeFileSync(join(dir, "preload.cjs"), preload);
  const program = `
    const { db } = await start("data");
    await db.add(1, 1);
    const held = [];
    try { for (;;) held.push(fs.openSync("program.mjs")); } catch {}
    await db.add(1, 25e6);
    await sleep(2500);
    console.log(isCheckpointed());
    for (const descriptor of held) fs.closeSync(descriptor);
    while (!isCheckpointed()) await sleep(50);
    console.log(await db.view());`;
  const setup = "ulimit -n 256; export NODE_OPTIONS='--require ./preload.cjs'";
  expect(await run(dir, program, setup)).toBe("false\n2");
});

test("a replica needs no folder but its own, also after another's was removed", async () => {
  needs("user namespaces");
  const dir = await temporaryDirectory();
  mkdirSync(join(dir, "volume"));
  const program = `
    const [first, second] = [await start("volume/1"), await start("volume/2")];
    await first.replica.close();
    fs.rmSync("volume/1", { recursive: true });
    await second.db.add(5000, 100);
    console.log(await second.db.view());`;
  const setup = `
    for each in /var/tmp /usr/tmp /tmp "$PWD"; do
      if [ -d "$each" ]; then mount --rbind "$each" "$each"; mount -o remount,bind,ro "$each"; fi
    done
    mount -t tmpfs tmpfs "$PWD/volume"; cd "$PWD"`;
  expect(await run(dir, program, setup, ["unshare", "-rm"])).toBe("5000");
});
