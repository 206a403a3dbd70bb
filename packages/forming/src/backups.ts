import { expected, hasCode, inSection, type LogIndex, none, RaftError } from "@quorate/core";
import { type AbortSignalLike, Scope, shortOrigin } from "@quorate/runtime";
import { SerialQueue } from "@quorate/wal";
import { crc32c, encodeUtf8 } from "@quorate/wire";
import { Claims, toRead } from "./backup/claims.ts";
import { backupTimes } from "./backup/limits.ts";
import { Restorer } from "./backup/restorer.ts";
import type { Service, TargetScan } from "./backup/rights.ts";
import { type BackupReport, Saver, type SaverDeps, type SavingMember } from "./backup/saver.ts";
import { type BackupTarget, GuardedTarget, isOutage } from "./backup/target.ts";
import { WatchFile } from "./backup/watch-file.ts";
import { Watcher } from "./backup/watcher.ts";
import { BackupWriter } from "./backup/writer.ts";
import type { Member } from "./member.ts";
import { formatsOf, type InstanceOptions } from "./options.ts";
import type { Policy } from "./rules/policy.ts";

/** What the backups need from their instance. */
export interface BackupsDeps<Query, Answer> {
  readonly service: Service;
  /** Aborts when the instance stops. */
  readonly signal: AbortSignalLike;
  readonly policy: Policy;
  /** Called when the watcher has read the target. */
  onWatched(): void;
  member(): Member<Query, Answer> | undefined;
  onBroken(error: unknown): void;
}

/** How often an instance polls, in milliseconds: usually, as a leader, and while it leaves. */
const calmMs = 1000;
const leaderMs = 250;
const leavingMs = 25;
/** The pause between two backups of an instance that is leaving, and may be killed at any moment. */
const againMs = 1000;
/** The pause after such a backup has failed for good. */
const afterFailureMs = 30_000;
/** How long the snapshot for a backup may take, in milliseconds. */
const snapshotMs = 300_000;

/**
 * The part of an instance that uses its backup target. Without a leader, it watches the newest claim. As the
 * leader, it renews that claim and saves the state at intervals. It also saves as the last instance when it
 * leaves, and when its group gives way. See packages/forming/FORMAT.md.
 */
export class Backups<Query, Answer> {
  readonly restorer: Restorer;
  readonly watcher: Watcher;
  readonly watchFile: WatchFile;
  /** The checksum of the instance's setting for the target. */
  readonly setting: number;
  /** Lists the target, and reads its newest claim. */
  readonly scan: () => Promise<TargetScan>;
  readonly #options: InstanceOptions<Query, Answer>;
  readonly #deps: BackupsDeps<Query, Answer>;
  readonly #saving: SaverDeps;
  /** Ends when the instance stops, or has made its last backup. */
  readonly #loop: Scope;
  #saver: Saver | undefined;
  readonly #asides = new SerialQueue();
  /** The last member whose state was put aside, or did not have to be. */
  #aside: Member<Query, Answer> | undefined;
  /** The backup that a leaving instance has begun, because nobody stays. */
  #atLeave: Promise<unknown> | undefined;
  /** When that backup may be repeated. It is infinite while one is under way. */
  #againAt = Number.NEGATIVE_INFINITY;
  #isLeaving = false;

  /** Returns undefined if the instance has no backup target. */
  static of<Query, Answer>(
    options: InstanceOptions<Query, Answer>,
    deps: BackupsDeps<Query, Answer>,
  ): Backups<Query, Answer> | undefined {
    return options.backupTarget && new Backups(options.backupTarget, options, deps);
  }

