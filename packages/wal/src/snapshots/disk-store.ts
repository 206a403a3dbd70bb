import { at, isDiskFull, RaftError } from "@quorate/core";
import { logRemedy } from "../files/damage.ts";
import type { Disk, ReadableDisk } from "../files/disk.ts";
import { divergenceMarkName } from "../files/divergence-mark.ts";
import { syncNames } from "../files/failure.ts";
import { checkFileHeader, type WalIdentity } from "../files/header.ts";
import { parseFileName } from "../files/name.ts";
import { Lifecycle } from "../files/lifecycle.ts";
import { Leftovers } from "../files/removal.ts";
import type { Reserve } from "../files/reserve.ts";
import {
  metadataProblem,
  readSnapshotFile,
  type SnapshotFile,
  snapshotKind,
  snapshotName,
} from "./file.ts";
import { FileSnapshotReader } from "./reader.ts";
import type {
  SnapshotMetadata,
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
  StoredSnapshot,
} from "./store.ts";
import { FileSnapshotWriter, type WriterDeps } from "./writer.ts";
import { SerialQueue } from "../files/serial-queue.ts";
import { openStored, withFile } from "../files/with-file.ts";

/** A snapshot, and the log that it says it belongs to. */
export interface FoundSnapshot extends SnapshotFile {
  readonly incarnation: Uint8Array;
}

/** The snapshots as they were found. Nothing has been changed yet. */
export interface FoundSnapshots {
  readonly files: readonly FoundSnapshot[];
  /** The names of unfinished ones. */
  readonly temporaries: readonly string[];
  /** Whether the disk is marked: see `markDiverged`. */
  readonly isMarked: boolean;
}

/** Whose snapshots these are. */
export interface StoreOwner {
  readonly identity: WalIdentity;
  readonly incarnation: Uint8Array;
}

/**
 * Reads everything about the snapshots on `disk` except their content, without changing anything.
 * No incarnation means that there is no log: snapshots of any incarnation are then accepted.
 *
 * Throws `corrupt`, `wrong_identity`, `unsupported_version`, or what the disk throws.
 */
export async function findSnapshots(
  disk: ReadableDisk,
  identity: WalIdentity,
  incarnation: Uint8Array | undefined,
): Promise<FoundSnapshots> {
  const files: FoundSnapshot[] = [];
  const temporaries: string[] = [];
  let isMarked = false;
  for (const name of await disk.list()) {
    isMarked ||= name === divergenceMarkName;
    const parsed = parseFileName(name);
    if (parsed?.kind !== "snap") continue;
    if (parsed.isTemporary) {
      temporaries.push(name);
      continue;
    }
    const owner = { identity, incarnation };
    files.push(await findSnapshot(disk, { name, sequence: parsed.sequence }, owner));
  }
  return { files, temporaries, isMarked };
}

/**
 * Reads everything about the snapshot `name` except its content. If no identity or incarnation is
 * given, any is accepted. Throws like `findSnapshots`.
 */
export async function findSnapshot(
  disk: Pick<ReadableDisk, "open">,
  { name, sequence }: Pick<SnapshotFile, "name" | "sequence">,
  {
    identity,
    incarnation,
  }: { readonly [Field in keyof StoreOwner]: StoreOwner[Field] | undefined },
): Promise<FoundSnapshot> {
  return await withFile(disk, name, async (file) => {
    const { header, found } = await readSnapshotFile(file, name);
    checkFileHeader(snapshotKind, header, name, {
      identity: identity ?? header.identity,
      incarnation: incarnation ?? header.incarnation,
      sequence,
    });
    return { ...found, incarnation: header.incarnation };
  });
}

/**
 * Renames those of `files` that have the ending of an earlier release, and resolves with all of them. Either
 * name is valid after a crash, and on a full disk. A file is never replaced, even one that an earlier release has overlooked.
 */
