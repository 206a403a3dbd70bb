// An agent for `--import`. At the event "fault" of the process, it makes the thread of the store "throw",
// "exit", or "hoard" memory. Nothing that an application can call brings that about.
import { syncBuiltinESMExports } from "node:module";
import threads from "node:worker_threads";

/**
 * This follows the thread's own program. Node.js cannot terminate an optimized loop that only calls
 * `new Array(length)`, and let it grow beyond the limit of its heap, so the loop here calls `Array.from`.
 */
const listener = `
new (require("node:worker_threads").BroadcastChannel)("faults").onmessage = ({ data }) => {
  if (data === "throw") throw new Error("the thread has a bug");
  if (data === "exit") process.exit(9);
  for (const kept = []; ; ) kept.push(Array.from({ length: 1024 }, Math.random));
};`;

threads.Worker = class extends threads.Worker {
  constructor(program, options) {
    super(`${program}\n;${listener}`, options);
  }
};
syncBuiltinESMExports();

const channel = new threads.BroadcastChannel("faults");
channel.unref();
// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
process.on("fault", (how) => channel.postMessage(how));
