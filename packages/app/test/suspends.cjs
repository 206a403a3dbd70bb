// An agent for `--require`, with which SIGSTOP stands in for a suspended machine: the monotonic clock misses
// as many milliseconds as the file in `SUSPENDED` says. A test writes that file before it sends SIGCONT.
// oxlint-disable import/no-commonjs, typescript/no-require-imports -- the thread must load it at once
const { readFileSync } = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const threads = require("node:worker_threads");

// The thread of a store loads no agents by itself.
threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(`${program}\n;require(${JSON.stringify(__filename)});`, options);
  }
};
syncBuiltinESMExports();

const now = performance.now.bind(performance);
let [lastMs, missedMs] = [0, 0];
performance.now = () => {
  const ms = now();
  if (ms - lastMs > 1000) missedMs = Number(readFileSync(process.env.SUSPENDED, "utf8"));
  lastMs = ms;
  return ms - missedMs;
};
