import { asError, assert, expected, hasCode, ignoreError, none, RaftError } from "@quorate/core";
import {
  type AbortSignalLike,
  Alerts,
  commandBytesDefault,
  Events,
  InstanceLife,
  lastEventsOfLeader,
  type ReplicaStatus,
} from "@quorate/runtime";
import { Activities, type Activity, blankAdmin, StoreMember, WatchBudget } from "@quorate/store";
import type { RunningMember } from "../assembly/store.ts";
import type { Aborter, ExitStage, StorePlatform } from "../front/platform.ts";
import type { Link, Remote } from "../link/link.ts";
import { silentSeconds } from "../link/watchdog.ts";
import { RemoteFacts } from "./facts.ts";
import { RemoteHolds } from "./holds.ts";
import { RemoteMember } from "./member.ts";
import type {
  ApplicationProtocol,
  LifeProtocol,
  Outline,
  ReplicaProtocol,
  StoreProtocol,
} from "./protocol.ts";
import { RemoteReplica } from "./replica.ts";
import type { RemoteStoreDeps } from "./store.ts";
import { SharedReads } from "./shared-reads.ts";
import { WriteQueue } from "./write-queue.ts";

/** How often an exiting process asks how far its member is, in milliseconds. */
export const exitPollMs = 2;

/**
 * Returns how long a stage of an exit takes at most, in milliseconds, if an instance may take `leaveMs` to
 * leave its group. That is a little longer than the member's own limits.
 */
export function stageMsMax(stage: ExitStage, leaveMs: number): number {
  return stage === "work" ? leaveMs + 2000 : 4000;
}

/** What the application's side of a link needs from its process. */
export interface ConnectionPorts extends Pick<StorePlatform, "clock" | "newAbortController"> {
  readonly warn: (warning: Error) => void;
  /** Whether the process may end by itself while nothing is in progress and the group has one member. */
  readonly mayEnd: boolean;
  /** Whether the process may end at any time, since all its own calls come through a client. */
  readonly isStandIn?: boolean | undefined;
  /** Ends the member's thread, and releases what this thread holds for it. Called once. Never rejects. */
  readonly release: () => Promise<void>;
  /** The option `raft.commandBytesMax` of the member. */
  readonly commandBytesMax?: number | undefined;
  /** The option `callTimeoutMs` of the member. */
  readonly callTimeoutMs?: number | undefined;
  readonly onCollected?: RemoteStoreDeps["onCollected"];
}

/**
 * The application's side of a link to its member. It is *opening* until the member runs, and *stopped*
 * once the replica is. It has *ended* when the member has released everything, or its thread has died.
 */
export class MemberConnection<Request> {
  readonly #link: Link;
  readonly #remote: Remote<LifeProtocol<Request>>;
  readonly #ports: ConnectionPorts;
  readonly #activities: Activities;
  readonly #holds: RemoteHolds;
  readonly #writes: WriteQueue;
  readonly #stopping: Aborter;
  readonly #events: Events;
  readonly #life = new InstanceLife();
  readonly #exitCalls: Record<ExitStage, Set<() => void>> = { work: new Set(), leases: new Set() };
  #outline: Outline = { id: none, memberCount: 0, life: undefined, isHeldBack: false };
  #admin = blankAdmin;
  /** The role that the member has last reported. If its thread dies, nobody else can report the end of it. */
  #lastRole: Pick<ReplicaStatus, "role" | "term"> | undefined;
  /** Undefined while the connection is opening. */
  #open: { readonly facts: RemoteFacts; readonly member: RemoteMember } | undefined;
  #letProcessEnd: (() => void) | undefined;
  #lastHandle = 0;
  /** When the member last answered an exiting process. */
  #heardAt: number | undefined;
  #ending: Promise<void> | undefined;

