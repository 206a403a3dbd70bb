import { asError, assert, expected, ignoreError, none, RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  type Clock,
  innerOf,
  type InstanceLife,
  type ReplicaEvent,
  Scope,
  whenAborted,
} from "@quorate/runtime";
import { type Admin, blankAdmin } from "@quorate/store";
import type { RunningMember } from "../assembly/store.ts";
import type { ExitStage } from "../front/platform.ts";
import type { Link, Remote } from "../link/link.ts";
import type { ApplicationProtocol, Facts, Handle, LifeProtocol, Outline } from "./protocol.ts";
import { serveCalls } from "./serve-member.ts";

/** The ways in which an instance ends. None of them rejects. */
export type Departing = Record<"evict" | "leave" | "finish" | "close", () => Promise<void> | void>;

/** What a server offers to the function that starts its member. */
export interface MemberStart {
  /** Aborts if the application gives up the start. */
  readonly signal: AbortSignalLike | undefined;
  /** Passes a warning on to the application. */
  readonly warn: (warning: unknown) => void;
  /** Call this as soon as there is an instance, so that it can leave while it is still joining. */
  readonly onInstance: (instance: Departing) => void;
  /**
   * For the member's companion. If the application is about to get answers, this calls `then` only after an
   * iteration of the application's event loop, in which it can make its next writes.
   */
  readonly afterProposers: (then: () => void) => void;
}

/**
 * How long the announcement of a commit waits for an iteration of the application's event loop, in
 * milliseconds.
 */
const iterationMsMax = 5;

/** How long an exiting process waits for its last calls and for a handover, in milliseconds. */
const lastCallsMs = 3000;
const handOverMs = 500;

/** The member's side of a link to its application. It starts one member, when the application asks. */
export class MemberServer<Request> {
  readonly #link: Link;
  readonly #remote: Remote<ApplicationProtocol>;
  readonly #clock: Clock;
  readonly #holds = new Map<Handle, () => void>();
  /** Resolves with the instance, or with undefined once it is clear that there will be none. */
  readonly #instance: Promise<Departing | undefined>;
  #running:
    | (RunningMember & { readonly life: InstanceLife | undefined; readonly facts: () => Facts })
    | undefined;
  /** What the application was last told. */
  #outline: Outline | undefined;
  #admin: Admin = blankAdmin;
  #memberCount = 0;
  #isAwaitingIteration = false;
  #ending: Promise<void> | undefined;
  /** Undefined until the process exits. */
  #exit: { stageCount: number; readonly warnings: Error[] } | undefined;

