import { asError } from "@quorate/core";
import type { MissingFileFinder, MissingFiles } from "@quorate/wal";
import { fileCheckMs, type FileTrouble, type FileWatch } from "../api/file-watch.ts";
import type { Timer } from "../api/ports.ts";
import { Scope } from "../time/scope.ts";
import { Rescue, type RescueRooms } from "./rescue.ts";

/** How long a caller waits for a check, in milliseconds. */
const patienceMs = 30_000;
/** How many errors that wrap one another are searched for that of the system. */
const causeCountMax = 4;

/**
 * Notices that somebody has deleted files of the log, and then begins the `Rescue`.
 *
 * The files are checked a second after a write, so an idle replica checks nothing, and no write waits. A
 * routine check counts only if the one before it has missed files too. So a network file system may be wrong
 * for a moment, and a program may delete its directory just before it closes the replica, as tests do.
 *
 * Only a replica that is about to lose its state anyway acts on a single check: one that a missing file is
 * about to stop, one that its instance is about to replace, and those of a host on which another log was
 * deleted. Such a host checks all its logs once a second, until a round finds no further deleted log. Only
 * then do its copies make sure that their saved files exist. So a deletion that pauses for more than a
 * second can still take a saved file, or the log of an idle copy.
 */
export class LogFileWatch implements FileWatch {
  onDeleted: (() => Promise<unknown>) | undefined;
  readonly #rooms: RescueRooms;
  readonly #finder: MissingFileFinder;
  readonly #scope: Scope;
  #timer: Timer | undefined;
  #isChecking = false;
  /** Whether the latest routine check has missed files. */
  #hasMissed = false;
  /** What two routine checks in a row have missed, without proof. */
  #missing: FileTrouble | undefined;
  #rescue: Rescue | undefined;
  /** Whether an error of the disk is about to stop the replica. */
  #isFailing = false;

  constructor(rooms: RescueRooms, finder: MissingFileFinder) {
    this.#rooms = rooms;
    this.#finder = finder;
    this.#scope = new Scope(rooms.clock);
  }

  get trouble(): FileTrouble | undefined {
    return this.#rescue?.trouble ?? this.#missing;
  }

  /** Whether the latest check has missed files. The replica must then not vouch for the data of its group. */
  get isInDoubt(): boolean {
    return this.#hasMissed;
  }

  /** Makes sure that a check follows. Does not keep the process alive. */
  schedule(): void {
    if (this.#timer !== undefined || !this.#isWatching) return;
    this.#timer = this.#rooms.loop.after(fileCheckMs, () => {
      this.#timer = undefined;
      if (this.#isChecking) this.schedule();
      else void this.#checkRoutinely();
    });
    this.#timer.keepAlive?.(false);
  }

  async check(): Promise<void> {
    const missing = this.#isWatching
      ? await this.#scope.within(patienceMs, this.#finder.find())
      : undefined;
    if (missing?.isProven === true) this.#beginRescue(missing);
    await this.#rescue?.ended;
  }

  /**
   * Takes over an error of the disk that is to stop the replica, if deleted files may be its cause: a busy log
   * needs a new file before the routine check is due. Calls `fail` if nothing was deleted. Until then, the
   * replica may go on, since a file that was not found leaves nothing in doubt that it has acknowledged.
   */
  takes(error: unknown, fail: () => void): boolean {
    if (this.#rescue !== undefined) return true;
    if (!this.#isWatching || !isAboutMissingFile(error)) return false;
    if (this.#isFailing) return true;
    this.#isFailing = true;
    void this.#failUnlessDeleted(fail);
    return true;
  }

  finish(): Promise<void> | undefined {
    this.#stopChecks();
    return this.#rescue?.finish();
  }

  stop(): void {
    this.#stopChecks();
    this.#rescue?.stop();
  }

  get #isWatching(): boolean {
    return this.#scope.isRunning;
  }

  #stopChecks(): void {
    this.#scope.stop();
    this.#timer?.cancel();
  }

  async #failUnlessDeleted(fail: () => void): Promise<void> {
    await this.check();
    if (this.#isWatching) this.#rooms.loop.resume(fail);
  }

  async #checkRoutinely(): Promise<void> {
    this.#isChecking = true;
    const found = await this.#finder.find();
    const missing = this.#hasMissed ? found : undefined;
    this.#isChecking = false;
    this.#hasMissed = found !== undefined;
    if (!this.#isWatching) return;
    if (missing?.isProven === true) return this.#beginRescue(missing);
    this.#missing = missing && troubleOf(missing);
    if (this.#hasMissed) this.schedule();
  }

  #beginRescue(missing: MissingFiles): void {
    if (!this.#isWatching) return;
    this.#stopChecks();
    const rescue = new Rescue(this.#rooms, troubleOf(missing));
    this.#rescue = rescue;
    rescue
      .run(async () => this.onDeleted?.())
      .catch((error: unknown) => this.#rooms.loop.fail(asError(error)));
  }
}

function troubleOf({ names, isProven }: MissingFiles): FileTrouble {
  return { name: names[0] ?? "", count: names.length, isDeleted: isProven };
}

/** Whether `error` goes back to a file or a directory that the system has not found. */
function isAboutMissingFile(error: unknown): boolean {
  let cause = error;
  for (let count = 0; count <= causeCountMax; count++) {
    if (typeof cause !== "object" || cause === null) return false;
    if (Reflect.get(cause, "code") === "ENOENT") return true;
    cause = Reflect.get(cause, "cause");
  }
  return false;
}
