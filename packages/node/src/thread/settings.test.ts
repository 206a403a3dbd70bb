import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { PasswordThread } from "../logins/password-thread.ts";
import { GuestClock } from "../system/clock.ts";
import { FileWorker } from "./file-worker.ts";
import { LinkedThread } from "./linked-thread.ts";

/** Each starts a thread, and expects that it runs its own program. */
const threads = {
  async "a store"() {
    const starting = LinkedThread.start('throw new Error("it runs")', new GuestClock(), undefined);
    await expect(starting).rejects.toThrow("it runs");
  },
  async files() {
    process.once("worker", (thread) => onTestFinished(async () => void (await thread.terminate())));
    const worker = new FileWorker();
    await worker.started;
    expect(worker.state).toBe("running");
  },
  async passwords() {
    const hash = await new PasswordThread().run({ password: "secret", cost: 4 }, 60_000);
    expect(hash).toMatch(/^\$2.\$04\$/);
  },
};

const cases = Object.entries(threads).flatMap(([name, start]) =>
  ["NODE_OPTIONS", "the command line"].map((place) => ({ name, start, place })),
);

test.for(cases)("the thread for $name runs no preload from $place", async ({ start, place }) => {
  const preload = join(testProcesses().directory(), "preload.cjs");
  writeFileSync(preload, 'throw new Error("the preload has run")');
  const { execArgv } = process;
  onTestFinished(() => {
    process.execArgv = execArgv;
    vi.unstubAllEnvs();
  });
  const words = ["--require", preload, "--import", pathToFileURL(preload).href];
  if (place === "the command line") process.execArgv = words;
  else vi.stubEnv("NODE_OPTIONS", words.map((word) => JSON.stringify(word)).join(" "));
  await start();
});