  private constructor(
    given: BackupTarget,
    options: InstanceOptions<Query, Answer>,
    deps: BackupsDeps<Query, Answer>,
  ) {
    const { clock, disk } = options;
    const warn = (error: RaftError): void => options.warn(inSection("backups-fail", error));
    const { policy, service } = deps;
    const target = new GuardedTarget(given, clock, deps.signal);
    const common = { clock, target, service, policy, warn };
    const claims = new Claims(common);
    const formatNewest = (): number => formatsOf(options).newest;
    const formatUsed = (): number => formatsOf(options).used;
    this.restorer = new Restorer({ claims, formatNewest, ...common });
    this.setting = crc32c(encodeUtf8(options.backupSetting ?? "", Infinity));
    const file = (this.watchFile = new WatchFile(disk, this.setting, deps));
    this.watcher = new Watcher({ clock, claims, restorer: this.restorer, policy, file });
    this.scan = () => claims.scan();
    this.#options = options;
    this.#deps = deps;
    this.#loop = new Scope(clock, deps.signal);
    this.#saving = {
      writer: new BackupWriter({ claims, disk, formatUsed, ...common }),
      scope: new Scope(clock, deps.signal),
      intervalMs: policy.backupIntervalMs,
      renewalMs: policy.renewalMs,
      directoryLasts: policy.dataDirLasts || policy.kind === "folders",
      onDone: () => this.wake(),
      onBroken: (error) => deps.onBroken(error),
      ...common,
    };
  }

  /** Does the work that is due until the instance stops, and then resolves. */
  async run(): Promise<void> {
    const { clock } = this.#options;
    // Most instances find a leader at once, and never have to read the target.
    let watchAt = clock.now() + backupTimes.scan;
    for (let pauseMs = calmMs; this.#loop.isRunning; await this.#loop.idle(pauseMs)) {
      const member = this.#deps.member();
      pauseMs = this.#isLeaving ? leavingMs : member?.isLeader === true ? leaderMs : calmMs;
      if (member?.isReplaced === false) this.#poll(member);
      if (member?.isInTouch === true || member?.contact === "admitted") this.watcher.forget();
      else if (clock.now() >= watchAt) {
        watchAt = Infinity;
        this.#watch(member).then(
          () => (watchAt = clock.now() + calmMs / 2),
          (error: unknown) => this.#deps.onBroken(error),
        );
      }
    }
  }

  /** Polls at once. */
  wake(): void {
    this.#loop.wake();
  }

  /** Saves the state of `member`, whose group gives way, before it is closed. Warns if that fails. */
  async putAside(member: Member<Query, Answer>): Promise<void> {
    const { clock, scope } = this.#saving;
    const attempts = new Scope(clock, this.#deps.signal, backupTimes.lastAttempts);
    const saving = attempts.retry(() => this.#putAside(member), { firstMs: 100, longestMs: 500 });
    const result = await scope.within(
      backupTimes.lastBackup,
      saving.then(() => true, expected),
    );
    if (result !== true && scope.isRunning) this.#options.warn(notPutAside(member.network.origin));
  }

  /** Returns what the leader tells its members, given what they were told `before`. */
  report(before: BackupReport | undefined): BackupReport {
    const isCurrent = this.#saver?.origin === this.#deps.member()?.network.origin;
    return (isCurrent ? this.#saver?.report(before) : undefined) ?? before ?? {};
  }

  /** Call this when the instance begins to leave. It saves the state for as long as nobody stays. */
  onLeaving(): void {
    this.#isLeaving = true;
    this.#loop.wake();
  }

  /** Resolves once the backup of a leaving instance is done, if it needs one. Never rejects. */
  async afterLeaving(): Promise<void> {
    const member = this.#deps.member();
    if (member !== undefined && !isRelieved(member)) this.#atLeave ??= this.#saveLast(member);
    await this.#atLeave;
  }

  /**
   * Saves what has changed since the instance began to leave, if it may be the last. Never rejects, and resolves
   * with whether the whole group is ending, and the target has both its final backup and this member's end.
   */
  async finish(): Promise<boolean> {
    const member = this.#deps.member();
    this.#isLeaving = false;
    const mayBeLast = member !== undefined && (member.lease.isClosing || !isRelieved(member));
    // The last backup must have every write that was acknowledged, so none may follow it.
    if (mayBeLast && (member.lease.isClosing || this.#saverOf(member) !== undefined)) member.end();
    // The member may still commit more, but nobody learns of that, and its last backup may lack it.
    const commitIndex = member?.replica.status().commitIndex ?? none;
    const isSaved = mayBeLast && (await this.#saveLast(member));
    this.#loop.stop();
    return isSaved && member.lease.isClosing && (await this.#end(member, commitIndex));
  }

  /**
   * Adds `member` to the voters that have ended. Without that, the next group waits for the claim to lapse.
   * Resolves with whether it has succeeded.
   */
  async #end(member: Member<Query, Answer>, commitIndex: LogIndex): Promise<boolean> {
    const { clock, writer } = this.#saving;
    const scope = new Scope(clock, this.#deps.signal, backupTimes.release);
    const ending = scope.retry(() => writer.end(member.lease, commitIndex), {
      // The voters end one after another, so each may lose a race against all the others.
      shouldRetry: (error, count) => hasCode(error, "busy") || isOutage(error) || count < 3,
      firstMs: 5,
      longestMs: 100,
    });
    const hasEnded = ending.then(() => true, expected);
    return (await scope.within(scope.leftMs, hasEnded)) === true;
  }

  /** Makes one attempt to save the state of `member`, unless the target or the next group has it. */
  #putAside(member: Member<Query, Answer>): Promise<void> {
    const { writer } = this.#saving;
    return this.#asides.take(async () => {
      const [{ origin }, { appliedIndex: index }] = [member.network, member.replica.status()];
      if (member === this.#aside || index === none) return;
      if (!(await writer.has({ origin, index }))) {
        this.#options.warn(putAside(origin, await writer.putAside(savingMemberOf(member))));
      }
      this.#aside = member;
    });
  }

  async #watch(member: Member<Query, Answer> | undefined): Promise<void> {
    const result = await this.watcher.poll();
    this.#deps.onWatched();
    if (result instanceof RaftError || member === undefined || member !== this.#deps.member()) {
      return;
    }
    member.lease.succession.onScan(result.scan);
    if (member.isReplaced) await this.#putAside(member).catch(expected);
  }

  #poll(member: Member<Query, Answer>): void {
    // The member may have taken itself for replaced, and have acknowledged more since.
    if (member.gate.isOpen) this.#aside = undefined;
    this.#saverOf(member)?.poll(savingMemberOf(member));
    const { clock } = this.#options;
    if (!this.#isLeaving || clock.now() < this.#againAt) return;
    // Without a majority, the roster may name members that have just died.
    if (stayersOf(member).length > 0 && member.reachesMajority) return;
    this.#againAt = Infinity;
    this.#atLeave = this.#saveLast(member).then((isSaved) => {
      this.#againAt = clock.now() + (isSaved ? againMs : afterFailureMs);
      return isSaved;
    });
  }

  async #saveLast(member: Member<Query, Answer>): Promise<boolean> {
    const saver = member.isReplaced ? undefined : this.#saverOf(member);
    const isSaved = (await saver?.saveLast(savingMemberOf(member))) ?? false;
    // The attempt may have been the first to see the claim of a successor.
    if (member.isReplaced) await this.putAside(member);
    return isSaved;
  }

  /** Returns undefined for a member that has yet to get the state of its group. */
  #saverOf(member: Member<Query, Answer>): Saver | undefined {
    const { origin } = member.network;
    if (origin === "" || !(member.reporter.isCaughtUp || member.isLeader)) return undefined;
    if (this.#saver?.origin !== origin) this.#saver = new Saver(origin, this.#saving);
    return this.#saver;
  }
}

