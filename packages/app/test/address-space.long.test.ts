// A runtime reserves 8 GiB of addresses or more for each memory of WebAssembly, and `fetch` needs one.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { needs } from "../../../scripts/suite/needs.ts";

test.for([false, true])(
  "under ulimit -v, a store with thread: %s leaves room for the application's WebAssembly",
  { timeout: 180_000 },
  async (thread, context) => {
    needs("Linux");
    const options = JSON.stringify({ dataDir: testProcesses(context).directory(), thread });
    const program = `import { openStore } from "quorate";
      const store = await openStore(${options});
      for (const size of [30, 100_000]) await store.put("key", "x".repeat(size), { timeoutMs: 60_000 });
      console.log(new WebAssembly.Memory({ initial: 1 }).buffer.byteLength);
      await store.close();`;
    const script = `ulimit -v ${16 * 2 ** 20} && exec "$0" --input-type=module --eval "$1"`;
    const { stdout } = await promisify(execFile)("sh", ["-c", script, process.execPath, program]);
    expect(stdout).toBe("65536\n");
  },
);
