import { run } from "../child.ts";
import { oldestNode } from "../platforms/runtimes.ts";

// This runs the script in its arguments with the oldest supported Node.js, which it installs if that is missing.
const { ok } = await run(await oldestNode.program(), process.argv.slice(2), { show: true });
process.exitCode = ok ? 0 : 1;
