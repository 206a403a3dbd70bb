import { assert, isDiskFull, type Message } from "@quorate/core";
import { ignorePassingDiskError, type SnapshotStore, type SnapshotWriter } from "@quorate/wal";

/** What the bootstrap of a group works with. */
export interface BootstrapDeps {
  /** Writes down which logs the other founders have, as far as this node is connected with them. */
  write(): Promise<void>;
  /** Sends messages whose promises may be made. */
  send(messages: readonly Message[]): void;
  /** Writing failed. Nothing was promised. */
  onFailed(error: unknown): void;
  /** Runs `work`, which the disk delayed, as a separate event. */
  resume(work: () => void): void;
}

/**
 * The first thing that a founder does before it promises anything to anybody (a vote, an acknowledgement, its
 * own candidacy) is to write down which logs the other founders have. It may be cut off a moment later, and
 * never hear what the others decided. If one of them then returned with an empty disk, the two could elect a
 * leader that lacks what was decided, unless this node remembers that the other one had another log.
 *
 * Once the first leader has recorded the logs of all founders, every node learns them from the log.
 */
export class Bootstrap {
  readonly #deps: BootstrapDeps;
  /** What waits until everything is written down; undefined if nothing has to be, or it was. */
  #held: Message[] | undefined;
  #writing: Promise<void> | undefined;

  /** `isFirst` says whether this node is a founder that has not written down anything about the others. */
  constructor(isFirst: boolean, deps: BootstrapDeps) {
    this.#deps = deps;
    this.#held = isFirst ? [] : undefined;
  }

  /** Sends `messages`, which promise something about this node's disk, as soon as that is allowed. */
  promise(messages: readonly Message[]): void {
    if (this.#held === undefined) {
      this.#deps.send(messages);
      return;
    }
    if (messages.length === 0) return;
    this.#held.push(...messages);
    this.#write();
  }

  /** Sends nothing more. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#held = [];
    await this.#writing;
  }

  #write(): void {
    this.#writing ??= this.#deps.write().then(
      () => this.#deps.resume(() => this.#onWritten()),
      (error: unknown) => this.#deps.resume(() => this.#onFailed(error)),
    );
  }

  #onWritten(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#deps.send(held);
  }

  /** The promises are lost, like messages on a bad network: the others will ask again. */
  #onFailed(error: unknown): void {
    this.#held = [];
    this.#writing = undefined;
    this.#deps.onFailed(error);
  }
}

/**
 * Replaces the snapshot that the log starts from, which names the founders, but not their logs. It has a
 * state if the group begins with a backup. Without room for a copy of that, the group must begin all the
 * same: this node then remembers the others only while it runs, until its log names them.
 */
export async function replaceStart(store: SnapshotStore, members: Uint8Array): Promise<void> {
  const start = store.newest;
  assert(start !== undefined, "a log that was opened has a snapshot to start from");
  const reader = start.contentBytes > 0 ? await store.read(start) : undefined;
  let writer: SnapshotWriter | undefined;
  try {
    writer = await store.create({ ...start, members });
    for await (const chunk of reader?.chunks() ?? []) await writer.write(chunk);
    await writer.commit();
  } catch (error) {
    await writer?.abort();
    if (reader === undefined || !isDiskFull(error)) throw error;
  } finally {
    await reader?.close();
  }
  // A snapshot that stays now goes with the next compaction.
  await store.prune().catch(ignorePassingDiskError);
}
