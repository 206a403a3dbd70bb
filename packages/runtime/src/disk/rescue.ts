import { assert, messageOf, type NodeId, none, RaftError } from "@quorate/core";
import type { Disk, SavedFile } from "@quorate/wal";
import { fileCheckMs, type FileTrouble } from "../api/file-watch.ts";
import { spareVoters } from "../base/majority.ts";
import type { ComponentsWith } from "../base/components.ts";
import { allEnded } from "../time/all-ended.ts";
import { backoffMs } from "../time/backoff.ts";
import { Scope } from "../time/scope.ts";

/** What a rescue uses of its replica. */
export type RescueComponents = ComponentsWith<"state" | "peers" | "snapshots" | "backups">;

/** A voter that has lost its files too has noticed that this many milliseconds after the first question. */
const noticeMs = 2 * fileCheckMs;
/** For how long the other voters are still asked after the state is saved, in milliseconds. */
const askingMs = noticeMs + fileCheckMs;
/** The pauses between the attempts to save the state. */
const pauses = { firstMs: 1000, longestMs: 16_000 };
/** Committed entries that are not applied within this many milliseconds have gone with the files. */
const applyWaitMs = 1000;
/** How long one attempt to save the state may take, in milliseconds. */
const saveMsMax = 3_600_000;
/** How long `close` waits for a save that makes no progress, in milliseconds. */
const closeWaitMs = 60_000;
/** A save leaves this many bytes free for others that use the disk, or half of what it has found free. */
const leftBytes = 256 * 1024 * 1024;
/** An error may come from the user's code, and travels in every status. */
const reasonLengthMax = 500;

/**
 * Ends a replica whose log was deleted, without losing its state, which may be the last copy of the data.
 *
 *     withdraws ─┬─► saves its state in a file ──► waits ──► the file still exists ──► fails
 *                │       ▲           │ cannot        │ the file is gone                  ▲
 *                │       └── pause ◄─┴───────────────┘                                   │
 *                └─► asks the other voters ──► a majority has all ──► discards the file ─┘
 *
 * Only a state in memory is saved. With any other, the replica waits for that majority, or until it is closed.
 *
 * The save waits for no answer, since a call that times out meanwhile may end the program. The failure may end
 * the other members too, so it comes only when those have had the time to check their own files, and to save.
 *
 * A leader steps down, and asks the voter with the longest log to campaign. During an ordinary handover, it
 * would go on committing with a log that is gone. Calls wait as they do without a leader, since an error
 * might end the program too early.
 *
 * The saved file is looked for again after a second, because the deletion may still have been running, or
 * after three if the others could be a majority. The question makes each voter check its own files, and one
 * whose latest check has missed files refuses to answer.
 *
 * The file has a name that neither a log nor a backup target accepts. Its folder goes into the data directory
 * if that still exists, since that may be the only lasting volume, and never into a temporary folder, which
 * could vanish with the process. A process that exits waits for the save only if the store has its own
 * thread, and only as long as it would wait for an instance to leave.
 */
export class Rescue {
  trouble: FileTrouble;
  /** Resolves when the replica has ended, in whichever way. */
  readonly ended: Promise<void>;
  readonly #components: RescueComponents;
  /** Whether it is certain that the files are gone, and not in a directory that was moved. */
  readonly #isProven: boolean;
  readonly #scope: Scope;
  /** Of the saving and the asking. Whichever of them ends first stops it. */
  readonly #work: Scope;
  /** The latest attempt to write the file. */
  #saving: Promise<SavedFile> | undefined;
  /** When the save last made progress. It is infinite while the save waits for its turn on a host. */
  #progressAt = -Infinity;
  #isClosing = false;

  constructor(components: RescueComponents, trouble: FileTrouble, isProven: boolean) {
    this.trouble = trouble;
    this.#isProven = isProven;
    this.#components = components;
    this.#scope = new Scope(components.clock);
    this.#work = new Scope(components.clock);
    this.ended = this.#scope.within<void>(Infinity, () => () => {});
  }

