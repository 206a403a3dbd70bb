import { asError, assert, hasCode, inSection, RaftError } from "@quorate/core";
import {
  allEnded,
  defaultCallTimeoutMs,
  type FormingEvent,
  type FormingStatus,
  guarded,
  innerOf,
  type Replica,
  Scope,
  StopSignal,
  whenAborted,
} from "@quorate/runtime";
import { Backups } from "./backups.ts";
import { Departure } from "./departure.ts";
import { ReplicaFacade } from "./facade.ts";
import { guardedDisk, ignorePassingDiskError } from "@quorate/wal";
import { Folder } from "./folder.ts";
import type { Member } from "./member.ts";
import { Notices } from "./notices.ts";
import {
  type FormingSettings,
  type InstanceOptions,
  recoveryOf,
  validateInstanceOptions,
} from "./options.ts";
import { Announcer } from "./announcer.ts";
import type { InstanceParts } from "./parts.ts";
import { carryOutOrder, planOf } from "./order.ts";
import { Replicas } from "./replicas.ts";
import { checkService } from "./rules/service.ts";
import { ServiceNames } from "./rules/service-names.ts";
import { Reconciler } from "./reconciler.ts";
import { Prober } from "./prober.ts";
import { arbiterStatusOf, backupStatusOf, rewordedStatus } from "./status.ts";
import type { ContinuationPlan } from "./rules/continuation-plan.ts";

/** What the status says an instance waits for in each phase, if there is no particular obstacle. */
const usualWaits = {
  seeking: "it is looking for the other instances",
  joining: "it is catching up with the leader",
  stranded: "it is looking for its group",
} as const;

/** The state of an instance. It only moves down this list, and may skip to the end. */
type State<Query, Answer> =
  /** The folder is being opened. */
  | { readonly kind: "opening" }
  /** The instance takes its steps, and has never been ready. */
  | ({ readonly kind: "starting" } & Working<Query, Answer>)
  /** The instance has been ready. `member` is the last one that has caught up. */
  | ({ readonly kind: "ready"; readonly member: Member<Query, Answer> } & Working<Query, Answer>)
  /** No further step begins. `error` is what has ended the instance. */
  | { readonly kind: "stopped"; readonly error: unknown };

/** What exists once the folder is open. */
interface Working<Query, Answer> {
  readonly parts: InstanceParts<Query, Answer>;
  readonly reconciler: Reconciler<Query, Answer>;
}

/**
 * One of any number of equal processes that form a group by themselves. It founds a group or joins one, and
 * joins anew whenever it has to. See docs/internals/forming.md.
 *
 * Its status shows one of four phases:
 *
 * - **seeking:** the instance has no replica, and probes the candidates. It is *joining* once it has
 *   founded a group, been admitted to one, or opened the log that it already had.
 * - **joining:** the replica runs. The instance has *joined* once the replica has caught up with a leader,
 *   and, the first time, that leader sees no reason to hold up a rollout.
 * - **joined:** the instance serves calls, as a voter or as a learner.
 * - **stranded:** the replica of a joining or joined instance is leaderless, so the instance probes again.
 *   It returns to its previous phase if a leader answers, and is *seeking* if it gives up its log. An
 *   instance that holds back its answers for want of a `Permit` shows this phase too.
 *
 * In any phase, the instance can end in three stages, each of which includes those before it: `leave` hands
 * over its vote, `finish` stops its work, and `close` frees its resources. A failure frees them at once.
 */
export class Instance<Query, Answer> {
  /**
   * Resolves once the instance is a member and has caught up. Rejects as `openReplica` does, in which case
   * the instance is closed.
   */
  readonly joined: Promise<Replica<Query, Answer>>;
  readonly #options: InstanceOptions<Query, Answer>;
  readonly #settings: FormingSettings;
  readonly #facade: ReplicaFacade<Query, Answer>;
  readonly #replicas: Replicas<Query, Answer>;
  readonly #notices: Notices;
  readonly #departure: Departure<Query, Answer>;
  readonly #backups: Backups<Query, Answer> | undefined;
  readonly #service: ServiceNames;
  readonly #scope: Scope;
  /** Aborts what the current step waits for, which is an answer or the start of a replica. */
  readonly #stopped = new StopSignal();
  readonly #running: Promise<void>;
  #state: State<Query, Answer> = { kind: "opening" };

