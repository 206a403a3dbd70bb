import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type ProcessOptions, Subprocess } from "./subprocess.ts";

// A test gets its group from `testProcesses`, which closes it afterwards, and prints all output if the test
// has failed. Benchmarks and tools use `ProcessGroup.with`. Each process is a `Subprocess`.
//
// - Start a process with `start` or `node`, or with `fork` for a channel of messages.
// - `env` adds to the variables of this process, and `inherits` filters those.
// - Wait with `printed(pattern)`, `firstLine()` or `nextMessage()`, which fail with the output of the
//   process if it ends first.
// - End a process with `stop(signal)` or `kill()`. Its output is complete once `exited` has resolved.
//
// Open input and a channel can keep a process alive, so it has them only with `input: "open"`, and with
// `ipc` or `fork`.

export type { ProcessExit, ProcessOptions, Subprocess } from "./subprocess.ts";

/** The processes and temporary directories of a test, a benchmark or a tool, which all end together. */
export class ProcessGroup {
  readonly #processes: Subprocess[] = [];
  readonly #directories: string[] = [];

  /** Calls `work` with a new group, and closes the group however `work` ends. */
  static async with<T>(work: (processes: ProcessGroup) => Promise<T>): Promise<T> {
    const processes = new ProcessGroup();
    try {
      return await work(processes);
    } finally {
      await processes.close();
    }
  }

  /** Every process that was started, running or not, oldest first. */
  get all(): readonly Subprocess[] {
    return this.#processes;
  }

  /** The command line and the output of every process. */
  get log(): string {
    return this.all
      .map(({ commandLine, output }) => `${commandLine.join(" ")}\n${output}\n`)
      .join("");
  }

  /** Starts any program. */
  start(command: string, args: readonly string[], options: ProcessOptions = {}): Subprocess {
    const started = new Subprocess(command, args, options);
    this.#processes.push(started);
    return started;
  }

  /** Starts this Node.js, with no other flags than those in `args`. A URL stands for the path of its file. */
  node(args: readonly (string | URL)[], options?: ProcessOptions): Subprocess {
    const words = args.map((arg) => (typeof arg === "string" ? arg : fileURLToPath(arg)));
    return this.start(process.execPath, words, options);
  }

  /** Starts this Node.js with a channel for messages, and shows its output. */
  fork(args: readonly (string | URL)[], options?: ProcessOptions): Subprocess {
    return this.node(args, { ipc: true, showsOutput: true, ...options });
  }

  /** Creates an empty directory below `parent`, which `close` removes. */
  directory(parent: string = tmpdir()): string {
    const path = mkdtempSync(join(parent, "quorate-"));
    this.#directories.push(path);
    return path;
  }

  /** Kills all processes, and then removes the directories. The group can be used again afterwards. */
  async close(): Promise<void> {
    await Promise.all(this.all.map((each) => each.kill()));
    for (const path of this.#directories.splice(0)) {
      await rm(path, { recursive: true, force: true, maxRetries: 5 });
    }
  }
}
