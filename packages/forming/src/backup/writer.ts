import { expected, ignoreError, type LogIndex, RaftError } from "@quorate/core";
import {
  type DiskFile,
  openSnapshotIn,
  parseFileName,
  type ReadableDisk,
  SerialQueue,
} from "@quorate/wal";
import { decodeMembers } from "@quorate/wire";
import type { Claims, ClaimRequest } from "./claims.ts";
import {
  abandonedNameOf,
  type BackupFile,
  backupNameOf,
  filesIn,
  lastNumberIn,
  type SavedState,
} from "./layout.ts";
import { Pruner, type PrunerDeps } from "./pruner.ts";
import { checkContent } from "./restorer.ts";
import {
  type Access,
  foreignIn,
  refusalOf,
  type Service,
  surplusOf,
  type TargetScan,
} from "./rights.ts";

/** What writing to a target needs. */
export interface WriterDeps extends PrunerDeps {
  readonly claims: Claims;
  readonly service: Service;
  /** The instance's own disk, on which its replica keeps its snapshots. */
  readonly disk: ReadableDisk;
  /** Returns the format that the state has. */
  formatUsed(): number;
}

/** The member of a running group, which says what its claims contain. */
export interface Claimant {
  readonly origin: string;
  /** Called whenever the target has been read. Returns when the group may take it, if another has it. */
  onScan(scan: TargetScan): Access;
  /** Returns the request for the claim that is to follow `scan`. Throws a `RaftError` if none may. */
  claimRequest(scan: TargetScan): ClaimRequest;
  /**
   * Returns the request for the claim by which the member says that it has ended, if it may write one. Throws
   * likewise.
   */
  ending(scan: TargetScan): ClaimRequest | undefined;
}

/** The group whose state is saved. */
export interface SavedGroup {
  readonly claimant: Claimant;
  /** Takes a snapshot of all that this member has applied. */
  takeSnapshot(): Promise<unknown>;
}

/** How much of a file is read and handed to the target at once, in bytes. */
const chunkBytes = 256 * 1024;

/**
 * Writes the claims and backups of a running group to its target. Every write begins by finding out whether
 * the group still has the right to it. All methods reject with a `RaftError` that names a remedy.
 */
export class BackupWriter {
  /** What the target held when this instance last read it. */
  scan: TargetScan | undefined;
  readonly #deps: WriterDeps;
  readonly #pruner: Pruner;
  /** A renewal must not overtake the claim of a backup. At most one of each kind waits here. */
  readonly #turns = new SerialQueue();

  constructor(deps: WriterDeps) {
    this.#deps = deps;
    this.#pruner = new Pruner("backups", deps);
  }

  /** Returns the newest backup as of the last scan, if the group `origin` has saved it. */
  newestOf(origin: string): BackupFile | undefined {
    const [newest] = this.scan?.backups ?? [];
    // A backup that is kept is of a history that the group has given up.
    const isGivenUp = this.scan?.claim?.kept?.some((number) => number >= (newest?.number ?? 0));
    return newest?.origin === origin && isGivenUp !== true ? newest : undefined;
  }

  /** Reads the target, and rejects if the group may not write there. */
  check(claimant: Claimant): Promise<TargetScan> {
    return this.#turns.take(async () => this.#checked(claimant, await this.#deps.claims.scan()));
  }

  /** Shows that the group runs, and takes the target over if that is its right. */
  async renew(claimant: Claimant): Promise<void> {
    await this.#claim(claimant, (scan) => claimant.claimRequest(scan));
  }

