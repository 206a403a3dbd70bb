// Reads and writes *claims*: the numbered files in a backup *target* (a directory or bucket) that say which
// group holds the lease on it. A group is known by its *origin*, a unique id. It writes a claim to renew its
// lease, to begin a backup, to take over from another group, and to *release* the target when it shuts down.
//
// The target's only conditional write is to create a file unless its name exists, like `If-None-Match: *` in
// S3. The numbers make a compare-and-set register of that: whoever has read claim N may create claim N + 1, and
// only one writer can succeed. Old claims are removed, which frees their names, so a writer lists the target
// again afterwards, and has lost if it finds a higher number.
//
// The callers decide whether a group may write a claim. packages/forming/FORMAT.md specifies the files.
import { expected, hasCode, type LogIndex, none, RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import type { TakeoverRights } from "../rules/lease.ts";
import { renewalCount, times } from "../rules/limits.ts";
import type { Policy } from "../rules/policy.ts";
import {
  type ClaimId,
  type ClaimPlace,
  predecessorCountMax,
  type ClaimHistory,
} from "../rules/claim-history.ts";
import {
  type Claim,
  claimBytesMax,
  claimNameOf,
  decodeClaim,
  encodeClaim,
  filesIn,
  lastNumberIn,
  type NumberedFile,
  type SavedState,
  type TargetFiles,
} from "./layout.ts";
import { Pruner } from "./pruner.ts";
import { chainOf, keptIn, type Service, type TargetScan, takenBefore } from "./rights.ts";
import type { BackupTarget } from "./target.ts";

/** What reading and writing claims needs. */
export interface ClaimsDeps {
  readonly clock: Clock;
  readonly target: BackupTarget;
  readonly service: Service;
  readonly policy: Policy;
  warn(error: RaftError): void;
}

/** What a caller wants the next claim to say. The other fields follow from the claim before it. */
export interface ClaimRequest {
  readonly origin: string;
  /** The index of the backup that is about to be saved. */
  readonly index?: LogIndex;
  /** Who may take the claim over once its lease has expired. */
  readonly lease: Omit<TakeoverRights, "isTested">;
  /** Whether the group has ended, so that the next one need not wait. */
  readonly isReleased?: boolean;
  /**
   * Whether the group goes on from an earlier state than the target has of it, because its data directories
   * were rolled back. Its backups so far are then exempted from pruning.
   */
  readonly isRestore?: boolean;
  /** The committed state from which a new group begins. */
  readonly source?: SavedState | undefined;
  /** Whether that state is a backup. A log may have been rolled back, however high its index is. */
  readonly isFromBackup?: boolean;
  /** The claims that the group has taken over before, perhaps in another target. */
  readonly taken?: readonly ClaimId[];
  /** Called once the claim is known to be the newest. */
  onWritten?(written: Written): void;
}

/** A claim that has been written. */
export interface Written {
  /** The group's claim history, with this claim as its latest. */
  readonly standing: ClaimHistory & { readonly confirmed: ClaimPlace };
  /** Whether the target is known to have conditional writes. The test may have followed this claim. */
  readonly isTested: boolean;
}

/**
 * How many of the newest claims stay in the target. With only one, a listing that is not atomic could miss both
 * it and its successor. Beyond that, the value is empirical.
 */
const keptCount = 3;
/**
 * The longest lease that any options give. No claim holds longer, and a damaged one is assumed to hold this
 * long.
 */
const holdMsMax = renewalCount * times.renewalMax;
/** How many backups of replaced or rolled-back groups a claim exempts from pruning. The value is empirical. */
const keptBackupCountMax = 32;

/** Returns how long the newest claim holds, in milliseconds. */
export function holdMsOf({ claim, isDamaged }: Pick<TargetScan, "claim" | "isDamaged">): number {
  return isDamaged ? holdMsMax : Math.min(claim?.holdMs ?? 0, holdMsMax);
}

/** The claims of one target, as a register with a compare-and-set. */
export class Claims {
  readonly #deps: ClaimsDeps;
  readonly #pruner: Pruner;
  /** Whether the target has refused to create a file twice. Undefined until this instance has tried. */
  #isConditional: boolean | undefined;
  /** The newest claim that this instance has seen, and when it first saw that. */
  #seen: { readonly number: number; readonly at: number } | undefined;
  #hasWarnedOfUnrestored = false;
  /**
   * The group whose claim this instance has last seen, and whether the instance has seen a backup since it last
   * warned. This shows when the target has been emptied.
   */
  #before: { readonly origin: string; readonly hadBackups: boolean } | undefined;

  constructor(deps: ClaimsDeps) {
    this.#deps = deps;
    this.#pruner = new Pruner("claims", deps);
  }

  /**
   * Lists the target, and reads its newest claim. Rejects with `unavailable` if the target fails, with `closed`
   * once the instance has stopped, and with `unsupported_version`.
   */
  async scan(): Promise<TargetScan> {
    const files = filesIn(await this.#deps.target.list());
    for (const [place, file] of files.claims.slice(0, keptCount).entries()) {
      const claim = await this.#read(file);
      if (claim !== undefined) return this.#scanOf(files, claim, place > 0);
    }
    return this.#scanOf(files, undefined, files.claims.length > 0);
  }

  /**
   * Tests whether the target accepts writes while the claim `number` is the newest. Rejects if it does not.
   */
  async probe(number: number): Promise<void> {
    const { target } = this.#deps;
    await target.create(`probe-${number}`, only(Uint8Array.of(10)), 1);
    await target.remove(`probe-${number}`).catch(expected);
  }

  /**
   * Writes the claim that follows `scan`, and returns the target as it is then. Rejects with `busy` if
   * another instance has written one since, and otherwise with `unavailable` or `closed`.
   */
  async write(scan: TargetScan, claimRequest: ClaimRequest): Promise<TargetScan> {
    const { target } = this.#deps;
    const number = lastNumberIn(scan) + 1;
    const claim = this.#claimAfter(scan, claimRequest);
    const bytes = encodeClaim(claim);
    const create = (): Promise<boolean> =>
      target.create(claimNameOf(number), only(bytes), bytes.length);
    // A write that fails may arrive all the same, and the target would then no longer look new.
    this.#warnOfUnrestored(scan, claimRequest);
    this.#warnOfEmptied(scan, claimRequest);
    if (!(await create())) throw overtaken();
    const files = filesIn(await target.list());
    // The name was also free if its claim has been removed, because many later ones exist.
    if (lastNumberIn(files) > number) throw overtaken();
    if (lastNumberIn(files) < number) throw unlisted();
    const isTested = claim.lease?.isTested === true;
    // Tests the target's conditional write: creating the same file again must be refused.
    if (this.#isConditional === undefined && (!isTested || scan.claim?.origin !== claim.origin)) {
      const isCreated = await create().catch(expected);
      if (typeof isCreated === "boolean") this.#isConditional = !isCreated;
      if (isCreated === true) this.#deps.warn(unconditional());
    }
    claimRequest.onWritten?.({
      standing: claimHistoryOf(claim, number),
      isTested: this.#isConditional ?? isTested,
    });
    this.#warnOfKept(scan, claimRequest);
    await this.#pruner.prune(files.claims.slice(keptCount));
    return this.#scanOf(files, claim, false);
  }

  #claimAfter(scan: TargetScan, claimRequest: ClaimRequest): Claim {
    const { clock, service, policy } = this.#deps;
    const { claim, backups } = scan;
    const { origin, index = none, isReleased = false, isRestore = false } = claimRequest;
    const isOwn = claim?.origin === origin;
    // A leader with other options may still count on the rest of a longer lease.
    const holdMs = Math.max(policy.holdMs, isOwn ? Math.ceil(holdMsOf(scan) - scan.seenMs) : 0);
    const taken = takenBy(claimRequest, scan);
    return {
      clusterId: service.clusterId,
      names: service.names,
      origin,
      replaced: taken.map((one) => one.origin),
      taken,
      index: Math.max(index, isOwn && !isRestore ? claim.index : none),
      writtenAt: Math.max(0, Math.floor(clock.wall())),
      holdMs: isReleased ? 0 : holdMs,
      hasBackups: backups.length > 0 || claim?.hasBackups === true,
      lease: {
        ...claimRequest.lease,
        isTested: this.#isConditional ?? claim?.lease?.isTested === true,
      },
      source: claimRequest.source ?? (isOwn ? claim.source : undefined),
      kept: [...new Set([...(claim?.kept ?? []), ...givenUpBy(claimRequest, scan)])].slice(
        -keptBackupCountMax,
      ),
    };
  }

  /**
   * Warns if a group with data finds snapshots but no claims. An operator has put them there, probably in order
   * to go back to one.
   */
  #warnOfUnrestored({ claims, backups, seeds }: TargetScan, { isFromBackup }: ClaimRequest): void {
    const file = backups[0] ?? seeds[0];
    if (file === undefined || claims.length > 0 || isFromBackup === true) return;
    if (!this.#hasWarnedOfUnrestored) this.#deps.warn(unrestored(file.name));
    this.#hasWarnedOfUnrestored = true;
  }

  #warnOfEmptied({ claims, backups }: TargetScan, { origin, isFromBackup }: ClaimRequest): void {
    const before = this.#before;
    // A restore's scan may be older than the claim of its own earlier attempt, whose answer was lost.
    if (before?.origin !== origin || backups.length > 0 || isFromBackup === true) return;
    if (claims.length > 0 && !before.hadBackups) return;
    this.#before = undefined;
    this.#deps.warn(emptied());
  }

  /** Says where the backups are whose data the group does not have. */
  #warnOfKept(scan: TargetScan, claimRequest: ClaimRequest): void {
    const { source, isRestore = false } = claimRequest;
    const last = keptIn(scan.backups, givenUpBy(claimRequest, scan)).at(-1);
    if (isRestore) {
      const reason =
        "the data directories are older than the backup target, as after their restore from a snapshot of " +
        "the disks. The group goes on with their data, and later writes are lost";
      const kept =
        last === undefined ? "" : `. The target keeps its backups, up to ${last.name}. ${toRead}`;
      this.#deps.warn(new RaftError("log_lost", reason + kept));
    } else if (last !== undefined && source === undefined && this.#deps.policy.obeysTarget) {
      const reason = "this group has taken the backup target from another, whose last backup stays";
      this.#deps.warn(new RaftError("log_lost", `${reason} there as ${last.name}. ${toRead}`));
    }
  }

  /** Returns undefined for a claim that is damaged. */
  async #read({ name, bytes }: NumberedFile): Promise<Claim | undefined> {
    if (bytes === 0 || bytes > claimBytesMax) return undefined;
    const content = await this.#deps.target.read(name, 0, bytes);
    try {
      return decodeClaim(content);
    } catch (error) {
      if (hasCode(error, "malformed")) return undefined;
      throw error;
    }
  }

  #scanOf(files: TargetFiles, claim: Claim | undefined, isDamaged: boolean): TargetScan {
    const { clock } = this.#deps;
    const number = lastNumberIn(files);
    if (this.#seen?.number !== number) this.#seen = { number, at: clock.now() };
    if (claim !== undefined) {
      const hadBackups = this.#before?.origin === claim.origin && this.#before.hadBackups;
      this.#before = { origin: claim.origin, hadBackups: hadBackups || files.backups.length > 0 };
    }
    const seenMs = clock.now() - this.#seen.at;
    const ageMs = Math.max(
      seenMs,
      claim === undefined || isDamaged ? 0 : clock.wall() - claim.writtenAt,
    );
    const heldMs = Math.max(0, holdMsOf({ claim, isDamaged }) - ageMs);
    return { claim, isDamaged, seenMs, heldMs, ...files };
  }
}

