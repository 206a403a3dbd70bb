import { spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import type { Ended } from "../child.ts";
import { root } from "../tree.ts";
import type { TierStage } from "./plan.ts";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Linux can divide the processors equally among the autogroups, of which each detached command has its own.
 * Since `nice` then counts only within a stage, the priority of its autogroup is lowered too. See sched(7).
 */
const atLowPriority = [
  "sh",
  "-c",
  'echo 10 2>/dev/null >/proc/self/autogroup; exec nice "$@"',
  "sh",
];

/**
 * Runs the command of a stage, with its output in the file `log`. The command has a process group of its own,
 * so that a deadline or an interruption also ends the processes that the command has started.
 */
export async function runCommand(stage: TierStage, log: string): Promise<Ended> {
  const [program = "", ...args] = [
    ...(stage.lane === "computes" ? atLowPriority : []),
    ...stage.command,
  ];
  const file = openSync(log, "w");
  const child = spawn(program, args, {
    cwd: root,
    detached: true,
    stdio: ["ignore", file, file],
    env: { ...process.env, ...stage.env, NO_COLOR: "1", FORCE_COLOR: undefined },
  });
  closeSync(file);
  const killGroup = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // All of its processes have ended already.
    }
  };
  process.on("exit", killGroup);
  for (const signal of signals) process.on(signal, exit);
  let timer: NodeJS.Timeout | undefined;
  const [ok, how] = await new Promise<[boolean, string]>((resolve) => {
    const late = `missed its deadline of ${stage.deadlineMinutes} minutes`;
    timer = setTimeout(() => resolve([false, late]), stage.deadlineMinutes * 60_000);
    child.on("error", ({ message }) => resolve([false, `could not be started: ${message}`]));
    child.on("exit", (status, signal) =>
      resolve([status === 0, `ended with ${signal ?? `status ${String(status)}`}`]),
    );
  });
  clearTimeout(timer);
  killGroup();
  process.off("exit", killGroup);
  for (const signal of signals) process.off(signal, exit);
  return { ok, how, output: readFileSync(log, "utf8") };
}

function exit(): void {
  console.error("\nThe run was interrupted. To go on, add --resume.");
  // oxlint-disable-next-line unicorn/no-process-exit -- No further stage may begin.
  process.exit(130);
}
