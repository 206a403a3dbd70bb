import { expected, type LogIndex, RaftError } from "@quorate/core";
import { Alerts, backoffMs, type Clock, Scope } from "@quorate/runtime";
import { toRead } from "./claims.ts";
import { backupTimes } from "./limits.ts";
import { BidPending } from "./rights.ts";
import { isOutage } from "./target.ts";
import type { BackupWriter, Claimant, SavedGroup } from "./writer.ts";

/** What deciding on backups needs to know of the instance's member. */
export interface SavingMember extends SavedGroup {
  /** Whether the member leads, and may write claims. */
  readonly isLeader: boolean;
  /** Whether the leader has a claim to write that must not wait for the next renewal. */
  readonly owesClaim: boolean;
  /** See `LeaseHolder.restoredRound`. */
  readonly restoredRound: number | undefined;
  /**
   * Whether the leader is about to add entries that name its voters, which its first backup may as well
   * have.
   */
  isNaming(): boolean;
  /** Whether other members have taken over from this one, which then needs no last backup. */
  isRelieved(): boolean;
  /** Returns how far the member has applied its log, and whether it has applied all that it has. */
  progress(): { readonly appliedIndex: LogIndex; readonly isComplete: boolean };
}

/** What the leader tells all members about the backups. */
export interface BackupReport {
  /** The wall-clock time and the index of the group's newest backup, if it has one. */
  readonly savedAt?: number | undefined;
  readonly index?: LogIndex | undefined;
  /** Why backups keep failing, if they do. */
  readonly failure?: string | undefined;
}

/** What a saver needs. */
export interface SaverDeps {
  readonly clock: Clock;
  /** Ends when the instance stops. */
  readonly scope: Scope;
  readonly writer: BackupWriter;
  readonly intervalMs: number;
  readonly renewalMs: number;
  /** Whether the data outlasts the instance anyway, so that its end need not wait out an outage. */
  readonly directoryLasts: boolean;
  warn(error: RaftError): void;
  /** Called when an attempt has ended, so that the next may be due. */
  onDone(): void;
  /** Called if work in the background fails with an unexpected error. */
  onBroken(error: unknown): void;
}

/** Work that is repeated: the renewal of the claim, or the backup. */
interface Task {
  dueAt: number;
  /** The attempt that is under way. It resolves with its error, if it has one. */
  attempt: Promise<RaftError | undefined> | undefined;
  failureCount: number;
  /** For how long the attempts that have failed in a row have lasted in all, in milliseconds. */
  failedMs: number;
  failure: RaftError | undefined;
}

/** After how many failures in a row, or how many milliseconds of them, backups count as failing. */
const failureCountMin = 3;
const failedMsMin = 15_000;
/** How long a member that ends waits for the entries that it has to be applied, in milliseconds. */
const applyMs = 1000;
/** The longest text of a failure that is sent to the members, in characters. */
const failureLengthMax = 1000;

/** Decides when a member renews its group's claim and saves its state, and warns if that keeps failing. */
export class Saver {
  readonly origin: string;
  readonly #deps: SaverDeps;
  readonly #alerts = new Alerts();
  readonly #renewal = newTask();
  readonly #backup = newTask();
  /** Whether the target has been read since the member last began to lead. */
  #isInformed = false;
  /** Whether a last backup has begun, which gives its own warning if it fails. */
  #isEnding = false;
  #restoredRound: number | undefined;

  constructor(origin: string, deps: SaverDeps) {
    this.origin = origin;
    this.#deps = deps;
  }

