import { RaftError, type Snapshot } from "@quorate/core";
import type { SnapshotMetadata, SnapshotReader } from "@quorate/wal";
import { crc32c, snapshotIdBytes } from "@quorate/wire";
import type { Random } from "../api/ports.ts";
import { randomBytes } from "../base/random.ts";
import { orFailed, SnapshotContent, type Watch } from "./content.ts";
import type { PinnedState } from "../api/state-machine.ts";

/** Extra bytes in a buffer, for what a snapshot file stores between the bytes of a chunk. */
export const spareExtraBytes = 64;

/** A snapshot that can be sent. Calls of `read` must not overlap. */
export interface SnapshotSource {
  /** The last entry that it covers, and the configuration at that entry. */
  readonly snapshot: Snapshot;
  readonly members: Uint8Array;
  /** 16 bytes that identify exactly this content. */
  readonly id: Uint8Array;
  /** The length of the content; 0 if it is not known in advance. */
  readonly bytes: number;
  /**
   * The content from `offset`: `length` bytes, or all remaining ones if there are fewer. The bytes belong to
   * the caller, and may be in `spare`, which has `spareExtraBytes` more than `length`. Cheap if it continues
   * where the last call ended; otherwise it may have to read everything before `offset`.
   */
  read(offset: number, length: number, spare: Uint8Array): Promise<Uint8Array>;
  /** The CRC-32C of the whole content. Known once everything has been read. */
  readonly checksum: number;
  /** Releases it. Called once, when no call is in progress. */
  close(): Promise<void>;
}

/** A source for the snapshot that `reader` reads. */
export function storedSource(reader: SnapshotReader): SnapshotSource {
  const { snapshot, members, id, contentBytes, checksum } = reader.stored;
  return {
    snapshot,
    members,
    id,
    bytes: contentBytes,
    checksum,
    read: (offset, length, spare) => reader.read(offset, length, spare),
    close: () => reader.close(),
  };
}

/** The id of a snapshot without a state begins with these bytes, so that only a witness takes it. */
const statelessTag = Uint8Array.of(0x51, 0xf0, 0x0d, 0xef, 0x73, 0x6e, 0x61, 0x70);

/** Whether the snapshot with `id` is one for a witness. */
export function isStateless(id: Uint8Array): boolean {
  return statelessTag.every((byte, offset) => id[offset] === byte);
}

/** A source for a witness, which needs only the members of a snapshot, and the entry that it ends with. */
export function statelessSource(
  { snapshot, members }: Pick<SnapshotMetadata, "snapshot" | "members">,
  random: Random,
): SnapshotSource {
  const id = newSnapshotId(random);
  id.set(statelessTag);
  const nothing = new Uint8Array(0);
  return {
    snapshot,
    members,
    id,
    bytes: 0,
    checksum: crc32c(nothing),
    read: () => Promise.resolve(nothing),
    close: () => Promise.resolve(),
  };
}

/**
 * A source for a state that a state machine has pinned. It can be read only from its beginning: going back
 * starts again, and skips what is not needed.
 */
export class PinnedSource implements SnapshotSource {
  readonly snapshot: Snapshot;
  readonly members: Uint8Array;
  readonly id: Uint8Array;
  readonly bytes = 0;
  readonly #pinned: PinnedState;
  readonly #pause: () => Promise<void>;
  readonly #watch: Watch;
  #content: SnapshotContent | undefined;
  /** How much of the content was read, and the checksum of that part. */
  #position = 0;
  #checksum = 0;

  /**
   * `pause` is awaited after each slice that is skipped, so that other work can go first. If it rejects, so
   * does the read.
   */
  constructor(
    metadata: Omit<SnapshotMetadata, "external">,
    pinned: PinnedState,
    pause: () => Promise<void>,
    watch: Watch = (_, step) => step,
  ) {
    this.snapshot = metadata.snapshot;
    this.members = metadata.members;
    this.id = metadata.id;
    this.#pinned = pinned;
    this.#pause = pause;
    this.#watch = watch;
  }

  get checksum(): number {
    return this.#checksum;
  }

  async read(offset: number, length: number, spare: Uint8Array): Promise<Uint8Array> {
    if (this.#content !== undefined && offset < this.#position) {
      await this.#watch("the iterator of `chunks` to end", this.#content.close());
      this.#content = undefined;
      this.#position = 0;
      this.#checksum = 0;
    }
    this.#content ??= await orFailed(() => new SnapshotContent(this.#pinned.chunks()));
    while (this.#position < offset) {
      const passedBytes = Math.min(length, offset - this.#position);
      const passed = await this.#take(this.#content, spare.subarray(0, passedBytes));
      if (passed.length === 0) {
        throw new RaftError("snapshot_failed", `the pinned state is shorter than ${offset} bytes`);
      }
      await this.#pause();
    }
    return this.#take(this.#content, spare.subarray(0, length));
  }

  async close(): Promise<void> {
    try {
      await this.#content?.close();
    } finally {
      await orFailed(() => this.#pinned.release());
    }
  }

  async #take(content: SnapshotContent, into: Uint8Array): Promise<Uint8Array> {
    const slice = await this.#watch("the next of the pinned `chunks`", content.readInto(into));
    this.#position += slice.length;
    this.#checksum = crc32c(slice, this.#checksum);
    return slice;
  }
}

/** 16 bytes that no other snapshot has. */
export function newSnapshotId(random: Random): Uint8Array {
  return randomBytes(random, snapshotIdBytes);
}
