import type { Worker } from "node:worker_threads";
import { expect, test } from "vitest";
import { PasswordThread } from "./password-thread.ts";

test("a message of node --watch is not taken for an answer", async () => {
  process.once("worker", (worker: Worker) => worker.emit("message", { "watch:import": ["a.js"] }));
  const hash = await new PasswordThread().run({ password: "secret", cost: 4 }, 60_000);
  expect(hash).toMatch(/^\$2.\$04\$/);
});
