import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { v8Flags } from "./suite/v8-flags.ts";
import { root } from "./tree.ts";

/** How a child process ended. */
export interface Ended {
  /** Whether it exited normally, with status 0. */
  readonly ok: boolean;
  /** How it ended, in readable form: `exited with status 1`, `was killed by SIGKILL`. */
  readonly how: string;
  /** Its output on both streams; empty if `show` was set. */
  readonly output: string;
}

/** How to run a child process. */
export interface RunOptions {
  /**
   * The working directory.
   *
   * @default the root of the repository
   */
  readonly folder?: string;
  /**
   * Whether its output is passed on to this process's streams immediately.
   *
   * @default false: the output is collected
   */
  readonly show?: boolean;
  /** Called with each line of the collected output as it arrives. */
  readonly onLine?: (line: string) => void;
  /** Variables besides those of this process. */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * After how many milliseconds it is killed. A check that hangs is a check that fails.
   *
   * @default 20 minutes
   */
  readonly timeoutMs?: number;
}

/**
 * Runs a command of the development dependencies, such as `tsc`, with this Node.js. Never throws or rejects.
 */
export function runTool(
  tool: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Ended> {
  // The compiler and the linter are written in Go, whose garbage collector can trade memory for time too.
  const env = { GOGC: "400", ...options.env };
  return runScript(scriptOf(tool), args, { ...options, env });
}

/** On Windows, node_modules/.bin has no links to the scripts, but programs for shells that name them. */
function scriptOf(tool: string): string {
  const path = join(root, "node_modules/.bin", tool);
  if (!existsSync(`${path}.cmd`)) return path;
  const [, script = ""] = /"%dp0%\\(\.\.[^"]+)"/.exec(readFileSync(`${path}.cmd`, "utf8")) ?? [];
  return join(path, "..", script);
}

/** Runs the JavaScript file at `path` with this Node.js, tuned as for a tool. Never throws or rejects. */
export function runScript(
  path: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Ended> {
  return run(process.execPath, [...v8Flags, path, ...args], options);
}

/** Runs the program `command`. Never throws or rejects. */
export function run(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Ended> {
  if (command === "npm" && process.platform === "win32") {
    // There, npm is a batch file, which only a shell can start.
    return runScript(join(process.execPath, "../node_modules/npm/bin/npm-cli.js"), args, options);
  }
  const { folder = root, show = false, timeoutMs = 20 * 60_000 } = options;
  return new Promise((resolve) => {
    const chunks: string[] = [];
    const child = spawn(command, args, {
      cwd: folder,
      stdio: show ? ["ignore", "inherit", "inherit"] : ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...options.env, NO_COLOR: "1", FORCE_COLOR: undefined },
    });
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      child.kill("SIGKILL");
    }, timeoutMs);
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding("utf8");
      stream?.on("data", (chunk: string) => chunks.push(chunk));
      if (stream && options.onLine) createInterface(stream).on("line", options.onLine);
    }
    const end = (ok: boolean, how: string): void => {
      clearTimeout(timer);
      resolve({ ok, how, output: chunks.join("") });
    };
    child.on("error", (error) => end(false, `could not be started: ${error.message}`));
    child.on("close", (status, signal) => {
      if (late) end(false, `was killed after ${timeoutMs} ms`);
      else if (signal !== null) end(false, `was killed by ${signal}`);
      else end(status === 0, `exited with status ${status ?? "unknown"}`);
    });
  });
}

/** Runs the program `command`, and resolves with its output. Rejects with that output unless it succeeds. */
export async function outputOf(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const { ok, how, output } = await run(command, args, options);
  if (ok) return output;
  throw new Error(`${[command, ...args].join(" ")} ${how}\n${output}`.trimEnd());
}
