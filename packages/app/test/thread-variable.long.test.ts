import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

/** Prints how many threads the default store has started, and whether it has warned of a missing one. */
const program = `
  let count = 0;
  process.on("worker", () => count++);
  const onError = ({ message }) => /application's thread/.test(message) && console.log("warned");
  require("quorate").defaultStore({ onError })
    .then((store) => store.close())
    .then(() => console.log(String(count)));`;

test.for(["0", "1"])(
  "QUORATE_THREAD=%s starts that many threads, without a warning",
  async (count) => {
    const folder = mkdtempSync(join(tmpdir(), "quorate-thread-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const own = { QUORATE_THREAD: count, QUORATE_DISCOVER: "local", QUORATE_DATA_DIR: folder };
    const env = { ...process.env, ...own };
    const { stdout } = await promisify(execFile)(process.execPath, ["--eval", program], { env });
    expect(stdout).toBe(`${count}\n`);
  },
);