function putAside(origin: string, name: string): RaftError {
  const reason =
    `the group ${shortOrigin(origin)} gives way to another, which may lack some of its writes. Its state ` +
    `stays in the backup target as ${name} until you remove it. ${toRead}`;
  return inSection("there-are-two-groups", new RaftError("log_lost", reason));
}

function notPutAside(origin: string): RaftError {
  const reason =
    `the group ${shortOrigin(origin)} gives way to another, and this instance cannot save its state to the ` +
    "backup target. If you may need its last writes, copy its data directory now";
  return inSection("there-are-two-groups", new RaftError("log_lost", reason));
}

/** Returns the other members that have the state and are not leaving, as far as the leader has said. */
function stayersOf<Query, Answer>({ roster, replica }: Member<Query, Answer>): unknown[] {
  // A leader has all that is committed, even if it has restarted too lately to count as healthy.
  const { leader } = replica.status();
  return roster.instances.filter(
    ({ id, health, isLeaving }) =>
      id !== replica.id && (health === "healthy" || id === leader) && !isLeaving,
  );
}

/**
 * Whether a leader has let `member` go, and others stay. Without that permission, the roster may be out of
 * date.
 */
function isRelieved<Query, Answer>(member: Member<Query, Answer>): boolean {
  return member.reporter.mayGo && stayersOf(member).length > 0;
}

function savingMemberOf<Query, Answer>(member: Member<Query, Answer>): SavingMember {
  const { replica, network, lease } = member;
  return {
    claimant: lease,
    isLeader: lease.holder?.mayClaim === true,
    owesClaim: lease.holder?.owesClaim === true,
    restoredRound: lease.holder?.restoredRound,
    isNaming: () => lease.holder?.isNaming === true,
    isRelieved: () => !network.isCut && isRelieved(member),
    takeSnapshot: () =>
      replica.snapshot({ timeoutMs: snapshotMs }).catch((cause: unknown) => {
        const { code, reason } = expected(cause);
        throw new RaftError(code, `this instance cannot take a snapshot: ${reason}`, { cause });
      }),
    progress() {
      const { appliedIndex, commitIndex, last } = replica.status();
      return {
        appliedIndex,
        isComplete: appliedIndex >= (network.isCut ? commitIndex : last.index),
      };
    },
  };
}
