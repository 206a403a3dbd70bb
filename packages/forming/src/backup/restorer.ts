import { at, type EntryId, expected, hasCode, none, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { openSnapshotIn, type SnapshotReader } from "@quorate/wal";
import type { NewestBackup } from "../rules/claim.ts";
import type { Policy } from "../rules/policy.ts";
import type { ClaimHistory } from "../rules/claim-history.ts";
import type { Watch } from "../rules/view.ts";
import { type Claims, claimHistoryOf } from "./claims.ts";
import { type BackupFile, lastNumberIn, type SavedState } from "./layout.ts";
import { backupTimes } from "./limits.ts";
import { foreignIn, type Service, type TargetScan } from "./rights.ts";
import type { GuardedTarget, ListedFile } from "./target.ts";

/** What a founder needs in order to read its target. */
export interface RestorerDeps {
  readonly clock: Clock;
  readonly target: GuardedTarget;
  readonly claims: Claims;
  readonly service: Service;
  readonly policy: Policy;
  /** Returns the newest format of the state that this version reads. */
  formatNewest(): number;
  warn(error: RaftError): void;
}

/** A backup, or a snapshot that a person has put into the target. */
type SourceFile = ListedFile & Partial<BackupFile>;

/** Such a file, with what its name and its header say. */
export type Source = ListedFile & NewestBackup;

/** What a group would begin with if it were founded now. */
export interface Beginning {
  readonly scan: TargetScan;
  /** The newest backup that is not known to be damaged, if there is one. */
  readonly source: Source | undefined;
  /** What is wrong with each newer one. */
  readonly damages: readonly string[];
  /** Why there is no `source`, although the target has had a backup. */
  readonly damage?: RaftError;
}

/** How many failed attempts at a claim are remembered. */
const unusedCountMax = 16;

/** Finds the backup that a founding begins from, and claims the target for the new group. */
export class Restorer {
  readonly #deps: RestorerDeps;
  /** The files that could not be restored. Only names that the target lists are kept. */
  readonly #unusable = new Map<string, { readonly error: RaftError; readonly foundAt: number }>();
  /** The last entry of the file whose header was read last. */
  #header: { readonly name: string; readonly last: EntryId } | undefined;
  /**
   * The claims of the last attempts that have failed. Each may be in the target all the same, or arrive
   * there.
   */
  #unused: readonly Pick<Watch, "number" | "origin">[] = [];

  constructor(deps: RestorerDeps) {
    this.#deps = deps;
  }

  /** Reads the target, and returns what a group would begin with. Rejects if none may use the target. */
  async plan(): Promise<Beginning> {
    const scan = await this.#deps.claims.scan();
    const { claim, backups, seeds } = scan;
    const foreign = foreignIn(this.#deps.service, claim);
    if (foreign !== undefined) throw foreign;
    const damages: string[] = [];
    const nothing = { scan, source: undefined, damages };
    if (backups.length === 0 && seeds.length > 1) {
      return { damage: tooManySeeds(seeds), ...nothing };
    }
    const files: readonly SourceFile[] = backups.length > 0 ? backups : seeds;
    if (files.length === 0 && claim?.hasBackups === true) return { damage: vanished(), ...nothing };
    for (const name of this.#unusable.keys()) {
      if (!files.some((file) => file.name === name)) this.#unusable.delete(name);
    }
    for (const file of files) {
      const source = await this.#sourceOf(file);
      if (!(source instanceof RaftError)) return { scan, source, damages };
      // An older backup would lose writes that the right version or configuration can have.
      if (hasCode(source, "unsupported_version")) throw this.#stuck(ofLaterVersion(source));
      if (hasCode(source, "wrong_identity")) throw this.#stuck(source);
      damages.push(source.reason.replace(/; use another copy.*/, ""));
    }
    return damages.length === 0
      ? nothing
      : { damage: this.#stuck(allDamaged(damages)), ...nothing };
  }

  /** Reads all of `source`. Rejects as `read` does. */
  verify(source: ListedFile): Promise<void> {
    return this.read(source, checkContent);
  }

  /**
   * Lets `copy` read the state in `source`. If the file is of no use, rejects with `busy`, and the next plan
   * knows why. Otherwise rejects as `GuardedTarget` or `copy` does.
   */
  async read<Result>(
    source: ListedFile,
    copy: (reader: SnapshotReader) => Promise<Result>,
  ): Promise<Result> {
    const { target, service, clock } = this.#deps;
    try {
      const { identity, reader } = await openSnapshotIn(target.open(source), source.name);
      const foreign = foreignIn(service, { clusterId: identity.clusterId, names: [] });
      if (foreign !== undefined) throw foreign;
      if (reader.stored.external || reader.stored.snapshot.index === none) {
        throw new RaftError("corrupt", `${source.name} holds no state`);
      }
      return await copy(reader);
    } catch (error) {
      if (!isOfFile(error)) throw error;
      this.#unusable.set(source.name, { error, foundAt: clock.now() });
      throw new RaftError("busy", `${source.name} cannot be restored`, { cause: error });
    }
  }

  /**
   * Takes the target for the group `origin`, which begins from `log`, or else as the plan says. Rejects with
   * `busy` if the target has changed since the plan was made, and otherwise as `GuardedTarget` does.
   */
  async claim(beginning: Beginning, origin: string, log?: SavedState): Promise<ClaimHistory> {
    const { scan, damages, source } = beginning;
    const { claims, policy } = this.#deps;
    const voterCount = scan.claim?.lease?.voterCount ?? policy.expect;
    const lease = { round: none, voters: [], voterCount, waits: policy.waits };
    // An earlier attempt may have had the same number and origin, and this one may succeed.
    this.#unused = this.#unused.filter(
      (one) => one.origin !== origin || one.number <= lastNumberIn(scan),
    );
    const backup =
      source?.origin === undefined
        ? undefined
        : { origin: source.origin, index: source.last.index };
    const claimRequest = { origin, lease, source: log ?? backup, isFromBackup: log === undefined };
    let written: TargetScan;
    try {
      written = await claims.write(scan, claimRequest);
      if ((written.backups[0]?.number ?? 0) > (scan.backups[0]?.number ?? 0)) {
        throw new RaftError("busy", "a newer backup has appeared in the target");
      }
    } catch (error) {
      this.giveUp(beginning, origin);
      throw error;
    }
    const [damage] = damages;
    if (damage !== undefined && source !== undefined && log === undefined) {
      const reason = `the newest backup is damaged, so the group begins from ${source.name}`;
      this.#deps.warn(new RaftError("corrupt", `${reason}: ${damage}`));
    }
    return claimHistoryOf(written.claim, lastNumberIn(written));
  }

  /** Records that no group `origin` will run under the claim that follows `beginning`. */
  giveUp({ scan }: Beginning, origin: string): void {
    this.#unused = [
      ...this.#unused.slice(1 - unusedCountMax),
      { number: lastNumberIn(scan) + 1, origin },
    ];
  }

  /** Whether this instance has written `claim` in an attempt that has failed. */
  hasGivenUp(claim: Pick<Watch, "number" | "origin">): boolean {
    return this.#unused.some(
      ({ number, origin }) => number === claim.number && origin === claim.origin,
    );
  }

  /** Returns `file` with its last entry, or what is wrong with it. */
  async #sourceOf(file: SourceFile): Promise<Source | RaftError> {
    const { name, bytes, origin, savedAt } = file;
    const known = this.#unusable.get(name)?.error ?? this.#tooNew(file);
    if (known !== undefined) return known;
    if (this.#header?.name !== name) {
      const last = await this.read(file, async ({ stored }) => stored.snapshot).catch(expected);
      if (last instanceof RaftError) return this.#unusable.get(name)?.error ?? Promise.reject(last);
      this.#header = { name, last };
    }
    const ageMs =
      savedAt === undefined
        ? undefined
        : Math.max(0, Math.floor(this.#deps.clock.wall() - savedAt));
    return { name, bytes, origin, ageMs, last: this.#header.last };
  }

  #tooNew({ name, format = 0 }: SourceFile): RaftError | undefined {
    const newest = this.#deps.formatNewest();
    if (format <= newest) return undefined;
    const reason = `${name} has a state of format ${format}, and this version reads only ${newest}`;
    return new RaftError("unsupported_version", reason);
  }

  /** Returns `error`, which leaves no file to try. A person may repair them, so they are read again later. */
  #stuck(error: RaftError): RaftError {
    const latestAt = Math.max(...Array.from(this.#unusable.values(), ({ foundAt }) => foundAt));
    if (this.#deps.clock.now() - latestAt >= backupTimes.damaged) this.#unusable.clear();
    return error;
  }
}

/** Reads a whole snapshot, which checks its checksums. */
export async function checkContent(reader: SnapshotReader): Promise<void> {
  const chunks = reader.chunks()[Symbol.asyncIterator]();
  while ((await chunks.next()).done !== true);
}

/** Whether `error` is about the bytes of a snapshot, and not about the target or the instance's own disk. */
function isOfFile(error: unknown): error is RaftError {
  const codes = ["corrupt", "malformed", "unsupported_version", "wrong_identity"];
  return error instanceof RaftError && codes.includes(error.code);
}

const toBeginAnew = "To begin without any data, remove all files from the target";

function ofLaterVersion({ code, reason }: RaftError): RaftError {
  return new RaftError(code, `the backup ${reason}. Deploy a newer version`);
}

function allDamaged([damage = ""]: readonly string[]): RaftError {
  return new RaftError(
    "corrupt",
    `every backup in the target is damaged: ${damage}. Put an undamaged backup there. ${toBeginAnew}`,
  );
}

function vanished(): RaftError {
  return new RaftError(
    "log_lost",
    `the backup target has had backups, and has none now. Put a backup back into it. ${toBeginAnew}`,
  );
}

function tooManySeeds(seeds: readonly ListedFile[]): RaftError {
  return new RaftError(
    "invalid_options",
    `the backup target has ${seeds.length} snapshots that no group has saved there, such as ` +
      `${at(seeds, 0).name}. Leave only the one to begin from`,
  );
}