  /** Withdraws the replica from its group at once, and lets it fail in the end, when `alongside` is done too. */
  async run(alongside: () => Promise<unknown>): Promise<void> {
    const { loop } = this.#components;
    loop.resume(() => loop.withdraw());
    const other = alongside();
    const [outcome] = await Promise.all([this.#secure(other), other]);
    this.#fail(outcome);
  }

  /** The replica is being closed, so the next attempt is the last. Resolves when the replica has ended. */
  async finish(): Promise<void> {
    const { clock } = this.#components;
    const closedAt = clock.now();
    this.#isClosing = true;
    this.#work.wake();
    while (this.#scope.isRunning) {
      const isStuck = clock.now() - Math.max(closedAt, this.#progressAt) >= closeWaitMs;
      if (isStuck) {
        return this.#fail(unsaved(`it has made no progress for ${closeWaitMs / 1000} s`));
      }
      await this.#scope.sleep(fileCheckMs);
    }
  }

  stop(): void {
    this.#work.stop();
    this.#scope.stop();
  }

  #fail(outcome: string): void {
    const { node, loop } = this.#components;
    const fate = this.#isProven ? "deleted" : "deleted or moved";
    const what = `the file ${this.trouble.name} of the log of node ${node.id} was ${fate}`;
    loop.resume(() => loop.fail(new RaftError("storage_failed", `${what}. ${outcome}`)));
  }

  /** Resolves once the state is safe, or is given up, with a sentence that says which. */
  async #secure(alongside: Promise<unknown>): Promise<string> {
    const { options, node, backups } = this.#components;
    if (options.isWitness === true || node.commitIndex === none) return "It has no state to save";
    const stop = (): void => this.#work.stop();
    const [isVouchedFor, saved] = await Promise.all([
      this.#askOthers().finally(stop),
      this.#keepSaving(alongside).finally(stop),
    ]);
    if (saved !== undefined) return saved;
    if (!isVouchedFor) {
      return this.trouble.savesNothing === true
        ? "It was closed, and has saved nothing, since its state machine has no snapshots in memory"
        : unsaved(this.trouble.saveFailure ?? "no attempt has ended");
    }
    const discarding = Promise.resolve(this.#saving).then((file) => file?.remove());
    await this.#scope.within(fileCheckMs, allEnded([backups.stop(), discarding]));
    return "A majority of its group has the data, and runs without it";
  }

  /** Resolves with true once a majority runs without this node, and has all that it knows to be committed. */
  async #askOthers(): Promise<boolean> {
    const { options, clock, node, peers } = this.#components;
    const since = clock.now();
    // The first questions only make the others check their own files.
    const hasAll = (id: NodeId): boolean => {
      const { askedAt = since, report } = peers.reports.poll(id, since) ?? {};
      return askedAt > since + noticeMs && (report?.commitIndex ?? none) >= node.commitIndex;
    };
    while (this.#work.isRunning) {
      if (this.#othersSuffice(hasAll)) return true;
      await this.#work.sleep(options.tickMs);
    }
    return false;
  }

  /** Whether the other voters for which `has` holds are a majority. */
  #othersSuffice(has: (id: NodeId) => boolean): boolean {
    const { node } = this.#components;
    return spareVoters(node.confState, (id) => id !== node.id && has(id)) >= 0;
  }

  /** Resolves with a sentence that names the file, or with undefined if the saving is given up. */
  async #keepSaving(alongside: Promise<unknown>): Promise<string | undefined> {
    const lingerMs = this.#othersSuffice(() => true) ? askingMs : fileCheckMs;
    for (let attempt = 1; this.#work.isRunning; attempt++) {
      const isLast = this.#isClosing;
      const outcome = this.trouble.savesNothing ? undefined : await this.#try(lingerMs, alongside);
      if (outcome !== undefined) return outcome;
      if (isLast) {
        // A majority may still answer.
        await this.#work.within<void>(lingerMs, () => () => {});
        break;
      }
      if (!this.#isClosing) await this.#work.sleep(backoffMs(attempt, pauses));
    }
    return undefined;
  }

  /** Makes one attempt for `#keepSaving`, and notes why it has failed, if it has. */
  async #try(lingerMs: number, alongside: Promise<unknown>): Promise<string | undefined> {
    try {
      const [file, outcome] = await this.#save();
      await this.#work.pause("the other members", lingerMs);
      await this.#work.wait("the other logs", alongside);
      await this.#confirm(file);
      return outcome;
    } catch (error) {
      if (!this.#work.isRunning) return undefined;
      const reason = error instanceof RaftError ? error.reason : messageOf(error);
      this.trouble = { ...this.trouble, saveFailure: reason.slice(0, reasonLengthMax) };
      return undefined;
    }
  }

  async #save(): Promise<[SavedFile, string]> {
    const { options, clock, node, snapshots } = this.#components;
    assert(options.disk.saveOutside !== undefined, "only such a disk is watched");
    await this.#untilApplied();
    // Two calls of `save` must not overlap.
    await this.#work.wait("the snapshot", snapshots.snapshotter.stop());
    const onProgress = (): void => {
      this.#progressAt = clock.now();
      this.#work.checkOpen();
    };
    this.#progressAt = Infinity;
    this.#saving = options.disk.saveOutside((disk) => this.#write(disk, onProgress), onProgress);
    const file = await this.#work.within(saveMsMax, this.#saving);
    onProgress();
    if (file === undefined) {
      throw new RaftError("storage_failed", "the file was not written in time");
    }
    const { appliedIndex, commitIndex } = node;
    const lack = appliedIndex < commitIndex ? `, of ${commitIndex} committed entries,` : "";
    return [file, `Its state up to entry ${appliedIndex}${lack} is saved in ${file.path}`];
  }

  /** Gives up before `disk` is full, unless no further attempt would follow. */
  async #write(disk: Disk, onProgress: () => void): Promise<unknown> {
    const freeBytes = async (): Promise<number> => (await disk.freeBytes?.()) ?? Infinity;
    const bytesMin = Math.min(leftBytes, (await freeBytes()) / 2);
    return this.#components.backups.writeApplied(disk, async () => {
      onProgress();
      if (this.#isClosing || (await freeBytes()) >= bytesMin) return;
      throw new RaftError("disk_full", "the state would leave too little free space on the disk");
    });
  }

  /** The deletion may still have been running when the file was made. */
  async #confirm(file: SavedFile): Promise<void> {
    if (await this.#work.wait("the saved file", file.isGone())) {
      throw new RaftError("storage_failed", `the saved file ${file.path} was deleted too`);
    }
    this.trouble = { ...this.trouble, saveFailure: undefined, savedPath: file.path };
  }

  /** Lets the state machine apply what is committed, as far as those entries can still be read. */
  async #untilApplied(): Promise<void> {
    const { clock, node, state } = this.#components;
    while (this.#work.isRunning && node.appliedIndex < node.commitIndex) {
      const before = node.appliedIndex;
      await this.#work.pause("the state machine", applyWaitMs);
      if (node.appliedIndex > before) this.#progressAt = clock.now();
      else if (state.queue.running === undefined) return;
    }
  }
}

function unsaved(reason: string): string {
  return `It was closed before it could save its state: ${reason}`;
}
