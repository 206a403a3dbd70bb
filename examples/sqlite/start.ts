// Runs three members with the flags of this program, until Ctrl-C.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";

const stopping = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => stopping.abort());

/** Starts a member again if it is killed. One that ends by itself has failed or was removed. */
async function keepRunning(id: number): Promise<void> {
  const args = [join(import.meta.dirname, "server.ts"), `--id=${id}`, ...process.argv.slice(2)];
  const { signal } = stopping;
  while (!signal.aborted) {
    const member = spawn(process.execPath, args, { stdio: "inherit" });
    const stop = (): boolean => member.kill();
    signal.addEventListener("abort", stop);
    await once(member, "exit");
    signal.removeEventListener("abort", stop);
    if (member.exitCode !== null) {
      if (member.exitCode !== 0) process.exitCode = 1;
      return;
    }
    await setTimeout(3000, undefined, { signal }).catch(() => {});
  }
}

await Promise.all([1, 2, 3].map(keepRunning));
