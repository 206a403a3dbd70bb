import {
  isMember,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
  type Term,
  type Ticks,
} from "@quorate/core";
import type { Clock } from "../api/ports.ts";
import type { ApplySurvey } from "../calls/apply-survey.ts";
import { DiskMonitor } from "../disk/monitor.ts";
import type { ApplyLag } from "../state/lag.ts";
import { EventLoopMonitor } from "./event-loop-monitor.ts";
import { type Figure, Gauge, memoryMs, noFigure, periodMs } from "./gauge.ts";
import { encodeHealth, type HealthReport } from "./messages.ts";
import { type HealthTiming, ProcessHealth } from "./process.ts";
import { hasChanged, notableMs } from "./schedule.ts";
import type { CoreView } from "../api/core.ts";

/** How many election timeouts a write may take before the disk counts as stuck. */
const stuckTimeouts = 4;

/** For how many election timeouts a late event loop is remembered. */
const lagTimeouts = 30;

/** The figure of calls that were too short to measure. */
const fast: Figure = { lowMs: 0, highMs: 0 };

/** What a health monitor works with. */
export interface HealthDeps {
  readonly node: CoreView;
  readonly clock: Clock;
  readonly survey: Pick<ApplySurvey, "ask">;
  readonly lag: Pick<ApplyLag, "waitingTicks">;
  /** The measurements of the host, if this replica is one of many on it. The host measures the event loop. */
  readonly host?: ProcessHealth | undefined;
  isConnected(id: NodeId): boolean;
  isDiskFull(): boolean;
  isLeaving(): boolean;
  /** Whether commands or frames are waiting, because this node has more to do than it can. */
  isLoaded(): boolean;
}

/** Measures how this node fares, whatever its role. As a follower, it tells its leader when that changes. */
export class HealthMonitor {
  readonly process: ProcessHealth;
  readonly disk: DiskMonitor;
  readonly #timing: HealthTiming;
  readonly #deps: HealthDeps;
  /** Undefined on a host, where a handover of each group would only add to the lag of the event loop. */
  readonly #eventLoop: EventLoopMonitor | undefined;
  /** Undefined while all calls of `apply` have been fast, since a host has thousands of replicas. */
  #apply: Gauge | undefined;
  #appliedAt = -Infinity;
  /** The commit index at the start. A replay up to there has large calls, which must not count as slow. */
  #replayIndex: LogIndex | undefined;
  #uncheckedTicks: Ticks = 0;
  /** What this follower has last told a leader. */
  #told: { readonly term: Term; readonly ms: number; readonly at: number } | undefined;

  constructor(timing: HealthTiming, deps: HealthDeps) {
    const { tickMs, electionTimeoutTicks } = timing;
    const { clock, host } = deps;
    const timeoutMs = electionTimeoutTicks * tickMs;
    this.#timing = timing;
    this.#deps = deps;
    this.process = host ?? new ProcessHealth(clock, timing);
    this.disk = new DiskMonitor(stuckTimeouts * electionTimeoutTicks, clock, this.process.disk);
    // After a heartbeat that arrived in time, followers wait no longer than this for the next.
    const lateMsMax = timeoutMs - tickMs;
    if (host === undefined) {
      this.#eventLoop = new EventLoopMonitor(clock, lateMsMax, lagTimeouts * timeoutMs);
    }
  }

  /** Whether the disk, the state machine or the event loop has lately stood still for an election timeout. */
  get isBlocked(): boolean {
    const ticks = Math.max(this.disk.writingTicks, this.#deps.lag.waitingTicks);
    return ticks >= this.#timing.electionTimeoutTicks || (this.#eventLoop?.lateCount ?? 0) > 1;
  }

  /** The latest times of the disk, the state machine and the event loop, each followed by its `lowMs`. */
  latestTimes(): number[] {
    const now = this.#deps.clock.now();
    return [this.process.disk, this.#apply, this.process.loop].flatMap((gauge) => {
      const latestMs = gauge?.latestMs(now) ?? 0;
      return [latestMs, latestMs < notableMs ? 0 : (gauge?.figure(now).lowMs ?? 0)];
    });
  }

  report(): HealthReport {
    const deps = this.#deps;
    const { node, clock, lag } = deps;
    const { tickMs, electionTimeoutTicks } = this.#timing;
    const now = clock.now();
    const peers = membersOf(node.confState).filter((id) => id !== node.id);
    return {
      disk: this.process.disk.figure(now),
      apply: this.#apply?.figure(now) ?? (now - this.#appliedAt > memoryMs ? noFigure : fast),
      loop: this.process.loopFigure(now),
      links: peers
        .filter((id) => deps.isConnected(id))
        .flatMap((id) => this.process.reportOn(id) ?? []),
      unconnected: peers.filter((id) => !deps.isConnected(id)),
      applyWaitMs: lag.waitingTicks * tickMs,
      lateCount: this.#eventLoop?.lateCount ?? 0,
      isDiskBlocked: deps.isDiskFull() || this.disk.writingTicks >= electionTimeoutTicks,
      isLeaving: deps.isLeaving(),
      isLoaded: deps.isLoaded(),
    };
  }

  /** Begins a round trip to each of `ids` to which one is due. */
  ping(ids: readonly NodeId[]): void {
    const { node, survey } = this.#deps;
    if (ids.length > 0) this.process.sampleLoop();
    for (const id of ids) {
      const isPeer = id !== node.id && isMember(node.confState, id) && this.#deps.isConnected(id);
      if (isPeer && this.process.takePing(id)) survey.ask(id);
    }
  }

  /** A call of `apply` has ended at `now`, after `ms`. */
  onApplied(ms: number, now: number): void {
    const { appliedIndex, commitIndex } = this.#deps.node;
    if (appliedIndex < (this.#replayIndex ??= commitIndex)) return;
    this.#appliedAt = now;
    if (ms >= notableMs / 4) this.#apply ??= new Gauge();
    this.#apply?.add(ms, now);
  }

  /**
   * `count` ticks have passed, late by `lateMs`. `isNamed` says whether this node is among the slow members.
   */
  onTicks(count: Ticks, lateMs: number, isNamed: boolean): void {
    const { node, clock, host } = this.#deps;
    this.disk.onTicks(count);
    this.#eventLoop?.onTicks(lateMs);
    if (host === undefined) this.process.loop.add(lateMs, clock.now());
    this.#uncheckedTicks += count;
    if (this.#uncheckedTicks < this.#timing.electionTimeoutTicks) return;
    this.#uncheckedTicks = 0;
    const ms = Math.max(...this.latestTimes());
    if (!hasChanged(ms, this.#toldMs)) return;
    // A recovery is news only if the leader has found this node slow.
    if (ms < this.#toldMs && !isNamed) this.#told = undefined;
    else this.#tell(node.id, ms);
  }

  /**
   * `id` campaigns. The leader of an idle group on a host takes no ticks, and would not notice that it has
   * lost `id`.
   */
  onCampaign(id: NodeId): void {
    if (this.#deps.host !== undefined) this.#tell(id, this.#toldMs);
  }

  get #toldMs(): number {
    return this.#told?.term === this.#deps.node.term ? this.#told.ms : 0;
  }

  #tell(suspect: NodeId, ms: number): void {
    const { node, clock, survey } = this.#deps;
    const { id, leader, term, confState } = node;
    if (leader === none || leader === id || !confState.voters.includes(id)) return;
    const now = clock.now();
    if (now - (this.#told?.at ?? -Infinity) < periodMs || !this.#deps.isConnected(leader)) return;
    this.#told = { term, ms, at: now };
    survey.ask(leader, encodeHealth({ suspect }));
  }
}
