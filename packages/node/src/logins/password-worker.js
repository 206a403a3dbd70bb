// Plain JavaScript, so that a thread can load it from the source as well as from the bundle.
import { parentPort } from "node:worker_threads";
import { compareSync, hashSync } from "bcryptjs";

parentPort?.on("message", ({ password, hash, cost }) => {
  const answer = hash === undefined ? hashSync(password, cost) : compareSync(password, hash);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
  parentPort?.postMessage(answer);
});
