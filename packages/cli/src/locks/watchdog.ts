import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { isDeno, localProcesses } from "@quorate/node";
import { CommandError } from "../shell/exit-status.ts";

/**
 * A process between this one and the command, since one that is killed or stopped can end nothing. It ends
 * the command's process group when told to, or when this process is gone or silent. It is text so that it
 * starts quickly, however this file is bundled.
 */
const watchdogSource = `
const { spawn } = require("node:child_process");
const tell = (report, then = () => {}) => process.send(report, then);
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(name, () => {});
process.once("message", ({ argv, env, graceMs, silenceMs }) => {
  let child, isLost = false;
  const kill = (name) => { try { process.kill(-child.pid, name); } catch {} };
  const finish = (report) => { kill("SIGKILL"); tell({ ...report, isLost }, () => process.exit()); };
  const end = () => {
    if (isLost) return;
    isLost = true;
    kill("SIGTERM");
    setTimeout(kill, graceMs, "SIGKILL");
  };
  let silence = setTimeout(() => process.exit(), silenceMs);
  const start = () => {
    child = spawn(argv[0], argv.slice(1), { env, stdio: "inherit", detached: true });
    child.on("error", ({ code }) => finish({ failure: code }));
    child.on("exit", (status, signal) => finish({ status, signal }));
    tell({ pid: child.pid });
    clearTimeout(silence);
    silence = setTimeout(end, silenceMs);
  };
  process.on("disconnect", end).on("message", (order) => {
    if (order === "alive") silence.refresh();
    else if (order === "end") end();
    else if (order !== "start") kill(order);
    else try { start(); } catch ({ code }) { finish({ failure: code }); }
  });
  tell({ isReady: true });
});`;

/** What the watchdog has told. */
interface Report {
  readonly isReady?: boolean;
  readonly pid?: number;
  readonly failure?: string;
  readonly status?: number | null;
  readonly signal?: NodeJS.Signals | null;
  readonly isLost?: boolean;
}

/** A command that runs only while a lock is held. */
export interface GuardedCommand {
  /**
   * Resolves with the command's exit status, as a shell reports it. Resolves with undefined if the
   * command was ended because the lock was no longer certain.
   */
  readonly ended: Promise<number | undefined>;
  pass(signal: NodeJS.Signals): void;
}

/** The exit status of a process that `signal` has ended. */
export function statusAfter(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

/**
 * Runs `argv` until `held` aborts, which is the signal of a lock with `ttlMs`. If this process is killed,
 * others take it for gone only once the process group of the command has ended too.
 */
export function runGuarded(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  held: AbortSignal,
  ttlMs: number,
): GuardedCommand {
  const processes = localProcesses();
  const watchdog = spawn(process.execPath, ["-e", watchdogSource], {
    detached: true,
    env: { ...process.env, NODE_OPTIONS: "" },
    stdio: ["inherit", "inherit", "inherit", "ipc"],
  });
  let report: Report = {};
  const early: NodeJS.Signals[] = [];
  const send = (order: string | object): void => void watchdog.send(order, () => {});
  const beat = (): void => send(held.aborted ? "end" : "alive");
  const timer = setInterval(beat, ttlMs / 20);
  held.addEventListener("abort", beat);
  // A lease is renewed by 0.35 of its time, and its signal aborts at 0.82.
  send({ argv, env, graceMs: 0.1 * ttlMs, silenceMs: 0.5 * ttlMs });
  watchdog.on("message", (told: Report) => {
    report = { ...report, ...told };
    if (told.pid !== undefined) processes.outlivedBy(told.pid);
    if (told.isReady !== true) return;
    // The watchdog may have taken long to start.
    if (held.aborted) return void watchdog.kill("SIGKILL");
    processes.outlivedBy("unknown");
    for (const order of ["start", ...early]) send(order);
  });
  const ended = endOf(watchdog)
    .then(() => statusOf(report, argv))
    .finally(() => {
      clearInterval(timer);
      processes.outlivedBy("nothing");
    });
  return {
    ended,
    pass: (signal) => (report.isReady === true ? send(signal) : void early.push(signal)),
  };
}

/**
 * Resolves once `watchdog` has ended and its reports are read. Deno never notices the end of the channel if
 * the watchdog has left an order unread, so there it is closed a second later.
 */
function endOf(watchdog: ChildProcess): Promise<void> {
  return new Promise((resolve, reject) => {
    let timer: NodeJS.Timeout | undefined;
    const end = (): void => {
      clearTimeout(timer);
      if (watchdog.connected) watchdog.disconnect();
      resolve();
    };
    watchdog.on("close", end).on("error", reject);
    if (isDeno()) watchdog.prependListener("exit", () => (timer = setTimeout(end, 1000)));
  });
}

function statusOf(report: Report, [name = ""]: readonly string[]): number | undefined {
  const { pid, failure, status, signal, isLost } = report;
  if (failure === "ENOENT") throw new CommandError(`${name}: command not found`, 127);
  if (failure !== undefined) throw new CommandError(`${name}: cannot be run (${failure})`, 126);
  if (isLost === false) return status ?? statusAfter(signal ?? "SIGKILL");
  try {
    // The watchdog itself was killed.
    if (isLost === undefined && pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch {
    // So was the command.
  }
  return undefined;
}
