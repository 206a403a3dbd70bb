import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync } from "node:fs";
import { connect } from "node:net";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { outputOf } from "../../child.ts";
import { readManifest } from "../../tidy/manifest.ts";
import { root } from "../../tree.ts";
import { offline } from "../runtimes.ts";

/** The files that are added to projects. */
export const programs: string = join(root, "scripts/platforms/tools/programs");

/** That of the examples' dashboards. */
export const password = "a password";

const timeoutMs = 600_000;

const env = {
  ...offline,
  ADMIN_PASSWORD: password,
  // Then Next.js looks for no advisories.
  CI: "1",
  NEXT_IGNORE_INCORRECT_LOCKFILE: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  NO_COLOR: "1",
  NODE_OPTIONS: `--require ${JSON.stringify(join(programs, "offline.cjs"))}`,
};

/** Copies an example into `folder`, and returns the packages that it needs, each as `name@version`. */
export function copyExample(name: string, folder: string): readonly string[] {
  const made = ["node_modules", "package-lock.json", "dist", ".next", "quorate-data"];
  const filter = (path: string): boolean => !made.includes(basename(path));
  cpSync(join(root, "examples", name), folder, { recursive: true, filter });
  const path = join(folder, "package.json");
  const { dependencies, devDependencies } = readManifest({
    path,
    text: readFileSync(path, "utf8"),
  });
  return [...dependencies, ...devDependencies]
    .filter(([each]) => each !== "quorate")
    .map((pair) => pair.join("@"));
}

/** Runs Node.js in `folder` to its end, and resolves with its output. Rejects unless it succeeds. */
export function node(folder: string, ...args: readonly string[]): Promise<string> {
  return outputOf(process.execPath, args, { folder, env, timeoutMs });
}

/** An application that runs. */
export interface App {
  /** Without a slash at its end. */
  readonly origin: string;
  /** What it has printed. */
  output(): string;
  /** Asks until the answer is not undefined. Rejects if the application ends, or it takes minutes. */
  until<T>(what: string, ask: () => Promise<T | undefined>): Promise<T>;
  /** Sends SIGTERM, and waits for the end. */
  stop(): Promise<void>;
}

/** How to start an application, which listens at `PORT`. */
export interface Start {
  readonly folder: string;
  /** The arguments of Node.js. */
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Starts an application for `use`, and kills what is left of it. An error tells what it has printed. */
export async function withApp(start: Start, use: (app: App) => Promise<void>): Promise<void> {
  const asking = 'require("quorate/testing").freePorts(1).then(([port]) => console.log(port))';
  const port = (await node(root, "--eval", asking)).trim();
  const child = spawn(process.execPath, start.args, {
    cwd: start.folder,
    env: {
      ...process.env,
      ...env,
      ...start.env,
      PORT: port,
      HOSTNAME: "127.0.0.1",
      FORCE_COLOR: undefined,
    },
    stdio: ["ignore", "pipe", "pipe"],
    // A group of its own, with the processes that it starts.
    detached: true,
  });
  let [output, hasEnded] = ["", false];
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));
  }
  const ended = once(child, "close").finally(() => (hasEnded = true));
  const kill = (): void => {
    if (!hasEnded && child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
  };
  const timer = setTimeout(kill, timeoutMs);
  const watchdog = child.pid === undefined ? undefined : startWatchdog(child.pid);
  const app: App = {
    origin: `http://127.0.0.1:${port}`,
    output: () => output,
    async until(what, ask) {
      for (const endMs = Date.now() + timeoutMs / 3; !hasEnded; await sleep(100)) {
        if (Date.now() > endMs) throw new Error(`minutes have passed before ${what}`);
        const answer = await ask();
        if (answer !== undefined) return answer;
      }
      throw new Error(`the application has ended, or was killed for its time, before ${what}`);
    },
    async stop() {
      child.kill("SIGTERM");
      await ended;
      if (child.signalCode === "SIGKILL") {
        throw new Error("the application does not end at SIGTERM");
      }
    },
  };
  try {
    await app.until("it listens", () => accepts(Number(port)));
    await use(app);
  } catch (error) {
    throw new Error(`${start.args.join(" ")} has printed:\n${output}`, {
      cause: error,
    });
  } finally {
    clearTimeout(timer);
    kill();
    watchdog?.kill();
    await ended;
  }
}

/** Starts a shell that kills the process group `id` when this process ends, even if it ends by SIGKILL. */
function startWatchdog(id: number): ChildProcess {
  // The shell's input ends together with this process.
  return spawn("sh", ["-c", `read line; kill -s KILL -- -${id}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
}

/** Only connects: for a request, `next dev` would compile a page. */
function accepts(port: number): Promise<true | undefined> {
  const socket = connect(port, "127.0.0.1");
  return once(socket, "connect")
    .then(
      () => true as const,
      () => undefined,
    )
    .finally(() => socket.destroy());
}