  /** Starts the instance. Throws `invalid_options` if an option is wrong. */
  constructor(given: InstanceOptions<Query, Answer>) {
    const { clock, random, endpoint, warn, callTimeoutMs = defaultCallTimeoutMs } = given;
    const { policy, zone, host, onForming } = (this.#settings = validateInstanceOptions(given));
    // The state file shares its directory with the log.
    const options = { ...given, disk: guardedDisk(given.disk) };
    const scope = (this.#scope = new Scope(clock, this.#stopped));
    const member = (): Member<Query, Answer> | undefined => this.#replicas.member;
    const common = { clock, policy, member, onBroken: (error: unknown) => this.#fail(error) };
    this.#service = new ServiceNames(options.clusterId, options.names, endpoint.namesService);
    const backups = Backups.of(options, {
      service: this.#service,
      signal: this.#stopped,
      onWatched: () => scope.wake(),
      ...common,
    });
    this.#options = options;
    this.#backups = backups;
    this.#notices = new Notices(clock, warn, guarded(clock, onForming, options.onFunctionError));
    this.#facade = new ReplicaFacade({
      onFunctionError: options.onFunctionError,
      clock,
      callTimeoutMs,
      forming: () => this.status(),
      isCutOff: () => member()?.isInTouch === false && member()?.isReplaced === false,
      leave: () => this.leave(),
      close: () => this.close(),
    });
    const { life, gate } = this.#facade;
    const onLeft = (): void => this.#emit("left");
    this.#departure = new Departure({ life, scope, backups, warn, onLeft, ...common });
    this.#replicas = new Replicas({ ...options, signal: this.#stopped }, this.#facade, {
      ...{ random, gate, ...common },
      address: () => endpoint.address,
      about: () => ({
        zone,
        host,
        name: options.processName,
        lasts: policy.dataDirLasts,
        policy: policy.kind,
        targetSetting: backups?.setting,
        address: endpoint.address,
        isStarting: this.#state.kind !== "ready",
        isLeaving: this.#departure.isLeaving,
        awaitsReplacement: this.#departure.isEvicted,
        isOrdered: this.#working?.parts.own.order === "resume",
      }),
      otherOrigin: () => this.#working?.reconciler.otherOrigin,
      backup: (before) => backups?.report(before),
      target: backups,
      onClaimDue: () => backups?.wake(),
      onReceipt: () => {
        if (this.#newlyJoined !== undefined) scope.wake();
      },
    });
    let running = Promise.resolve();
    this.joined = new Promise((resolve, reject) => {
      running = this.#run(() => resolve(this.#facade)).then(reject);
    });
    this.#running = running;
  }

