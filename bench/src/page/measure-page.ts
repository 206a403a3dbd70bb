import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { condaProgram, redis } from "@quorate/scripts/installed";
import { ProcessGroup } from "@quorate/scripts/processes";
import { buildPeers } from "../peers/peer-builds.ts";
import { log } from "../progress.ts";
import { readReport } from "../report.ts";
import type { Step } from "./steps.ts";

const program = new URL("../main.ts", import.meta.url);
/** This is more than twice the time of the longest step. */
const stepMsMax = 20 * 60_000;

/**
 * Builds the peers, and then runs each step in a process of its own, which saves its report in `dir`. If
 * steps fail, this rejects once the others have run.
 */
export async function measurePage(
  dir: string,
  chosen: readonly (readonly [name: string, step: Step])[],
  isQuick: boolean,
): Promise<void> {
  const { missing } = await buildPeers(
    [...new Set(chosen.flatMap(([, { peers = [] }]) => peers))],
    log,
  );
  if (missing.length > 0) {
    throw new Error(missing.map(({ name, reason }) => `${name}: ${reason}`).join("\n"));
  }
  const hasRedis = chosen.some(([, { args }]) => args.includes("--redis"));
  const env = hasRedis ? { REDIS_BIN: await condaProgram(redis) } : {};
  mkdirSync(dir, { recursive: true });
  const failed: string[] = [];
  for (const [name, { args, minutes }] of chosen) {
    log(`\nstep ${name}: ${args}`);
    const [path, startMs] = [join(dir, `${name}.json`), performance.now()];
    rmSync(path, { force: true });
    const words = [...args.split(" "), "--json", path, ...(isQuick ? ["--quick"] : [])];
    const { status } = await ProcessGroup.with((processes) => {
      const child = processes.node([program, ...words, "--dir", processes.directory(dir)], {
        env,
        showsOutput: true,
      });
      const timer = setTimeout(() => child.signal("SIGKILL"), stepMsMax);
      return child.exited.finally(() => clearTimeout(timer));
    });
    const isDone = status === 0 && readReport(path).missing.length === 0;
    if (!isDone) failed.push(name);
    const took = ((performance.now() - startMs) / 60_000).toFixed(1);
    log(
      `step ${name} ${isDone ? "is done" : "has FAILED"} after ${took} minutes, of ${minutes} planned`,
    );
  }
  if (failed.length > 0) {
    throw new Error(`Repeat the failed steps with --page --only ${failed.join(",")}`);
  }
}