/** How an operator gets at the data in a file that was put aside. */
export const toRead: string =
  "To read that file, copy it into an empty directory under a name that ends in .qsnap, and start a " +
  "script with QUORATE_DISCOVER=local, a new QUORATE_DATA_DIR, and that directory as QUORATE_BACKUP";

/**
 * Returns the numbers that a claim adds to `kept`, which exempts from pruning the backups whose data the group
 * may lack. The last number also covers a backup that is still being uploaded.
 */
function givenUpBy({ origin, isFromBackup, isRestore }: ClaimRequest, scan: TargetScan): number[] {
  const { claim, backups } = scan;
  const last = lastNumberIn(scan);
  if (isRestore === true) {
    const own = backups.filter((backup) => backup.origin === origin);
    return [...own.map(({ number }) => number).toReversed(), last];
  }
  if (claim === undefined || claim.origin === origin) return [];
  return claim.holdMs === 0 && isFromBackup === true ? [] : [last];
}

/** Returns the claim history of a group that has written `claim` under `number`. */
export function claimHistoryOf(claim: Claim | undefined, number: number): Written["standing"] {
  return {
    confirmed: { round: claim?.lease?.round ?? none, number },
    taken: takenBefore(claim),
    parents: [],
  };
}

/** Returns the claims that the requesting group will have taken over once its claim follows `scan`. */
function takenBy({ origin, taken = [] }: ClaimRequest, scan: TargetScan): ClaimId[] {
  const here = chainOf(scan);
  const elsewhere = taken.filter((one) => here.every((other) => other.origin !== one.origin));
  return [...elsewhere, ...here].filter((one) => one.origin !== origin).slice(-predecessorCountMax);
}

async function* only(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

function unrestored(name: string): RaftError {
  return new RaftError(
    "log_lost",
    `${name} in the backup target was not restored, because the instances still have their data. The group ` +
      "goes on with that data, and saves it to this target. If you meant to go back to that file, copy it " +
      "into another empty target now, stop all instances, empty their data directories, and start them " +
      "with that target",
  );
}

function emptied(): RaftError {
  return new RaftError(
    "log_lost",
    "the backup target has been emptied. The group still has its data, and saves a new backup now. If " +
      "nobody has removed the files on purpose, check the target's mount, or its rules for expiring files",
  );
}

function overtaken(): RaftError {
  return new RaftError(
    "busy",
    "another instance has written to the backup target at the same moment. If that keeps happening, " +
      "check whether two groups use the same target",
  );
}

function unlisted(): RaftError {
  return new RaftError(
    "unavailable",
    "the backup target does not list a file that it has just stored. Use one whose listings are never stale",
  );
}

function unconditional(): RaftError {
  return new RaftError(
    "invalid_options",
    "the backup target has stored a file under a name that was taken, so it cannot decide between two " +
      "groups, and a group that loses its majority does not continue by itself. " +
      "Use one that has conditional writes",
  );
}
