import { type ChildProcess, type Serializable, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { needs } from "../suite/needs.ts";

/** How a process ended. */
export interface ProcessExit {
  readonly status: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** What a process finds around it. */
export interface ProcessOptions {
  readonly cwd?: string | undefined;
  /** Variables besides the inherited ones. `undefined` removes a variable. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** Chooses the variables that are inherited from this process. By default all are. */
  readonly inherits?: (name: string) => boolean;
  /**
   * Standard input: a pipe that ends after these bytes, or one that stays `"open"` for `write`, and keeps a
   * process alive that reads it. The default is the null device.
   */
  readonly input?: Uint8Array | "open" | undefined;
  /** Whether there is a channel for messages. The channel keeps a process alive that listens to it. */
  readonly ipc?: boolean | undefined;
  /** Whether output goes to the streams of this process, instead of being collected. */
  readonly showsOutput?: boolean;
  /** Older output is dropped once this many newer bytes have been collected. By default all is kept. */
  readonly keptBytes?: number;
}

type Stream = "stdout" | "stderr";

/**
 * One process of a `ProcessGroup`. It ends in two steps. First the process is gone, and `isRunning` is false.
 * Then its pipes close, which its own children can delay: `exited` resolves, and the output is complete.
 */
export class Subprocess {
  /** The program and its arguments. */
  readonly commandLine: readonly string[];
  /** Never rejects. A program that cannot be started has a negative status. */
  readonly exited: Promise<ProcessExit>;
  readonly #child: ChildProcess;
  readonly #chunks: { readonly stream: Stream; readonly bytes: Buffer }[] = [];
  readonly #keptBytes: number;
  /** Pending waits, which are called after new output and at the end. */
  readonly #waits = new Set<() => void>();
  #byteCount = 0;
  #exit: ProcessExit | undefined;
  /** Why the process could not be started, or a message could not be sent. */
  #error: Error | undefined;
  #isPaused = false;

  constructor(command: string, args: readonly string[], options: ProcessOptions) {
    const { cwd, input, inherits = () => true } = options;
    const inherited = Object.entries(process.env).filter(([name]) => inherits(name));
    const output = options.showsOutput === true ? "inherit" : "pipe";
    const channel = options.ipc === true ? (["ipc"] as const) : [];
    const child = spawn(command, args, {
      cwd,
      env: { ...Object.fromEntries(inherited), ...options.env },
      stdio: [input === undefined ? "ignore" : "pipe", output, output, ...channel],
    });
    this.commandLine = [command, ...args];
    this.#child = child;
    this.#keptBytes = options.keptBytes ?? Infinity;
    // Each pending `nextMessage` is a listener.
    child.setMaxListeners(0);
    // A process may end without reading its input.
    child.stdin?.on("error", () => {});
    if (input !== "open") child.stdin?.end(input);
    child.stdout?.on("data", (bytes: Buffer) => this.#collect("stdout", bytes));
    child.stderr?.on("data", (bytes: Buffer) => this.#collect("stderr", bytes));
    child.on("error", (error) => (this.#error ??= error));
    this.exited = new Promise((resolve) => {
      child.once("close", (status, signal) => {
        this.#exit = { status, signal };
        resolve(this.#exit);
        for (const check of this.#waits) check();
      });
    });
  }

  /** Throws if the program could not be started. */
  get pid(): number {
    if (this.#child.pid === undefined) throw this.#failure("could not be started");
    return this.#child.pid;
  }

  get isRunning(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid !== undefined && exitCode === null && signalCode === null;
  }

  /** Whether the process was sent SIGSTOP, and no SIGCONT since. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The value of `exited`, once there is one. */
  get exit(): ProcessExit | undefined {
    return this.#exit;
  }

  get stdoutBytes(): Buffer {
    return this.#bytesOf("stdout");
  }

  get stdout(): string {
    return this.#bytesOf("stdout").toString();
  }

  get stderr(): string {
    return this.#bytesOf("stderr").toString();
  }

  /** Both streams, in the order in which they were read. */
  get output(): string {
    return this.#bytesOf("stdout", "stderr").toString();
  }

  /** Waits until `output` matches, and returns the match or its first group. Rejects if the process ends. */
  printed(pattern: RegExp, timeoutMs?: number): Promise<string> {
    const found = new Promise<string>((resolve) => {
      const check = (): void => {
        const match = pattern.exec(this.output);
        if (match === null) return;
        this.#waits.delete(check);
        resolve(match[1] ?? match[0]);
      };
      this.#waits.add(check);
      check();
    });
    return this.awaiting(`printing ${String(pattern)}`, found, timeoutMs);
  }

  /** Waits for the first whole line of `output`. */
  firstLine(): Promise<string> {
    return this.printed(/^([^\n]*)\n/);
  }

  /** Passes each further line of `stream` to `listener`. */
  onLine(stream: Stream, listener: (line: string) => void): void {
    const input = this.#child[stream];
    if (input === null) throw this.#failure("shows its output");
    createInterface(input).on("line", listener);
  }

  /** Breaks the pipe of standard output, as `head` does. */
  stopReading(): void {
    this.#child.stdout?.destroy();
  }

  write(text: string): void {
    this.#child.stdin?.write(text);
  }

  endInput(): void {
    this.#child.stdin?.end();
  }

  send(message: Serializable): void {
    this.#child.send(message);
  }

  /** Passes each further message to `listener`. Nothing checks its type. */
  onMessage<Message>(listener: (message: Message) => void): void {
    this.#child.on("message", listener);
  }

  /** Waits for the next message that `accepts` takes. Rejects if the process ends. */
  nextMessage<Message>(
    accepts: (message: Message) => boolean = () => true,
    timeoutMs?: number,
  ): Promise<Message> {
    const next = new Promise<Message>((resolve) => {
      const listener = (message: Message): void => {
        if (!accepts(message)) return;
        this.#child.off("message", listener);
        resolve(message);
      };
      this.#child.on("message", listener);
    });
    return this.awaiting("a message", next, timeoutMs);
  }

  /** Waits for `result`. Rejects, with `what` and the output, if the process ends or the time is up first. */
  awaiting<T>(what: string, result: Promise<T>, timeoutMs?: number): Promise<T> {
    let check: () => void;
    let timer: NodeJS.Timeout | undefined;
    const failure = new Promise<never>((_, reject) => {
      const fail = (how: string): void => reject(this.#failure(`${how} without ${what}`));
      check = () => {
        if (this.#exit !== undefined) {
          fail(`ended with ${String(this.#exit.signal ?? this.#exit.status)}`);
        }
      };
      this.#waits.add(check);
      check();
      if (timeoutMs !== undefined) timer = setTimeout(fail, timeoutMs, `ran for ${timeoutMs} ms`);
    });
    return Promise.race([result, failure]).finally(() => {
      this.#waits.delete(check);
      clearTimeout(timer);
    });
  }

  /** Sends a signal, unless the process is gone. */
  signal(name: NodeJS.Signals): void {
    if (name !== "SIGKILL") needs("signals");
    if (name === "SIGSTOP" || name === "SIGCONT") this.#isPaused = name === "SIGSTOP";
    if (this.isRunning) this.#child.kill(name);
  }

  /** Sends a signal, and waits for the end. */
  stop(signal: NodeJS.Signals = "SIGTERM"): Promise<ProcessExit> {
    this.signal(signal);
    return this.exited;
  }

  /** Ends the process at once, even a paused one, and waits for the end. */
  async kill(): Promise<void> {
    await this.stop("SIGKILL");
  }

  #collect(stream: Stream, bytes: Buffer): void {
    this.#chunks.push({ stream, bytes });
    this.#byteCount += bytes.length;
    for (const check of this.#waits) check();
    for (let [oldest] = this.#chunks; oldest !== undefined; [oldest] = this.#chunks) {
      if (this.#byteCount - oldest.bytes.length < this.#keptBytes) break;
      this.#byteCount -= oldest.bytes.length;
      this.#chunks.shift();
    }
  }

  #bytesOf(...streams: readonly Stream[]): Buffer {
    const chunks = this.#chunks.filter(({ stream }) => streams.includes(stream));
    return Buffer.concat(chunks.map(({ bytes }) => bytes));
  }

  #failure(how: string): Error {
    const details =
      this.#error === undefined ? this.output : `${this.#error.message}\n${this.output}`;
    return new Error(`a process ${how}: ${this.commandLine.join(" ")}\n${details}`.trimEnd());
  }
}
