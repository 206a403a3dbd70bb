#!/usr/bin/env node
// An older Node.js must get as far as the refusal, so this file imports nothing that is new.
import { existsSync, mkdirSync, realpathSync, statSync } from "node:fs";
import Module from "node:module";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

const require = Module.createRequire(import.meta.url);
const majorMin = Number(require("../package.json").engines.node.replace(">=", ""));
if (Number.parseInt(process.versions.node, 10) < majorMin) {
  refuse(`needs Node.js ${majorMin} or newer, and this is ${process.versions.node}`);
} else if (existsSync(new URL("../dist/main.cjs", import.meta.url))) {
  cacheCompiledCode();
  await require("../dist/main.cjs").main();
} else {
  refuse("not built yet; run `npm run bundle` first");
}

/**
 * Lets later starts skip compiling. Node.js runs whatever the cache holds, and does not check who wrote it. Its
 * default place is in the shared temporary directory, so the command uses a private one, or none.
 */
function cacheCompiledCode() {
  // Deno has no such cache, and Windows has no owners that could be checked here.
  if (!Module.enableCompileCache || !process.geteuid || process.permission) return;
  if (process.env.NODE_COMPILE_CACHE || process.env.NODE_DISABLE_COMPILE_CACHE) return;
  try {
    const { XDG_CACHE_HOME: caches } = process.env;
    // Under sudo, this may be the directory of another user, in which nothing is to be created.
    const base = realpathSync(caches || homedir());
    if (!isProtected(base)) return;
    const path = join(base, caches ? "" : ".cache", "quorate");
    mkdirSync(path, { recursive: true, mode: 0o700 });
    const directory = realpathSync(path);
    if (isProtected(directory)) Module.enableCompileCache(directory);
  } catch {
    // The directory is missing or read-only, and the command works without a cache.
  }
}

/** Whether only this user and root can change or replace the directory at `path`, which contains no link. */
function isProtected(path, isAncestor = false) {
  const { uid, mode } = statSync(path);
  // In a sticky directory such as /tmp, others can add entries, but cannot replace ours.
  const isClosed = (mode & 0o022) === 0 || (isAncestor && (mode & 0o1000) !== 0);
  if (!isClosed || (uid !== 0 && uid !== process.geteuid())) return false;
  return path === dirname(path) || isProtected(dirname(path), true);
}

function refuse(why) {
  process.stderr.write(`quorate: ${why}\n`);
  process.exitCode = 2;
}
