import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

/** The command as it is installed, run from `dist`. */
export const program: string = fileURLToPath(new URL("../../../bin/quorate.js", import.meta.url));

/** How a process ended. */
export interface ProcessExit {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** What a run of the command finds around it. */
export interface CommandSetting {
  /** The command of another version. */
  readonly program?: string | undefined;
  readonly cwd?: string;
  readonly input?: Uint8Array;
  /** Beyond the environment of the tests. */
  readonly env?: Readonly<Record<string, string>>;
  /** The words of a command that runs the rest of its command line: on another file system, say. */
  readonly within?: readonly string[];
}

/** One run of the command in a process of its own, with everything that it wrote. */
export class CommandProcess {
  readonly commandLine: readonly string[];
  readonly pid: number;
  readonly exited: Promise<ProcessExit>;
  readonly #child: ChildProcess;
  readonly #stdout: Buffer[] = [];
  #stderr = "";
  #exit: ProcessExit | undefined;
  #isPaused = false;

  /** With `tied`, the process ends when this one does; it must have the option that says so. */
  constructor(
    commandLine: readonly string[],
    options: CommandSetting & { readonly tied?: boolean } = {},
  ) {
    this.commandLine = commandLine;
    const { within = [], program: path = program } = options;
    const words = [...within, process.execPath, path, ...commandLine];
    this.#child = spawn(words[0] ?? process.execPath, words.slice(1), {
      cwd: options.cwd,
      env: { ...process.env, ...options.env },
      stdio: ["pipe", "pipe", "pipe", ...(options.tied === true ? (["ipc"] as const) : [])],
    });
    this.pid = this.#child.pid ?? 0;
    this.#child.stdin?.on("error", () => {});
    this.#child.stdin?.end(options.input);
    this.#child.stdout?.on("data", (chunk: Buffer) => this.#stdout.push(chunk));
    this.#child.stderr?.on("data", (chunk: Buffer) => {
      this.#stderr += chunk.toString();
    });
    this.exited = new Promise((resolve) => {
      this.#child.once("close", (status, signal) => {
        this.#exit = { status, signal };
        resolve(this.#exit);
      });
    });
  }

  get exit(): ProcessExit | undefined {
    return this.#exit;
  }

  /** Whether it was sent SIGSTOP, and no SIGCONT since. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  get stdoutBytes(): Buffer {
    return Buffer.concat(this.#stdout);
  }

  get stdout(): string {
    return this.stdoutBytes.toString();
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Reads no more of what the process writes to standard output, whose pipe breaks. */
  stopReading(): void {
    this.#child.stdout?.destroy();
  }

  signal(name: NodeJS.Signals): void {
    if (name === "SIGSTOP" || name === "SIGCONT") this.#isPaused = name === "SIGSTOP";
    this.#child.kill(name);
  }

  /** Ends the process at once, even a stopped one. Resolves when it is gone. */
  async kill(): Promise<void> {
    if (this.#exit === undefined) this.#child.kill("SIGKILL");
    await this.exited;
  }
}

/** A run of the command that has ended. */
export interface Ended {
  readonly exit: ProcessExit;
  readonly stdout: string;
  readonly stdoutBytes: Buffer;
  readonly stderr: string;
}

/** Runs the command to its end. */
export async function run(
  commandLine: readonly string[],
  options: CommandSetting = {},
): Promise<Ended> {
  const command = new CommandProcess(commandLine, options);
  const exit = await command.exited;
  const { stdout, stdoutBytes, stderr } = command;
  return { exit, stdout, stdoutBytes, stderr };
}

/** What a command wrote to standard error, but for the line that it writes if it has to wait for a leader. */
export function withoutWait(stderr: string): string {
  return stderr.replace(/^quorate: .*; trying again for up to \d+ s\n/, "");
}