  /** Returns the status of the instance. This works from the start, also while there is no replica. */
  status(): FormingStatus {
    const { member } = this.#replicas;
    const { instances = [], otherOrigin } = member?.roster ?? {};
    const hasJoined = this.#state.kind === "ready" && this.#state.member === member;
    let phase: FormingStatus["phase"] = hasJoined || this.#newlyJoined ? "joined" : "joining";
    if (member === undefined) phase = "seeking";
    else if (
      member.contact === "leaderless" ||
      (this.#facade.life.isHeldBack && member.reporter.isCaughtUp)
    ) {
      phase = "stranded";
    }
    const status: FormingStatus = {
      phase,
      waitsFor: phase === "joined" ? undefined : (this.#notices.waitsFor ?? usualWaits[phase]),
      isLeaving: this.#departure.isLeaving,
      ...arbiterStatusOf(member, this.#settings.policy),
      recovery: recoveryOf(this.#settings, this.#options.givenMayFound),
      instances,
      otherOrigin: this.#working?.reconciler.otherOrigin ?? otherOrigin,
      ...backupStatusOf(member, this.#options.clock),
      eventCounts: this.#notices.eventCounts,
    };
    const { reword } = this.#options;
    return reword === undefined ? status : rewordedStatus(status, reword);
  }

  /** Says what `continue` would do now. This works from the start, and changes nothing. */
  planContinuation(): ContinuationPlan {
    const plan = planOf(this.#working?.parts);
    return { ...plan, summary: this.#options.reword?.(plan.summary) ?? plan.summary };
  }

  /**
   * Orders a group that waits to go on, at the risks that `planContinuation` names. Resolves once this
   * instance serves, or at once if there is nothing to order. Rejects with `unavailable` if an order would
   * not help, with `busy` while another is in force, and with `deadline_exceeded` or `stopped` if it has
   * not succeeded.
   */
  continue(): Promise<void> {
    return carryOutOrder(this.#working?.parts, () => this.status());
  }

  /**
   * Records that the platform is ending this instance. If it is among the last that have the data, leaving
   * then waits for a replacement that has yet to start. Call this before `leave`.
   */
  evict(): void {
    this.#departure.isEvicted = this.#options.expectsReplacements === true;
  }

  /**
   * Hands over the instance's vote for good. The instance remains a usable member until it is closed.
   * Resolves once the process may end, or nothing more can be done for the group. Never rejects, and is
   * safe to call again.
   */
  leave(): Promise<void> {
    return this.#departure.leave();
  }

  /**
   * Leaves, for a process that ends right afterwards. The instance also stops its jobs and closes its
   * sessions, as far as that takes only a moment. If its log was deleted, it saves its state. Never rejects,
   * and is safe to call again.
   */
  async finish(): Promise<void> {
    await this.#departure.finish();
    await innerOf(this.#replicas.member?.replica).fileWatch?.finish();
  }

  /** Leaves the group and frees all resources. It is safe to call again. */
  async close(): Promise<void> {
    await this.finish();
    this.#stop(new RaftError("closed", "the instance was closed before it had joined"));
    await this.#running;
  }

  get #working(): Working<Query, Answer> | undefined {
    return "parts" in this.#state ? this.#state : undefined;
  }

  /** The current member, if it can serve, and the instance has yet to say so. */
  get #newlyJoined(): Member<Query, Answer> | undefined {
    const [{ member }, state] = [this.#replicas, this.#state];
    if (member === undefined || !member.gate.isOpen) return undefined;
    // Only the first member of an instance decides its readiness, and so waits until a rollout may go on.
    if (state.kind !== "ready") return member.reporter.mayBeReady ? member : undefined;
    return member !== state.member && member.reporter.isCaughtUp ? member : undefined;
  }

  /** Takes steps until the instance stops, frees its resources, and resolves with what has ended it. */
  async #run(onJoined: () => void): Promise<unknown> {
    const { disk, endpoint, signal, names = [] } = this.#options;
    const abort = (): void => {
      if (this.#state.kind === "ready") return;
      this.#fail(new RaftError("aborted", "the start was aborted", { cause: signal?.reason }));
    };
    const unlisten = signal && whenAborted(signal, abort);
    let working: Working<Query, Answer> | undefined;
    try {
      const folder = await Folder.open(disk, () => ({ address: endpoint.address, names }));
      if (signal?.aborted === true) abort();
      if (folder.hasLostLog) this.#options.warn(lostLogWarning());
      if (folder.state.kind === "member") checkService(folder.state.names, names);
      const parts = this.#partsWith(folder);
      const reconciler = new Reconciler(parts, {
        onBroken: (error) => this.#fail(error),
        isReady: () => this.#state.kind === "ready",
      });
      working = { parts, reconciler };
      if (this.#state.kind === "opening") this.#state = { kind: "starting", ...working };
      await endpoint.open((question) => reconciler.answer(question));
      this.#backups?.run().catch((error: unknown) => this.#fail(error));
      while (this.#scope.isRunning) {
        // A member whose log was deleted must not continue its group, or join another.
        const isDeleted =
          innerOf(this.#replicas.member?.replica).fileWatch?.trouble?.isDeleted === true;
        if (isDeleted) await this.#replicas.checkFiles();
        const pauseMs = await reconciler.next();
        await this.#observe(working, onJoined);
        await this.#scope.idle(pauseMs);
      }
    } catch (error) {
      this.#fail(error);
      // The replica may have its state to save first.
      if (this.#scope.isRunning) await this.#scope.within<void>(Infinity, () => () => {});
    }
    unlisten?.();
    await this.#end(working);
    assert(this.#state.kind === "stopped", "the steps end only when the instance stops");
    return this.#state.error;
  }

  #partsWith(folder: Folder): InstanceParts<Query, Answer> {
    const [options, replicas, scope] = [this.#options, this.#replicas, this.#scope];
    const { clock, endpoint } = options;
    const { policy } = this.#settings;
    const own: Announcer<Query, Answer> = new Announcer(
      options,
      folder,
      replicas,
      () => prober,
      this.#backups?.watcher,
    );
    const prober: Prober = new Prober({
      clock,
      endpoint,
      own,
      service: this.#service,
      trustsDiscovery: policy.kind !== "folders",
      signal: this.#stopped,
      onChanged: () => scope.wake(),
    });
    const isRunning = (): boolean => scope.isRunning;
    return {
      options,
      settings: this.#settings,
      folder,
      replicas,
      notices: this.#notices,
      prober,
      own,
      policy,
      isLeaving: () => this.#departure.isLeaving,
      wake: () => scope.wake(),
      backups: this.#backups,
      isRunning,
    };
  }

  async #observe(working: Working<Query, Answer>, onJoined: () => void): Promise<void> {
    const member = this.#newlyJoined;
    if (member === undefined) return;
    // The log of a removed member only takes up disk space, and is deleted with the next one at the latest.
    await working.parts.folder.dropRemoved().catch(ignorePassingDiskError);
    if (this.#state.kind === "stopped") return;
    assert(this.#state.kind !== "opening", "an instance is ready only after it has started");
    this.#state = { kind: "ready", member, ...working };
    this.#replicas.resume();
    this.#emit("joined");
    onJoined();
  }

  #emit(kind: "joined" | "left"): void {
    const { member } = this.#replicas;
    if (member === undefined) return;
    const event: FormingEvent = { kind, origin: member.network.origin, id: member.replica.id };
    this.#notices.emit(event);
  }

  #fail(cause: unknown): void {
    const stop = (): void =>
      this.#stop(cause, hasCode(cause, "aborted") ? undefined : asError(cause));
    // The instance's own files may be the first to show that the directory was deleted.
    const checking = hasCode(cause, "storage_failed") ? this.#replicas.checkFiles() : undefined;
    if (checking === undefined) stop();
    else void allEnded([checking]).then(stop);
  }

  /** Rejects `joined` with `error` unless it has resolved, and tells the application of any `failure`. */
  #stop(error: unknown, failure?: Error): void {
    if (this.#state.kind === "stopped") return;
    this.#state = { kind: "stopped", error };
    this.#stopped.abort();
    this.#facade.end(failure);
  }

  async #end(working: Working<Query, Answer> | undefined): Promise<void> {
    await working?.reconciler.idle();
    await this.#replicas.close();
    await working?.parts.folder.idle();
    await this.#backups?.watchFile.idle();
    this.#facade.gate.stop();
    await this.#options.endpoint.close();
    await this.#options.onEnded?.();
  }
}

function lostLogWarning(): RaftError {
  const message =
    "the data directory of this instance belongs to a member, but the files of its log are gone, so the " +
    "instance starts without its data. It gets the data again if its group still runs";
  return inSection("the-data-directory-was-deleted", new RaftError("log_lost", message));
}
