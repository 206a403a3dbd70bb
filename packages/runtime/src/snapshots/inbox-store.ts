import {
  hasCode,
  ignoreError,
  isDiskFull,
  type LogIndex,
  messageOf,
  none,
  RaftError,
} from "@quorate/core";
import { SerialQueue, type SnapshotMetadata, type StoredSnapshot } from "@quorate/wal";
import { crc32c } from "@quorate/wire";
import type { SnapshotInbox } from "../api/state-machine.ts";
import type { ComponentsWith } from "../base/components.ts";
import { closeWaitMs } from "../state/close-wait.ts";
import { allEnded } from "../time/all-ended.ts";
import { Pipe } from "../time/pipe.ts";
import { Scope } from "../time/scope.ts";
import type { IncomingWriter } from "./incoming.ts";

/**
 * Stores received snapshots for a state machine with an inbox, so that their content is on the disk only once:
 *
 *     chunks ──► the inbox, checked and durable ──► an external snapshot, without content
 *
 * From then on a start needs the state in the inbox, until the state machine has made that index durable, by a
 * restore or by commands. Whatever else is in the inbox is a leftover.
 */
export class InboxStore {
  /** The index of the state that the inbox must keep, or `none`. */
  #index: LogIndex = none;
  readonly #inbox: SnapshotInbox;
  readonly #components: ComponentsWith<never>;
  /** A removal must not meet a state that is being stored, and two transfers may have the same index. */
  readonly #calls = new SerialQueue();
  #isStopped = false;

  constructor(inbox: SnapshotInbox, components: ComponentsWith<never>) {
    this.#inbox = inbox;
    this.#components = components;
  }

  /** Like `SnapshotStore.create`. */
  async create(metadata: SnapshotMetadata): Promise<IncomingWriter> {
    const { background, options, clock } = this.#components;
    const [pipe, writes] = [new Pipe(), new SerialQueue()];
    const storing = this.#calls.take(() => this.#store(metadata, pipe));
    storing.catch((error: unknown) => pipe.fail(error));
    const writer = {
      checksum: 0,
      write: (chunk: Uint8Array) => {
        writer.checksum = crc32c(chunk, writer.checksum);
        return writes.take(() => pipe.write(chunk));
      },
      commit: () => {
        pipe.end();
        const what = "the state machine to check and store it";
        return background.task("receive-snapshot").watch(what, options.snapshotStallMs, storing);
      },
      abort: async () => {
        pipe.fail();
        await new Scope(clock).within(closeWaitMs, allEnded([storing]));
      },
    };
    return writer;
  }

  /** Whether the inbox keeps the state of `stored`. */
  holds({ snapshot }: StoredSnapshot): boolean {
    return this.#index !== none && this.#index === snapshot.index;
  }

  /** The state machine has made everything up to `index` durable. */
  onDurable(index: LogIndex): void {
    if (this.#index === none || index < this.#index) return;
    this.#index = none;
    void this.#calls.take(() => this.#removeLeftovers());
  }

  /** Begins no more removals. Resolves when the inbox is no longer in use, unless it hangs. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const ended = this.#calls.take(async () => {});
    await new Scope(this.#components.clock).within(closeWaitMs, ended);
  }

  async #store(metadata: SnapshotMetadata, pipe: Pipe): Promise<StoredSnapshot> {
    await this.#removeLeftovers();
    try {
      await this.#fill(metadata.snapshot.index, pipe);
      const writer = await this.#components.store.create({ ...metadata, external: true });
      const stored = await writer.commit();
      this.#index = stored.snapshot.index;
      return stored;
    } catch (error) {
      // The snapshot may have reached a disk that has failed, and the next start would then need its state.
      if (!hasCode(error, "storage_failed")) await this.#removeLeftovers();
      throw error;
    }
  }

  /** Whatever the state machine throws ends only this transfer, since its present state is untouched. */
  async #fill(index: LogIndex, pipe: Pipe): Promise<void> {
    try {
      await this.#inbox.store(pipe, index);
      // The chunks end only after their checksum has matched.
      if ((await pipe.read()) !== undefined) throw new Error("it has not read all chunks");
    } catch (cause) {
      const reason = `the state machine cannot store the snapshot: ${messageOf(cause)}`;
      if (!isDiskFull(cause)) throw new RaftError("snapshot_failed", reason, { cause });
      // The inbox cannot borrow from the reserve, which therefore shrinks for the next attempt.
      this.#components.reserve.limitBytes = 0;
      await this.#components.reserve.shrink();
      throw cause;
    }
  }

  /** What cannot be removed now goes before the next transfer, or at the next start. */
  async #removeLeftovers(): Promise<void> {
    if (!this.#isStopped) await this.#inbox.keepOnly(this.#index).catch(ignoreError);
  }
}