export async function withPresentNames(
  disk: Pick<Disk, "list" | "rename">,
  files: readonly SnapshotFile[],
  reserve: Pick<Reserve, "lend">,
): Promise<readonly SnapshotFile[]> {
  const named: SnapshotFile[] = [];
  for (const file of files) {
    const name = snapshotName(file.sequence);
    if (files.some((other) => other.name === name)) {
      named.push(file);
      continue;
    }
    try {
      await reserve.lend(() => disk.rename(file.name, name));
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
    named.push((await disk.list()).includes(name) ? { ...file, name } : file);
  }
  return named;
}

/** The one of `files` that counts: the one with the highest index, and the latest if there are several. */
export function newestOf(files: readonly SnapshotFile[]): SnapshotFile | undefined {
  let best = files[0];
  for (let place = 1; best !== undefined && place < files.length; place++) {
    const file = at(files, place);
    const ahead = file.stored.snapshot.index - best.stored.snapshot.index;
    if (ahead > 0 || (ahead === 0 && file.sequence > best.sequence)) best = file;
  }
  return best;
}

/** The snapshots of one node, as files on the disk of its log. Created by `openWal`. */
export class DiskSnapshotStore implements SnapshotStore {
  readonly #disk: Disk;
  readonly #owner: StoreOwner;
  readonly #reserve: Pick<Reserve, "lend">;
  #files: readonly SnapshotFile[];
  #nextSequence: number;
  readonly #writers = new Set<FileSnapshotWriter>();
  readonly #readers = new Map<FileSnapshotReader, SnapshotFile>();
  /** Snapshots that no longer count, and unfinished ones that their writers could not remove. */
  readonly #leftovers: Leftovers;
  readonly #removals = new SerialQueue();
  readonly #lifecycle = new Lifecycle("the store of snapshots");

  /** Takes over the files that were found; the unfinished ones are gone. Snapshots may use the reserve. */
  constructor(
    disk: Disk,
    owner: StoreOwner,
    files: readonly SnapshotFile[],
    reserve: Pick<Reserve, "lend">,
  ) {
    this.#disk = disk;
    this.#leftovers = new Leftovers(disk);
    this.#owner = owner;
    this.#reserve = reserve;
    this.#files = files;
    this.#nextSequence = Math.max(0, ...files.map(({ sequence }) => sequence)) + 1;
  }

  get newest(): StoredSnapshot | undefined {
    return newestOf(this.#files)?.stored;
  }

  get newestName(): string | undefined {
    return newestOf(this.#files)?.name;
  }

  get bytes(): number {
    return this.#files.reduce((sum, { size }) => sum + size, 0);
  }

  get unfinishedBytes(): number {
    return [...this.#writers].reduce((sum, { written }) => sum + written, 0);
  }

  async create(metadata: SnapshotMetadata): Promise<SnapshotWriter> {
    this.#lifecycle.check();
    const problem = metadataProblem(metadata);
    if (problem !== undefined) throw new RaftError("invalid_argument", problem);
    const { snapshot, external } = metadata;
    const kept = { snapshot, members: metadata.members.slice(), id: metadata.id.slice(), external };
    const header = { ...this.#owner, sequence: this.#nextSequence++, mark: kept.id };
    const writer = new FileSnapshotWriter(this.#writerHost(), header, kept);
    this.#writers.add(writer);
    await writer.begin();
    return writer;
  }

  async read(stored: StoredSnapshot): Promise<SnapshotReader> {
    if (this.#lifecycle.isClosed) throw this.#lifecycle.closed();
    const place = this.#files.find((file) => file.stored === stored);
    if (place === undefined) {
      const { term, index } = stored.snapshot;
      throw new RaftError("snapshot_failed", `the snapshot of ${term}/${index} was removed`);
    }
    const disk = { open: (name: string) => openStored(this.#disk, name) };
    const reader = new FileSnapshotReader(disk, place, {
      remedy: logRemedy,
      onClosed: () => this.#readers.delete(reader),
    });
    this.#readers.set(reader, place);
    await reader.begin();
    return reader;
  }

  async prune(): Promise<void> {
    await this.#removals.take(async () => {
      this.#lifecycle.check();
      const kept = new Set([newestOf(this.#files), ...this.#readers.values()]);
      for (const file of this.#files) if (!kept.has(file)) this.#leftovers.add(file.name);
      if (this.#leftovers.isEmpty) return;
      // From here on nobody can open them.
      this.#files = this.#files.filter((file) => kept.has(file));
      try {
        const failure = await this.#leftovers.sweep();
        await syncNames(this.#disk);
        if (failure !== undefined) throw failure;
      } catch (error) {
        throw this.#lifecycle.failUnlessPassing(error, "removing snapshots failed");
      }
    });
  }

  async close(): Promise<void> {
    if (this.#lifecycle.isClosed) return;
    this.#lifecycle.close();
    const ends = [
      ...[...this.#writers].map(async (writer) => await writer.abort()),
      ...[...this.#readers.keys()].map(async (reader) => await reader.close()),
      this.#removals.take(async () => {}),
    ];
    const failed = (await Promise.allSettled(ends)).find(({ status }) => status === "rejected");
    if (failed?.status === "rejected") throw failed.reason;
  }

  #writerHost(): WriterDeps {
    return {
      disk: this.#disk,
      lend: (work) => this.#reserve.lend(work),
      checkOpen: () => this.#lifecycle.check(),
      fail: (error, what) => {
        return isDiskFull(error) ? error : this.#lifecycle.failUnlessPassing(error, what);
      },
      leftovers: this.#leftovers,
      onStored: (file) => {
        this.#files = [...this.#files, file];
      },
      onOver: (writer) => {
        this.#writers.delete(writer);
      },
    };
  }
}