  constructor(
    link: Link,
    clock: Clock,
    start: (request: Request, offered: MemberStart) => Promise<RunningMember>,
  ) {
    let onInstance: (instance?: Departing) => void = () => {};
    this.#link = link;
    this.#remote = link.remote();
    this.#clock = clock;
    this.#instance = new Promise((resolve) => (onInstance = resolve));
    link.beforeSend(() => this.#tellChanges());
    link.serve<LifeProtocol<Request>>({
      open: async ([request], { signal }) => {
        const offered = {
          signal,
          warn: (warning: unknown) => this.#warn(asError(warning)),
          onInstance,
          afterProposers: (then: () => void) => this.#afterIteration(then),
        };
        return this.#serve(await start(request, offered).finally(() => onInstance()));
      },
      hold: ([handle, activity]) => {
        if (this.#running !== undefined) this.#holds.set(handle, this.#running.hold(activity));
      },
      release: ([handle]) => {
        this.#holds.get(handle)?.();
        this.#holds.delete(handle);
      },
      depart: async ([how]) => (await this.#instance)?.[how](),
      close: async ([what]) => {
        try {
          await this.#running?.[what].close();
        } finally {
          await this.#end();
        }
      },
      part: async () => {
        // The member refuses the earlier calls of this batch by promises, whose answers must leave first.
        await new Promise<void>((resolve) => clock.defer(() => link.whenWindowOpen(resolve)));
        assert(this.#running !== undefined, "only a member that has run says that it has ended");
        return this.#running.facts();
      },
      exit: ([stage]) => void this.#onExit(stage),
      exitProgress: () => ({
        isDone: (this.#exit?.stageCount ?? 0) === 0,
        warnings: this.#exit?.warnings.splice(0) ?? [],
      }),
    });
  }

  #serve(running: RunningMember): Facts {
    const { member, replica, stopped } = running;
    const life = innerOf(replica).life;
    const facts = serveCalls(this.#link, running);
    this.#running = { ...running, life, facts };
    this.#memberCount = replica.members.list().members.length;
    member.onAdmin(() => this.#tellChanges());
    replica.subscribe((event) => this.#onEvent(event));
    life?.heldBackListeners?.add(() => this.#tellChanges());
    life?.onEnding(() =>
      this.#exit === undefined ? this.#remote.call("stopWork", []) : this.#untilIdle(),
    );
    life?.sessions.add({
      close: async ({ timeoutMs }) => {
        const closing = this.#remote.call("closeSessions", [timeoutMs]);
        await new Scope(this.#clock).within(2 * timeoutMs, closing);
      },
    });
    // The application must have heard that the member is open before it hears that it has stopped.
    this.#clock.defer(() =>
      stopped.aborted ? this.#onStopped() : whenAborted(stopped, () => this.#onStopped()),
    );
    this.#tellChanges();
    return facts();
  }

  #onEvent(event: ReplicaEvent): void {
    if (event.kind === "members-changed") {
      this.#memberCount = this.#running?.replica.members.list().members.length ?? 0;
    }
    this.#tellChanges();
    const isFinal = event.kind === "failed" || event.kind === "removed";
    // Other events may be dropped while the application is blocked, but `whileLeader` depends on these.
    const isOfOwnLeadership =
      event.kind === "role-changed" && (event.role === "leader" || event.reason !== undefined);
    if (isFinal || isOfOwnLeadership) this.#remote.tell("onEvent", [event]);
    else this.#remote.notify("onEvent", [event]);
  }

  #afterIteration(then: () => void): void {
    if (!this.#link.isAnswering || this.#isAwaitingIteration) return then();
    this.#isAwaitingIteration = true;
    const iteration = this.#remote
      .waitFor("takeTurn", [])
      .then(() => (this.#isAwaitingIteration = false), ignoreError);
    // The writes that come with the answer reach the replica within this iteration of the event loop.
    void new Scope(this.#clock)
      .within(iterationMsMax, iteration)
      .then(() => this.#clock.defer(then));
  }

  #warn(warning: Error): void {
    if (this.#exit === undefined) this.#remote.notify("onWarning", [warning]);
    else this.#exit.warnings.push(warning);
  }

  /** Tells the application what has changed among the facts that it keeps. */
  #tellChanges(): void {
    if (this.#running === undefined) return;
    const { member, replica, life } = this.#running;
    const told = this.#outline;
    const isHeldBack = life?.isHeldBack === true;
    const isSame =
      told?.id === replica.id &&
      told.isHeldBack === isHeldBack &&
      told.memberCount === this.#memberCount &&
      told.life?.originCount === life?.originCount &&
      told.life?.isRejoining === life?.isRejoining;
    if (!isSame) {
      const state = life && { originCount: life.originCount, isRejoining: life.isRejoining };
      this.#outline = { id: replica.id, memberCount: this.#memberCount, life: state, isHeldBack };
      this.#remote.tell("onOutline", [this.#outline]);
    }
    if (member.admin !== this.#admin) this.#remote.tell("onAdmin", [(this.#admin = member.admin)]);
  }

  #onStopped(): void {
    this.#remote.tell("onStopped", []);
    // An instance releases everything by itself. A fixed member keeps its directory until it is closed.
    if (this.#running?.life !== undefined) void this.#end();
  }

  #end(): Promise<void> {
    const end = async (): Promise<void> => {
      await this.#running?.replica.close().catch(ignoreError);
      // A call shows the error with which the member refuses all calls from now on.
      const refusal = await this.#running?.member.range({ key: "\0" }).catch(expected);
      const error =
        refusal instanceof RaftError ? refusal : new RaftError("closed", "the store is closed");
      this.#remote.tell("onEnded", [error]);
    };
    return (this.#ending ??= end());
  }

  async #onExit(stage: ExitStage): Promise<void> {
    const exit = (this.#exit ??= { stageCount: 0, warnings: [] });
    exit.stageCount += 1;
    this.#link.abandon(new RaftError("closed", "the application is exiting"));
    await Promise.all([this.#untilIdle(), stage === "work" && this.#handOver()]);
    exit.stageCount -= 1;
  }

  /** Lets an instance leave its group, and a member that leads hand over its leadership. Never rejects. */
  async #handOver(): Promise<void> {
    const instance = await new Scope(this.#clock).within(handOverMs, this.#instance);
    // An instance whose directory lasts stays a voter, and so may still lead afterwards.
    await instance?.finish();
    const replica = this.#running?.replica;
    // A member whose log was deleted may be saving the last copy of the data.
    await innerOf(replica).fileWatch?.finish();
    const status = replica?.status();
    if (status?.role !== "leader" || status.voters.length < 2) return;
    await replica?.transferLeadership(undefined, { timeoutMs: handOverMs }).catch(expected);
  }

  /** Waits until the application's calls have been carried out, as long as there is a leader to do that. */
  async #untilIdle(): Promise<void> {
    const scope = new Scope(this.#clock, undefined, lastCallsMs);
    const isLed = (): boolean => (this.#running?.replica.status().leader ?? none) !== none;
    // In a handover, there is no leader for a moment.
    const leaderless = new Scope(this.#clock, undefined, handOverMs);
    while (!this.#link.isIdle && !scope.isOverdue() && (!leaderless.isOverdue() || isLed())) {
      await scope.sleep(2);
    }
  }
}
