import { asError, none, orElse } from "@quorate/core";
import type { MissingFileFinder, MissingFiles } from "@quorate/wal";
import {
  fileCheckMs,
  type FileTrouble,
  type FileWatch,
  machineFolderName,
  machineFolders,
} from "../api/file-watch.ts";
import type { Timer } from "../api/ports.ts";
import type { ComponentsWith } from "../base/components.ts";
import { Scope } from "../time/scope.ts";
import { Rescue, type RescueComponents } from "./rescue.ts";

type UsedComponents = RescueComponents & ComponentsWith<"members">;

/** How long a check may take, and a snapshot that mends the log may make no progress, in milliseconds. */
const patienceMs = 30_000;
/** For how long the status tells of a log that was mended, in milliseconds. */
const mendedMs = 60_000;

/**
 * Notices that somebody has deleted files of the log. It then mends the log, or else begins the `Rescue`.
 *
 * The files are checked a second after a write, so an idle replica checks nothing, and no write waits for a
 * check. A routine check counts only if the one before it has missed files too, and acts only on a proof. So
 * a network file system may be wrong for a moment, and a directory may be moved.
 *
 * A replica that is about to lose its state anyway checks at once, and needs no proof: one that is being
 * closed, one that an error of the disk is about to stop, one that its instance is about to replace, and those
 * of a host on which another log was deleted. Such a host checks all its logs once a second, until a round
 * finds no further deleted log. Only then do its replicas make sure that their saved files exist. So a deletion
 * that pauses for more than a second can still take a saved file.
 *
 * A log is mended if its open segment still exists. A new snapshot takes the place of the lost files, and a
 * compaction removes the segments before it. If that compaction does not end, the next start does without
 * them. No segment that has had a batch is ever created again: a start would take it for the original.
 */
export class LogFileWatch implements FileWatch {
  onDeleted: (() => Promise<unknown>) | undefined;
  /** Present while the log is being mended. No write counts as durable until it resolves. */
  mending: Promise<void> | undefined;
  readonly #components: UsedComponents;
  readonly #finder: MissingFileFinder;
  readonly #scope: Scope;
  #timer: Timer | undefined;
  #isChecking = false;
  /** Whether the latest check has missed files. */
  #hasMissed = false;
  /** What two routine checks in a row have missed. */
  #missing: FileTrouble | undefined;
  #mended: { readonly trouble: FileTrouble; readonly until: number } | undefined;
  #rescue: Rescue | undefined;
  /** The check that follows an error of the disk. */
  #failing: Promise<void> | undefined;

  constructor(components: UsedComponents, finder: MissingFileFinder) {
    this.#components = components;
    this.#finder = finder;
    this.#scope = new Scope(components.clock);
  }

  get trouble(): FileTrouble | undefined {
    const mended = this.#mended;
    const isRecent = mended !== undefined && this.#components.clock.now() < mended.until;
    return this.#rescue?.trouble ?? this.#missing ?? (isRecent ? mended.trouble : undefined);
  }

  /** Whether the latest check has missed files. The replica must then not vouch for the data of its group. */
  get isInDoubt(): boolean {
    return this.#hasMissed;
  }

  /** Makes sure that a check follows. Does not keep the process alive. */
  schedule(): void {
    if (this.#timer !== undefined || !this.#isWatching) return;
    this.#timer = this.#components.loop.after(fileCheckMs, () => {
      this.#timer = undefined;
      if (this.#isChecking) this.schedule();
      else void this.#checkRoutinely();
    });
    this.#timer.keepAlive?.(false);
  }

  async check(): Promise<void> {
    await this.checkAtOnce();
    await this.#rescue?.ended;
  }