  /**
   * Returns what the leader knows. A new one repeats what its predecessor reported until it has read the
   * target.
   */
  report(before: BackupReport = {}): BackupReport {
    const { savedAt, index } = this.#isInformed
      ? (this.#deps.writer.newestOf(this.origin) ?? {})
      : before;
    const failure = this.#failure?.reason.slice(0, failureLengthMax);
    return { savedAt, index, failure: failure ?? (this.#isInformed ? undefined : before.failure) };
  }

  /** Begins the work that is due. */
  poll(member: SavingMember): void {
    const { clock, writer, renewalMs, intervalMs } = this.#deps;
    const [renewal, backup] = [this.#renewal, this.#backup];
    if (!member.isLeader) this.#isInformed = false;
    // Any other member renews only during a long upload, since each claim makes those of the others fail.
    if (!member.isLeader && backup.attempt === undefined) {
      renewal.dueAt = clock.now() + renewalMs;
      renewal.failure = undefined;
    }
    // Until a claim shows the restore, each new leader would stop the group and restore it again.
    if (renewal.attempt === undefined && member.restoredRound !== this.#restoredRound) {
      this.#restoredRound = member.restoredRound;
      if (member.restoredRound !== undefined) renewal.dueAt = clock.now();
    }
    const isUrgent =
      member.owesClaim && renewal.attempt === undefined && renewal.failure === undefined;
    if (isUrgent || (this.#isDue(renewal) && (member.isLeader || backup.attempt !== undefined))) {
      void this.#run(renewal, renewalMs, () => this.#renew(member.claimant));
    }
    if (!this.#isInformed || renewal.failure !== undefined || !this.#isDue(backup)) return;
    if (member.progress().appliedIndex === writer.newestOf(this.origin)?.index) {
      this.#onOutcome(backup, undefined, 0);
    } else if (backup.dueAt > -Infinity || !member.isNaming()) {
      void this.#run(backup, intervalMs, () => writer.save(member));
    }
  }

  /**
   * Makes sure that the target has all that `member` has applied, and warns if it cannot. Several members may
   * do this at once. Never rejects, and resolves with whether it has succeeded.
   */
  async saveLast(member: SavingMember): Promise<boolean> {
    const { clock, scope, intervalMs } = this.#deps;
    // A target that has failed a moment ago must not use up the platform's grace period a second time.
    const wholeMs = this.#alerts.has("last") ? backupTimes.lastAttempts : backupTimes.lastBackup;
    const whole = new Scope(clock, undefined, wholeMs);
    this.#isEnding = true;
    const applying = new Scope(clock, undefined, applyMs);
    while (scope.isRunning && !member.progress().isComplete && !applying.isOverdue()) {
      await scope.sleep(10);
    }
    const { appliedIndex } = member.progress();
    const beganAt = clock.now();
    let failureCount = 0;
    let failure: RaftError | undefined;
    for (let count = 1; scope.isRunning && !whole.isOverdue(); count++) {
      while (this.#backup.attempt !== undefined && scope.isRunning && !whole.isOverdue()) {
        await scope.within(whole.leftMs, this.#backup.attempt);
      }
      if (this.#backup.attempt !== undefined) break;
      const attempt = this.#run(this.#backup, intervalMs, () => this.#cover(member, appliedIndex));
      const ended = await scope.within(
        whole.leftMs,
        attempt.then((error) => ({ error })),
      );
      if (ended === undefined) break;
      failure = ended.error;
      if (failure === undefined) {
        this.#alerts.clear("last");
        return true;
      }
      if (member.isRelieved()) return false;
      if (isOutage(failure) && !this.#deps.directoryLasts) {
        // The platform may kill the process before it gives up.
        const isDue = clock.now() - beganAt >= backupTimes.lastAttempts;
        if (isDue && this.#alerts.note("delayed")) this.#deps.warn(lastDelayed(failure));
      } else if (!isRace(failure)) {
        if (++failureCount >= failureCountMin || clock.now() - beganAt >= backupTimes.call) break;
      }
      const longestMs = failure.code === "busy" ? 200 : 500;
      await scope.sleep(Math.min(whole.leftMs, backoffMs(count, { firstMs: 25, longestMs })));
    }
    await this.#giveUp(member, failure);
    return false;
  }

  /** Warns that the last backup has failed. A state that only lacks a claim is put aside in the target. */
  async #giveUp(member: SavingMember, failure: RaftError | undefined): Promise<void> {
    const { scope, writer } = this.#deps;
    const name =
      (failure?.code === "log_lost" || failure instanceof BidPending) &&
      (await scope.within(backupTimes.lastAttempts, writer.putAside(member).catch(expected)));
    const kept =
      typeof name === "string" ? `. The target keeps its state as ${name}. ${toRead}` : "";
    if (scope.isRunning && this.#alerts.note("last")) this.#deps.warn(lastFailed(failure, kept));
  }

  get #failure(): RaftError | undefined {
    const tasks = [this.#renewal, this.#backup];
    return tasks.find(isFailing)?.failure;
  }

  #isDue({ attempt, dueAt }: Task): boolean {
    return attempt === undefined && this.#deps.clock.now() >= dueAt;
  }

  async #renew(claimant: Claimant): Promise<void> {
    const { writer, clock } = this.#deps;
    const before = writer.scan;
    try {
      await writer.renew(claimant);
      const backup = this.#backup;
      // The target may have been emptied.
      const isMissing = writer.newestOf(this.origin) === undefined && backup.failure === undefined;
      if (this.#renewal.failure !== undefined) backup.dueAt = clock.now();
      else if (isMissing) backup.dueAt = Math.min(backup.dueAt, clock.now());
    } finally {
      this.#isInformed ||= writer.scan !== before;
    }
  }

  /** Saves the state, unless the target has it up to `index`, or gets it from another member in time. */
  async #cover(member: SavingMember, index: LogIndex): Promise<void> {
    const { clock, scope, writer } = this.#deps;
    const waiting = new Scope(clock, undefined, backupTimes.lastAttempts);
    for (let count = 1; ; count++) {
      const { claim } = await writer.check(member.claimant);
      if ((writer.newestOf(this.origin)?.index ?? 0) >= index) return;
      const announced = claim?.origin === this.origin ? claim.index : 0;
      // No older state may be saved on top, so this member depends on the other's upload.
      if (announced > member.progress().appliedIndex) throw overtakenAt(announced);
      const { failure } = this.#backup;
      const isOwnFailure = failure !== undefined && !isRace(failure);
      if (announced < index || isOwnFailure || waiting.isOverdue()) return writer.save(member);
      await scope.sleep(backoffMs(count, { firstMs: 25, longestMs: 400 }));
    }
  }

  #run(task: Task, everyMs: number, work: () => Promise<void>): Promise<RaftError | undefined> {
    const { clock } = this.#deps;
    const beganAt = clock.now();
    const attempt = async (): Promise<RaftError | undefined> => {
      const failure = (await work().catch(expected)) ?? undefined;
      this.#onOutcome(task, failure, clock.now() - beganAt);
      const pauseMs = backoffMs(task.failureCount, { firstMs: 500, longestMs: everyMs });
      task.dueAt = failure === undefined ? beganAt + everyMs : clock.now() + pauseMs;
      task.attempt = undefined;
      this.#deps.onDone();
      return failure;
    };
    return (task.attempt = attempt().catch((error: unknown) => {
      this.#deps.onBroken(error);
      return new RaftError("stopped", "the instance has failed", { cause: error });
    }));
  }

  #onOutcome(task: Task, failure: RaftError | undefined, tookMs: number): void {
    task.failure = failure;
    task.failedMs = failure === undefined ? 0 : task.failedMs + tookMs;
    task.failureCount = failure === undefined ? 0 : task.failureCount + 1;
    const lasting = this.#failure;
    if (lasting === undefined) this.#alerts.clear("failing");
    else if (this.#deps.scope.isRunning && !this.#isEnding && this.#alerts.note("failing")) {
      const reason = `the group saves no backups, because ${lasting.reason}`;
      this.#deps.warn(new RaftError(lasting.code, reason, { cause: lasting.cause }));
    }
  }
}

function newTask(): Task {
  return { dueAt: -Infinity, attempt: undefined, failureCount: 0, failedMs: 0, failure: undefined };
}

function isFailing({ failureCount, failedMs }: Task): boolean {
  return failureCount >= failureCountMin || failedMs >= failedMsMin;
}

/** Members that end together overtake one another, with a claim or with a later state. */
function isRace({ code }: RaftError): boolean {
  return code === "busy" || code === "log_lost";
}

function overtakenAt(index: LogIndex): RaftError {
  return new RaftError(
    "log_lost",
    `another has begun one at index ${index}, which has not arrived`,
  );
}

function lastDelayed({ code, reason, cause }: RaftError): RaftError {
  const delay = "this instance has yet to save its last backup, and keeps trying";
  return new RaftError(code, `${delay}, because ${reason}`, { cause });
}

function lastFailed(failure: RaftError | undefined, kept: string): RaftError {
  const why =
    failure?.reason ??
    `it has taken ${backupTimes.lastBackup / 1000} s. Use a faster target, or keep less in the state`;
  return new RaftError(
    "log_lost",
    "this instance may be the last of its group, and leaves without a backup of the latest writes, " +
      `because ${why}${kept}`,
    { cause: failure },
  );
}
