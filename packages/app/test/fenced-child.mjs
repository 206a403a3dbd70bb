// A member that writes to a shared file while it holds a lock, or leads.
import { appendFileSync, existsSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { openStore } from "quorate";

const { call, file, ...options } = JSON.parse(process.argv[2]);
const store = await openStore(options);
process.on("disconnect", () => process.kill(process.pid));

async function work({ signal, fence }) {
  const write = (what) => appendFileSync(file, `${options.id} ${fence} ${what}\n`);
  while (!signal.aborted) {
    if (existsSync(`${file}.stop`)) {
      rmSync(`${file}.stop`);
      // The worst moment: after the check, and before the write.
      write("SIGSTOP");
      process.kill(process.pid, "SIGSTOP");
      try {
        signal.throwIfAborted();
        write("woke-unaware");
      } catch {
        write("woke-aware");
      }
    } else write("data");
    await delay(10);
  }
}

for (;;) await store[call]("file", work, { ttlMs: 800 }).catch(() => {});
