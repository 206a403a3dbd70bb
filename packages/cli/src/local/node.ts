import { type ChildProcess, spawn } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { NodeId } from "@quorate/core";
import { type Address, formatAddress, shellWord } from "@quorate/node";
import type { LogFormat, LogLevel } from "../logging/log.ts";
import { formatCluster } from "../shell/addresses.ts";

/** How to start one node of a local cluster. */
export interface LocalNodeOptions {
  readonly id: NodeId;
  readonly cluster: ReadonlyMap<NodeId, Address>;
  readonly http: Address;
  readonly etcd: Address | undefined;
  readonly dataDir: string;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
}

/** How a node's process ended. */
export interface NodeExit {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** One node of a local cluster: a child process, which ends with this one, however this one ends. */
export class LocalNode {
  readonly options: LocalNodeOptions;
  /** Resolves when the process has ended and all of its output was passed on. */
  readonly exited: Promise<NodeExit>;
  readonly #child: ChildProcess;
  #exit: NodeExit | undefined;

  /** Starts the process. Every line of its output goes to `onLine`. */
  constructor(options: LocalNodeOptions, onLine: (line: string) => void) {
    this.options = options;
    const log = ["--log-level", options.logLevel, "--log-format", options.logFormat];
    // Another group that starts at the same moment may take the port for etcd first.
    const hidden = ["--exit-with-parent", "--etcd-optional"];
    this.#child = spawn(
      process.execPath,
      [programPath(), ...serveArguments(options), ...log, ...hidden],
      {
        // The channel breaks when this process ends, even by SIGKILL; the child then stops by itself.
        stdio: ["ignore", "pipe", "pipe", "ipc"],
      },
    );
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on("line", onLine);
    }
    this.exited = new Promise((resolve) => {
      this.#child.once("error", (error) => onLine(error.message));
      this.#child.once("close", (status, signal) => {
        this.#exit = { status, signal };
        resolve(this.#exit);
      });
    });
  }

  /** The process id; 0 if the process could not be started. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** How the process ended; undefined while it is running. */
  get exit(): NodeExit | undefined {
    return this.#exit;
  }

  /** Asks the process to stop, and kills it after `graceMs`. Resolves when it has ended. */
  async stop(graceMs: number): Promise<void> {
    if (this.#exit !== undefined) return;
    this.#child.kill("SIGTERM");
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), graceMs);
    await this.exited;
    clearTimeout(timer);
  }
}

/** The command line that restarts this node. */
export function restartCommand(options: LocalNodeOptions): string {
  return ["npx --no-install quorate", ...serveArguments(options).map(shellWord)].join(" ");
}

/** The file of the command. The package finds itself by its name, wherever this module is in it. */
function programPath(): string {
  return join(createRequire(import.meta.url).resolve("quorate/package.json"), "../bin/quorate.js");
}

function serveArguments(options: LocalNodeOptions): string[] {
  return [
    "serve",
    ...["--id", String(options.id)],
    ...["--cluster", formatCluster(options.cluster)],
    ...["--http", formatAddress(options.http)],
    ...(options.etcd === undefined ? [] : ["--etcd", formatAddress(options.etcd)]),
    ...["--data-dir", options.dataDir],
    ...["--cluster-id", "local"],
  ];
}
