import { spawn } from "node:child_process";
import { once } from "node:events";
import { node24 } from "@quorate/scripts/runtimes";

/** Whether this Node.js is older than the one on which the benchmarks measure. */
export function isOldRuntime(): boolean {
  return Number.parseInt(process.versions.node, 10) < 24;
}

/** Runs this program again on Node.js 24, which is installed if it is missing. Returns the exit status. */
export async function rerunOnNode24(): Promise<number> {
  console.error(`Measuring on Node.js 24. To measure on ${process.version}, add --own-runtime.`);
  const words = [...process.execArgv, ...process.argv.slice(1)];
  const child = spawn(await node24.program(), words, { stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  await once(child, "exit");
  return child.exitCode ?? 1;
}