  /**
   * Says that one of the last voters has ended, whose state reaches `index`. Rejects with `busy` until the
   * target has that state.
   */
  async end(claimant: Claimant, index: LogIndex): Promise<void> {
    await this.#claim(claimant, (scan) => {
      if ((this.newestOf(claimant.origin)?.index ?? 0) >= index) return claimant.ending(scan);
      throw stillSaving();
    });
  }

  /** Saves the group's state as it is now, and removes the backups that are no longer needed. */
  save(group: SavedGroup): Promise<void> {
    const savedAt = Math.max(0, Math.floor(this.#deps.clock.wall()));
    return this.#withSnapshot(group, async (state, upload) => {
      const format = this.#deps.formatUsed();
      const number = await this.#announce(group.claimant, state.index);
      const name = backupNameOf({ number, savedAt, format, ...state });
      const bytes = await upload(name);
      await this.#turns.take(() => this.#settle(name, bytes));
    });
  }

  /** Whether `state` is safe without this instance: the next group has begun from it, or it was put aside. */
  async has({ origin, index }: SavedState): Promise<boolean> {
    const { claim, abandoned } = await this.#deps.claims.scan();
    const foreign = foreignIn(this.#deps.service, claim);
    if (foreign !== undefined) throw foreign;
    return [claim?.source, ...abandoned].some(
      (one) => one?.origin === origin && one.index >= index,
    );
  }

  /** Saves the state of a group that gives way, which needs no claim. Resolves with the file's name. */
  putAside(group: SavedGroup): Promise<string> {
    return this.#withSnapshot(group, async (state, upload) => {
      const name = abandonedNameOf(state);
      await upload(name);
      return name;
    });
  }

  /**
   * Takes a snapshot and verifies it. `use` gets a function that uploads it, and resolves with its length.
   */
  async #withSnapshot<Result>(
    group: SavedGroup,
    use: (state: SavedState, upload: (name: string) => Promise<number>) => Promise<Result>,
  ): Promise<Result> {
    const { disk, target } = this.#deps;
    const { origin } = group.claimant;
    await group.takeSnapshot();
    // A later snapshot may take the place of this one just before it is opened.
    const { local, file } = await openLatest(disk).catch((error: unknown) => {
      ignoreError(error);
      return openLatest(disk);
    });
    try {
      const index = await verifiedIndexOf(file, local, origin);
      return await use({ origin, index }, async (name) => {
        const bytes = await file.size();
        await target.create(name, chunksOf(file, bytes), bytes);
        return bytes;
      });
    } finally {
      await file.close();
    }
  }

  /** Reads the target, and writes the claim that `decide` returns, if any. */
  #claim(
    claimant: Claimant,
    decide: (scan: TargetScan) => ClaimRequest | undefined,
  ): Promise<TargetScan> {
    return this.#turns.take(async () => {
      const scan = await this.#deps.claims.scan();
      // The claimant must not change between seeing the scan and deciding, so nothing is awaited here.
      const claimRequest = decide(this.#checked(claimant, scan));
      return claimRequest === undefined
        ? scan
        : (this.scan = await this.#deps.claims.write(scan, claimRequest));
    });
  }

  #checked(claimant: Claimant, scan: TargetScan): TargetScan {
    this.scan = scan;
    const access = claimant.onScan(scan);
    const refusal = refusalOf(this.#deps.service, claimant.origin, scan, access);
    if (refusal !== undefined) throw refusal;
    return scan;
  }

  /** Writes the claim whose number puts the backup at `index` in order with all others. */
  async #announce(claimant: Claimant, index: LogIndex): Promise<number> {
    const written = await this.#claim(claimant, (scan) => {
      const { claim } = scan;
      if (claim?.origin !== claimant.origin || claim.index <= index) {
        return { index, ...claimant.claimRequest(scan) };
      }
      const reason = `the group has saved its state at index ${claim.index}, and this member is at ${index}`;
      throw new RaftError("log_lost", reason);
    });
    return lastNumberIn(written);
  }

  /** Makes sure that the backup `name` has arrived, and only then removes older ones. */
  async #settle(name: string, bytes: number): Promise<void> {
    const { target } = this.#deps;
    const { backups } = filesIn(await target.list());
    const stored = backups.find((file) => file.name === name);
    if (stored?.bytes !== bytes) {
      await target.remove(name).catch(expected);
      throw new RaftError(
        "unavailable",
        `the backup target has kept ${stored?.bytes ?? 0} of the ${bytes} bytes of ${name}. See whether it ` +
          "is full",
      );
    }
    this.scan &&= { ...this.scan, backups };
    // Backups with higher numbers may be a successor's, and are not this group's to count or to remove.
    const upToOwn = backups.filter(({ number }) => number <= stored.number);
    await this.#pruner.prune(surplusOf(upToOwn, this.scan?.claim?.kept));
  }
}

/** Returns the error of a voter that cannot say yet that it has ended. */
export function stillSaving(): RaftError {
  return new RaftError("busy", "another instance is still saving the last backup");
}

/** Opens the snapshot that was begun last. The others are not touched, since they are being removed. */
async function openLatest(disk: ReadableDisk): Promise<{ local: string; file: DiskFile }> {
  const stored = (await disk.list()).filter((name) => {
    const parsed = parseFileName(name);
    return parsed?.kind === "snap" && !parsed.isTemporary;
  });
  const local = stored.toSorted().at(-1);
  // A listing can miss a file that is being renamed, and somebody may have deleted the files.
  if (local === undefined) {
    throw new RaftError(
      "unavailable",
      "the snapshot to be saved is no longer in the data directory",
    );
  }
  return { local, file: await disk.open(local) };
}

/** Reads a whole snapshot, so that a failing disk cannot replace the sound backups with damaged ones. */
async function verifiedIndexOf(file: DiskFile, name: string, origin: string): Promise<LogIndex> {
  const { reader } = await openSnapshotIn(file, name);
  const { snapshot, members } = reader.stored;
  const recorded = decodeMembers(members).origin;
  if (recorded === undefined || recorded.id.toHex() !== origin) {
    throw new RaftError("unavailable", "this instance has joined another group meanwhile");
  }
  await checkContent(reader);
  return snapshot.index;
}

async function* chunksOf(file: DiskFile, bytes: number): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < bytes; offset += chunkBytes) {
    yield await file.read(offset, Math.min(chunkBytes, bytes - offset));
  }
}