  /** Resolves once the files are found, the log is mended, or the rescue has begun. Never rejects. */
  async checkAtOnce(): Promise<void> {
    await (this.#failing ?? this.mending);
    const missing = await this.#findTwice();
    if (missing?.isProven === true) await this.#onProof(missing);
    else if (missing !== undefined && missing.role !== "covered") this.#beginRescue(missing);
  }

  /** The disk has failed. Withdraws the replica at once, and calls `fail` unless files are missing. */
  onStorageFailed(fail: () => void): void {
    if (this.#rescue !== undefined) return;
    if (this.#hasNothingToLose) return fail();
    this.#components.loop.withdraw();
    this.#failing ??= this.#findTwice().then((missing) => {
      if (missing !== undefined) this.#beginRescue(missing);
      else if (this.#isWatching) this.#components.loop.resume(fail);
    });
  }

  finish(): Promise<void> | undefined {
    if (this.#rescue !== undefined) return this.#rescue.finish();
    if (this.#hasNothingToLose) return undefined;
    return this.checkAtOnce().then(() => this.#rescue?.finish());
  }

  stop(): void {
    this.#stopChecks();
    this.#rescue?.stop();
  }

  get #isWatching(): boolean {
    return this.#scope.isRunning;
  }

  get #hasNothingToLose(): boolean {
    return !this.#isWatching || this.#components.node.commitIndex === none;
  }

  #stopChecks(): void {
    this.#scope.stop();
    this.#timer?.cancel();
  }

  /** The folder of a durable state machine counts like the open segment, since no snapshot can replace it. */
  async #find(): Promise<MissingFiles | undefined> {
    const missing = await this.#finder.find();
    if (missing !== undefined) return missing;
    const isDeleted = await machineFolders.get(this.#components.options.stateMachine)?.();
    return isDeleted ? { names: [machineFolderName], role: "open", isProven: true } : undefined;
  }

  /** What is still missing at a second look. A look that takes too long leaves things as they were known. */
  async #findTwice(): Promise<MissingFiles | undefined> {
    const find = async (): Promise<MissingFiles | undefined> => {
      if (!this.#isWatching) return undefined;
      return (await this.#scope.within(patienceMs, this.#find())) ?? this.#finder.known();
    };
    return (await find()) && find();
  }

  async #checkRoutinely(): Promise<void> {
    this.#isChecking = true;
    const found = await this.#find();
    const missing = this.#hasMissed ? found : undefined;
    this.#isChecking = false;
    this.#hasMissed = found !== undefined;
    if (!this.#isWatching) return;
    if (this.#hasMissed) this.schedule();
    if (missing?.isProven === true) await this.#onProof(missing);
    else this.#missing = missing && this.#troubleOf(missing);
  }

  async #onProof(missing: MissingFiles): Promise<void> {
    if (missing.role === "open") return this.#beginRescue(missing);
    await (this.mending ??= this.#mend(missing).finally(() => (this.mending = undefined)));
  }

  /** Begins the rescue unless a start can open the log afterwards. Never rejects. */
  async #mend(missing: MissingFiles): Promise<void> {
    const { clock, snapshots } = this.#components;
    const trouble = { isMended: true, ...this.#troubleOf(missing) };
    this.#hasMissed = true;
    this.#missing ??= trouble;
    if (missing.role === "needed" && !(await this.#takeSnapshot())) {
      return this.#beginRescue(missing);
    }
    await this.#scope.within(patienceMs, snapshots.compactor.compactAll());
    // No snapshot covers entries that are not applied.
    const left = await this.#findTwice();
    if (left !== undefined && left.role !== "covered") return this.#beginRescue(left);
    this.#hasMissed = left !== undefined;
    this.#missing = left && this.#troubleOf(left);
    if (left === undefined) this.#mended = { trouble, until: clock.now() + mendedMs };
    this.schedule();
  }

  /** Resolves with whether a new snapshot of the whole state is durable. */
  async #takeSnapshot(): Promise<boolean> {
    const { members, snapshots } = this.#components;
    // Until the logs of the founders are known, only `Bootstrap` may rewrite the first snapshot.
    if (this.#savesNothing || members.isFirst) return false;
    const { snapshotter } = snapshots;
    const taking = snapshotter.takeAnew().then(() => true, orElse(false));
    for (;;) {
      const before = snapshotter.progress?.writtenBytes;
      const isTaken = await this.#scope.within(patienceMs, taking);
      if (isTaken !== undefined) return isTaken;
      if (snapshotter.progress?.writtenBytes === before) return false;
    }
  }

  /** A state machine with files of its own may have lost them too, and then gives an empty state. */
  get #savesNothing(): boolean {
    const { isWitness, stateMachine } = this.#components.options;
    return isWitness !== true && stateMachine.snapshots?.kind !== "memory";
  }

  #troubleOf({ names }: MissingFiles): FileTrouble {
    const savesNothing = this.#savesNothing;
    return { name: names[0] ?? "", count: names.length, isDeleted: false, savesNothing };
  }

  #beginRescue(missing: MissingFiles): void {
    if (!this.#isWatching) return;
    this.#stopChecks();
    const trouble = { ...this.#troubleOf(missing), isDeleted: true };
    const rescue = new Rescue(this.#components, trouble, missing.isProven);
    this.#rescue = rescue;
    rescue
      .run(async () => this.onDeleted?.())
      .catch((error: unknown) => this.#components.loop.fail(asError(error)));
  }
}