  constructor(link: Link, ports: ConnectionPorts) {
    const silences = new Alerts({ clearsAfterMs: 60_000 }, ports.clock);
    this.#link = link;
    this.#remote = link.remote();
    this.#ports = ports;
    this.#activities = new Activities(ports.clock);
    if (ports.isStandIn === true) this.#activities.end();
    this.#holds = new RemoteHolds(link, ports.clock);
    this.#writes = new WriteQueue(ports.clock, ports.callTimeoutMs, (refusingMs) =>
      link.remote<ReplicaProtocol>().notify("noteOverload", [refusingMs]),
    );
    this.#stopping = ports.newAbortController();
    this.#events = new Events(
      ports.clock,
      () => false,
      (error) => ports.warn(asError(error)),
    );
    link.watch((error) => silences.note("silence") && ports.warn(error));
    link.serve<ApplicationProtocol>({
      onOutline: ([outline]) => this.#onOutline(outline),
      onAdmin: ([admin]) => {
        this.#admin = admin;
        this.#open?.member.onAdminChanged();
      },
      onEvent: ([event]) => {
        if (event.kind === "role-changed") this.#lastRole = event;
        this.#events.emit(event);
      },
      onWarning: ([warning]) => ports.warn(warning),
      onStopped: () => this.#stop(),
      onEnded: ([error]) => void this.#end(error, this.#open !== undefined),
      takeTurn: () => {},
      stopWork: () => this.#life.stopWork(),
      closeSessions: ([timeoutMs]) => this.#life.closeSessions(timeoutMs),
    });
  }

  /** Whether `open` has resolved. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** Starts the member. If that fails, the connection has ended by the time that the promise rejects. */
  async open(request: Request, signal?: AbortSignalLike): Promise<RunningMember> {
    const release = this.#activities.hold("waiting");
    try {
      const facts = await this.#remote.waitFor("open", [request], signal);
      this.#lastRole ??= facts.replicaStatus;
      return this.#running(new RemoteFacts(this.#link, this.#ports.clock, facts));
    } catch (error) {
      await this.#end(new RaftError("closed", "the store could not be opened"), false);
      throw error;
    } finally {
      release();
    }
  }

  /** Calls a method of the member's instance, even while it is joining. Never rejects. */
  async depart(how: "evict" | "leave" | "finish" | "close"): Promise<void> {
    if (how === "finish" || how === "close") this.#writes.flush();
    await this.#remote.call("depart", [how]).catch(ignoreError);
  }

  /** Call this if the member's thread has died. It is reported as a failure of the replica. */
  fail(error: RaftError): void {
    if (this.#ending !== undefined) return this.#link.end(error);
    const isOpen = this.#open !== undefined;
    const refusal = new RaftError("closed", `the store has failed: ${error.reason}`, {
      cause: error,
    });
    this.#link.end(isOpen ? refusal : error);
    this.#open?.facts.settle((known) => ({
      ...known,
      replicaStatus: {
        ...known.replicaStatus,
        state: "failed",
        failure: error.message,
        role: "follower",
        leader: none,
      },
    }));
    void this.#end(refusal, false);
    if (!isOpen) return;
    if (this.#lastRole?.role === "leader") {
      for (const event of lastEventsOfLeader(this.#lastRole.term)) this.#events.emit(event);
    }
    this.#events.emit({ kind: "failed", error });
    this.#ports.warn(error);
  }

  /**
   * Makes the last calls of `stage`, and lets the member do its part. The
   * process is exiting, so no promise or timer of this thread may follow: poll `hasExited` instead.
   */
  beginExit(stage: ExitStage): void {
    this.#writes.flush();
    const { work, leases } = this.#exitCalls;
    // A process that a signal ends has only the last stage.
    for (const calls of stage === "work" ? [work] : [work, leases]) {
      for (const call of calls) call();
      calls.clear();
    }
    this.#remote.tell("exit", [stage]);
    this.#link.flush();
    this.#heardAt ??= this.#ports.clock.now();
    // A program can survive its `exit` event, and must then not use a member that has left.
    this.#ports.clock.defer(() => this.#onSurvived());
  }

  /** Whether the member has done its part of the current stage, has ended, or stays silent. Blocks to ask. */
  hasExited(): boolean {
    const { clock, warn } = this.#ports;
    try {
      const { isDone, warnings } = this.#remote.ask("exitProgress", []);
      for (const warning of warnings) warn(warning);
      this.#heardAt = clock.now();
      // The application's own listeners may take any time before the next stage.
      if (isDone) this.#heardAt = undefined;
      return isDone;
    } catch (error) {
      ignoreError(error);
      return (
        !hasCode(error, "deadline_exceeded") ||
        clock.now() - (this.#heardAt ?? 0) > 1000 * silentSeconds
      );
    }
  }

  #running(facts: RemoteFacts): RunningMember {
    const [link, { clock, onCollected }] = [this.#link, this.#ports];
    const { commandBytesMax = commandBytesDefault } = this.#ports;
    const member = new RemoteMember({
      clock,
      remote: link.remote(),
      facts,
      admin: () => this.#admin,
      close: () => this.#close("member"),
      store: {
        remote: link.remote(),
        reads: new SharedReads(link),
        writes: this.#writes,
        commandBytesMax,
        newHandle: () => ++this.#lastHandle,
        hold: () => {
          const release = this.#activities.hold("waiting");
          return () => {
            // The status counts the watches.
            facts.forget();
            release();
          };
        },
        watchBudget: new WatchBudget(() => Infinity),
        watchRevisions: () => facts.recent("watchRevisions"),
        onCollected,
      },
    });
    const replica = new RemoteReplica({
      remote: link.remote(),
      facts,
      commandBytesMax,
      callTimeoutMs: this.#ports.callTimeoutMs,
      events: this.#events,
      life: this.#outline.life && this.#life,
      id: () => this.#outline.id,
      close: () => this.#close("replica"),
    });
    assert(member instanceof StoreMember, "a remote member passes for a member");
    this.#open = { facts, member };
    const onExit: RunningMember["onExit"] = (stage, call) => {
      this.#exitCalls[stage].add(call);
      return () => void this.#exitCalls[stage].delete(call);
    };
    const writeAfter: RunningMember["writeAfter"] = (...args) =>
      link.remote<StoreProtocol>().call("writeAfter", args);
    return {
      member,
      replica,
      hold: this.#hold,
      stopped: this.#stopping.signal,
      onExit,
      writeAfter,
    };
  }

  /** Keeps the process alive, and lets the member tell others that want to close what goes on here. */
  readonly #hold = (activity: Activity): (() => void) => {
    const release = this.#activities.hold("waiting");
    if (activity === "waiting") return release;
    const releaseRemote = this.#holds.add(activity);
    return () => {
      releaseRemote();
      release();
    };
  };

  #onOutline(outline: Outline): void {
    this.#outline = outline;
    Object.assign(this.#life, outline.life);
    this.#life.setHeldBack(outline.isHeldBack);
    const letProcessEnd = this.#letProcessEnd;
    const mayEnd = this.#ports.mayEnd && outline.memberCount <= 1;
    this.#letProcessEnd = mayEnd ? undefined : this.#activities.hold("waiting");
    letProcessEnd?.();
  }

  #onSurvived(): void {
    this.fail(new RaftError("stopped", "the process went on after its exit event"));
  }

  #stop(): void {
    this.#activities.end();
    this.#stopping.abort(undefined);
  }

  async #close(what: "member" | "replica"): Promise<void> {
    this.#writes.flush();
    try {
      await (this.#ending ?? this.#remote.call("close", [what]));
    } catch (error) {
      // A member sends `onEnded` before it answers. Without that, the call has failed by its silence.
      if (this.#ending === undefined) this.fail(expected(error));
      else if (!hasCode(error, "stopped")) throw error;
    } finally {
      await this.#ending;
    }
  }

  /** Ends the connection, if it has not ended yet. New calls then fail with `refusal`. */
  #end(refusal: RaftError, isThreadRunning: boolean): Promise<void> {
    // The directory is released in a later iteration of the event loop, and so after the leases have ended.
    this.#ending ??= this.#release(refusal, isThreadRunning);
    this.#stop();
    return this.#ending;
  }

  /**
   * Ends the link, and releases the member. With `isThreadRunning`, the member's thread still runs, and gets a last
   * call first. Its answer has the final facts, and follows the answers to all calls that are under way.
   */
  async #release(refusal: RaftError, isThreadRunning: boolean): Promise<void> {
    const parting = isThreadRunning ? this.#remote.call("part", []).catch(ignoreError) : undefined;
    this.#link.refuse(refusal);
    const facts = await parting;
    if (facts !== undefined) this.#open?.facts.settle(() => facts);
    this.#link.end(refusal);
    await this.#ports.release();
  }
}
