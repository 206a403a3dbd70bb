import { run } from "../child.ts";
import { newestLts } from "../platforms/runtimes.ts";

// This runs the script in its arguments with the newest LTS of Node.js, which it installs if that is missing.
const { ok } = await run(await newestLts.program(), process.argv.slice(2), { show: true });
process.exitCode = ok ? 0 : 1;
