import { assert, isDiskFull, type LogIndex, type Message } from "@quorate/core";
import {
  ignorePassingDiskError,
  isPassingDiskError,
  type SnapshotStore,
  type SnapshotWriter,
} from "@quorate/wal";
import { encodeMembers } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";

type UsedComponents = ComponentsWith<"network" | "members">;

/**
 * The first thing that a founder does before it promises anything to anybody (a vote, an acknowledgement, its
 * own candidacy) is to write down which logs the other founders have. It may be cut off a moment later, and
 * never hear what the others decided. If one of them then returned with an empty disk, the two could elect a
 * leader that lacks what was decided, unless this node remembers that the other one had another log.
 *
 * Once the first leader has recorded the logs of all founders, every node learns them from the log.
 */
export class Bootstrap {
  readonly #components: UsedComponents;
  /** The index of the snapshot with which this replica has started. */
  readonly #startIndex: LogIndex | undefined;
  /** What waits until everything is written down; undefined if nothing has to be, or it was. */
  #held: Message[] | undefined;
  #writing: Promise<void> | undefined;

  constructor(components: UsedComponents) {
    this.#startIndex = components.store.newest?.snapshot.index;
    this.#components = components;
    this.#held = components.members.isFirst ? [] : undefined;
  }

  /** Sends `messages`, which promise something about this node's disk, as soon as that is allowed. */
  promise(messages: readonly Message[]): void {
    if (this.#held === undefined) {
      this.#send(messages);
      return;
    }
    this.#held.push(...messages);
    this.#write();
  }

  /** Sends nothing more. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#held = [];
    await this.#writing;
  }

  #write(): void {
    this.#writing ??= this.#writeFounders().then(
      () => this.#components.loop.resume(() => this.#onWritten()),
      (error: unknown) => this.#components.loop.resume(() => this.#onFailed(error)),
    );
  }

  /** Writes down which logs the other founders have, as far as this node is connected with them. */
  async #writeFounders(): Promise<void> {
    const { store, loop, background, members } = this.#components;
    if (!this.#isAtStart()) return;
    const founders = members.founders();
    await replaceStart(store, encodeMembers(founders));
    background.task("record-founders").clear();
    loop.resume(() => {
      if (this.#isAtStart()) members.onFounded(founders);
    });
  }

  /**
   * Whether the first snapshot is still the latest word on the members: neither the log nor a later snapshot
   * has changed them.
   */
  #isAtStart(): boolean {
    const { node, store } = this.#components;
    return node.confIndex === this.#startIndex && store.newest?.snapshot.index === node.confIndex;
  }

  #send(messages: readonly Message[]): void {
    this.#components.network.frameSender.add(messages);
    this.#components.loop.send();
  }

  #onWritten(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#send(held);
  }

  /** The promises are lost, like messages on a bad network: the others will ask again. */
  #onFailed(error: unknown): void {
    this.#held = [];
    this.#writing = undefined;
    const { loop, background } = this.#components;
    if (isPassingDiskError(error)) background.task("record-founders").fail(error);
    else if (!isDiskFull(error)) loop.onStorageFailed(error);
  }
}

/**
 * Replaces the snapshot that the log starts from, which names the founders, but not their logs. It has a
 * state if the group begins with a backup. If a second copy of that state does not fit on the disk, the group must
 * begin all the same: this node then remembers the others only while it runs, until its log names them.
 */
async function replaceStart(store: SnapshotStore, members: Uint8Array): Promise<void> {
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
