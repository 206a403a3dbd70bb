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

/** The shell writes the processor time of the command to the descriptor 3, which the command does not get. */
const timed = ["sh", "-c", '"$@" 3>&-; status=$?; times >&3; exit $status', "sh"];

/** How the command of a stage ended. */
export interface TimedEnd extends Ended {
  /** This includes every process whose parent has waited for its end. Undefined after a deadline. */
  readonly processorSeconds: number | undefined;
}

/**
 * Runs the command of a stage, with its output in the file `log`. The command has a process group of its own,
 * so that a deadline or an interruption also ends the processes that the command has started.
 */
export async function runCommand(stage: TierStage, log: string): Promise<TimedEnd> {
  const [program = "", ...args] = [
    ...timed,
    ...(stage.lane === "computes" ? atLowPriority : []),
    ...stage.command,
  ];
  const file = openSync(log, "w");
  const child = spawn(program, args, {
    cwd: root,
    detached: true,
    stdio: ["ignore", file, file, "pipe"],
    env: { ...process.env, ...stage.env, NO_COLOR: "1", FORCE_COLOR: undefined },
  });
  closeSync(file);
  let times = "";
  child.stdio[3]?.on("data", (chunk: Buffer) => (times += chunk.toString()));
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
    child.on("close", (status, signal) =>
      resolve([status === 0, `ended with ${signal ?? `status ${String(status)}`}`]),
    );
  });
  clearTimeout(timer);
  killGroup();
  process.off("exit", killGroup);
  for (const signal of signals) process.off(signal, exit);
  return { ok, how, output: readFileSync(log, "utf8"), processorSeconds: secondsIn(times) };
}

/** The sum of the user and system times that `times` has printed, such as `1m2.500s`. */
function secondsIn(times: string): number | undefined {
  const parts = [...times.matchAll(/(\d+)m([\d.]+)/g)];
  const seconds = parts.map(([, minutes, rest]) => 60 * Number(minutes) + Number(rest));
  return parts.length === 0 ? undefined : Math.round(seconds.reduce((sum, each) => sum + each));
}

function exit(): void {
  console.error("\nThe run was interrupted. To run the remaining stages, name them after --only.");
  // oxlint-disable-next-line unicorn/no-process-exit -- No further stage may begin.
  process.exit(130);
}
