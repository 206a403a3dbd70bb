import { readFileSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { messageOf, processWide, RaftError, shownForNumber } from "@quorate/core";
import { Alerts, whenChanged } from "@quorate/runtime";

/** A value that is read from files which may change while the process runs. */
export interface WatchedFilesOptions<Value> {
  readonly paths: readonly string[];

  /**
   * Creates the value from the contents of the files, in the order of `paths`. Throws if they are invalid.
   */
  readonly parse: (contents: readonly Buffer[]) => Value;

  /** Called with every new value, once it is in effect. Must not throw. */
  readonly onChange?: ((value: Value) => void) | undefined;

  /** Called once for new contents that are invalid or unreadable. The old value stays. Must not throw. */
  readonly onFlaw?: ((error: RaftError) => void) | undefined;

  /**
   * How often to check the files for changes, in milliseconds, 10 to 3,600,000.
   *
   * @default 1000
   */
  readonly checkMs?: number | undefined;
}

/** The maximum size of a watched file, in bytes. */
const fileBytesMax = 1024 * 1024;

/** All values that are being watched. */
const watched = processWide("watchedFiles", () => new Set<{ reload(): Promise<void> }>());

/**
 * Reads all certificate and token files of this process at once, instead of at their next check: this is what
 * a program should do at SIGHUP. The outcome is reported as for any other change. Never rejects.
 */
export async function reloadFiles(): Promise<void> {
  await Promise.all([...watched].map((files) => files.reload()));
}

/**
 * A value that is read from files, and read again when they change. It compares their contents, not their
 * times, so that a changed symbolic link is noticed, too. Notifications of the system do not work on every
 * file system, so the files are checked periodically. A change counts once two checks in a row have found it.
 */
export class WatchedFiles<Value> {
  readonly #options: WatchedFilesOptions<Value>;
  readonly #checkMs: number;
  #contents: readonly Buffer[];
  /** What the last check found. */
  #found: readonly Buffer[] | RaftError;
  #value: Value;
  readonly #problems = new Alerts(whenChanged);
  #timer: NodeJS.Timeout | undefined;
  /** The checks so far: each waits for the previous one, whose contents may be older. */
  #checks = Promise.resolve();
  #isClosed = false;

  /** Reads the files. Throws `invalid_options` if one cannot be read, or the error of `parse`. */
  constructor(options: WatchedFilesOptions<Value>) {
    this.#options = options;
    this.#checkMs = options.checkMs ?? 1000;
    if (!(Number.isInteger(this.#checkMs) && this.#checkMs >= 10 && this.#checkMs <= 3_600_000)) {
      throw new RaftError(
        "invalid_options",
        `checkMs must be an integer from 10 to 3600000: got ${shownForNumber(this.#checkMs)}`,
      );
    }
    this.#contents = options.paths.map((path) => {
      try {
        return readFileSync(path);
      } catch (error) {
        throw unreadable(path, error);
      }
    });
    this.#found = this.#contents;
    this.#value = options.parse(this.#contents);
  }

  /** The value that was parsed from the last valid contents of the files. */
  get value(): Value {
    return this.#value;
  }

  /** Watches the files from now on, until `close`. Does not keep the process alive. */
  start(): void {
    if (this.#isClosed || this.#options.paths.length === 0 || this.#timer !== undefined) return;
    watched.add(this);
    this.#later();
  }

  /** Stops watching. Safe to call again. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    watched.delete(this);
  }

  /**
   * Checks the files at once, and accepts a change without waiting for a second check. Reports a
   * problem even if it was reported before.
   */
  reload(): Promise<void> {
    return this.#check(true);
  }

  #later(): void {
    this.#timer = setTimeout(() => {
      void this.#check(false).then(() => {
        if (!this.#isClosed) this.#later();
      });
    }, this.#checkMs).unref();
  }

  #check(isFinal: boolean): Promise<void> {
    this.#checks = this.#checks
      .then(() => this.#look(isFinal))
      .catch((error: unknown) => this.#report(asProblem(error)));
    return this.#checks;
  }

  async #look(isFinal: boolean): Promise<void> {
    if (isFinal) this.#problems.clearAll();
    const before = this.#found;
    const found = await Promise.all(this.#options.paths.map(readBounded)).catch(asProblem);
    this.#found = found;
    // A file may be half written, and files that belong together are seldom replaced at the same moment.
    if (this.#isClosed || !(isFinal || isSame(found, before))) return;
    if (found instanceof RaftError) throw found;
    if (isSame(found, this.#contents)) {
      this.#problems.clearAll();
      return;
    }
    this.#value = this.#options.parse(found);
    this.#contents = found;
    this.#problems.clearAll();
    this.#options.onChange?.(this.#value);
  }

  /** Reports an error unless it was already reported. */
  #report(error: RaftError): void {
    if (!this.#isClosed && this.#problems.note(error.message)) this.#options.onFlaw?.(error);
  }
}

/** Whether two checks found the same. */
function isSame(a: readonly Buffer[] | RaftError, b: readonly Buffer[] | RaftError): boolean {
  if (a instanceof RaftError || b instanceof RaftError) return String(a) === String(b);
  return a.every((bytes, position) => b[position]?.equals(bytes) === true);
}

async function readBounded(path: string): Promise<Buffer> {
  try {
    const { size } = await stat(path);
    if (size > fileBytesMax) throw new Error(`it has more than ${fileBytesMax} bytes`);
    return await readFile(path);
  } catch (error) {
    throw unreadable(path, error);
  }
}

function unreadable(path: string, cause: unknown): RaftError {
  return new RaftError("invalid_options", `cannot read ${path}: ${messageOf(cause)}`, { cause });
}

function asProblem(error: unknown): RaftError {
  if (error instanceof RaftError) return error;
  const reason = messageOf(error);
  return new RaftError("invalid_options", reason, { cause: error });
}
