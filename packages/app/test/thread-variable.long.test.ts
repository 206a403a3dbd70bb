import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";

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
    const folder = testProcesses().directory();
    const own = { QUORATE_THREAD: count, QUORATE_DISCOVER: "local", QUORATE_DATA_DIR: folder };
    const env = { ...process.env, ...own };
    const { stdout } = await promisify(execFile)(process.execPath, ["--eval", program], { env });
    expect(stdout).toBe(`${count}\n`);
  },
);
