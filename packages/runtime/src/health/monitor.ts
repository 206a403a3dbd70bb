// A node's measurements of itself: the latency of its disk and of its state machine, the delay of its event
// loop, and round trips to its peers. Every node measures, whatever its role, since any voter may be the next
// leader.
//
// The leader collects the results in a *health probe*: for a while, it asks all voters for their
// `HealthReport`s, and has them time round trips to one another. It uses the reports to find slow members and
// to choose a successor. A fast group runs no probe, so a follower whose own latencies change tells the leader,
// which then starts one.
//
// A *host* is a process that runs replicas of many groups. Those share one `ProcessHealth`,
// `options.hostHealth`.
import {
  isMember,
  type LogIndex,
  membersOf,
  type NodeId,
  none,
  type Term,
  type Ticks,
} from "@quorate/core";
import { smallFrameBytesMax } from "../network/overtaking.ts";
import type { ComponentsWith } from "../base/components.ts";
import { DiskMonitor } from "../disk/monitor.ts";
import { EventLoopMonitor } from "./event-loop-monitor.ts";
import { Gauge, memoryMs, noFigure, type ResourceFigure, spanMsMin, periodMs } from "./gauge.ts";
import { encodeHealth, type HealthReport } from "./messages.ts";
import { ProcessHealth } from "./process.ts";
import { hasChanged, probeThresholdMs } from "./schedule.ts";
import { RateTests } from "./rate-tests.ts";
import { StallMeter } from "./stalls.ts";

/**
 * How many election timeouts a write may take before the disk counts as stuck. The value is empirical.
 * `test/leadership-monitors.test.ts` fails with four times this value.
 */
const stuckTimeouts = 4;

/** For how many election timeouts a late event loop is remembered. The value is empirical. */
const lagTimeouts = 30;

/** A node counts as loaded once commands have had to wait for this many milliseconds. The value is empirical. */
const loadedMsMin = 3000;

type UsedComponents = ComponentsWith<"network" | "state" | "peers" | "snapshots" | "calls">;

/** Measures the health of one replica, and writes its reports. */
export class HealthMonitor {
  readonly process: ProcessHealth;
  readonly disk: DiskMonitor;
  readonly #components: UsedComponents;
  /** Undefined on a host, where a handover of each group would only add to the lag of the event loop. */
  readonly #eventLoop: EventLoopMonitor | undefined;
  /** Undefined while all calls of `apply` have been fast, since a host has thousands of replicas. */
  #apply: Gauge | undefined;
  /** When the first and the latest call of `apply` after the replay have ended. */
  #firstAppliedAt: number | undefined;
  #appliedAt = -Infinity;
  /** The commit index at the start. A replay up to there has large calls, which must not count as slow. */
  #replayIndex: LogIndex | undefined;
  #rateTests: RateTests | undefined;
  #uncheckedTicks: Ticks = 0;
  /** The highest of its latencies when this follower last sent its leader a hint, and when that was. */
  #told: { readonly term: Term; readonly ms: number; readonly at: number } | undefined;

  constructor(components: UsedComponents) {
    const { options, clock } = components;
    const { tickMs, electionTimeoutTicks, electionTimeoutMs, hostHealth: host } = options;
    this.#components = components;
    this.process = host ?? new ProcessHealth(clock, options);
    this.disk = new DiskMonitor(stuckTimeouts * electionTimeoutTicks, clock, this.process.disk);
    // After a heartbeat that arrived in time, followers wait no longer than this for the next.
    const lateMsMax = electionTimeoutMs - tickMs;
    if (host === undefined) {
      this.#eventLoop = new EventLoopMonitor(clock, lateMsMax, lagTimeouts * electionTimeoutMs);
    }
  }

  /** Whether the disk, the state machine or the event loop has lately stood still for an election timeout. */
  get isBlocked(): boolean {
    const ticks = Math.max(this.disk.writingTicks, this.#components.state.lag.waitingTicks);
    return (
      ticks >= this.#components.options.electionTimeoutTicks ||
      (this.#eventLoop?.lateCount ?? 0) > 1
    );
  }

  /**
   * The latest latencies of the disk, the state machine and the event loop, each followed by the lower bound of
   * its last three periods (`lowMs`). A change in these starts a health probe.
   */
  latestTimes(): number[] {
    const now = this.#components.clock.now();
    return [this.process.disk, this.#apply, this.process.loop].flatMap((gauge) => {
      const latestMs = gauge?.latestMs(now) ?? 0;
      return [latestMs, latestMs < probeThresholdMs ? 0 : (gauge?.figure(now).lowMs ?? 0)];
    });
  }

  report(): HealthReport {
    const { options, node, clock, state, network, loop } = this.#components;
    const { tickMs, electionTimeoutTicks } = options;
    const now = clock.now();
    const peers = membersOf(node.confState).filter((id) => id !== node.id);
    return {
      disk: this.process.disk.resourceFigure(now),
      apply: this.#applyFigure(now),
      loop: this.process.loopFigure(now),
      links: peers
        .filter((id) => network.contacts.isConnected(id))
        .flatMap((id) => this.process.reportOn(id) ?? [])
        .map((link) => ({ rateTestMs: this.#rateTests?.msOf(link.id), ...link })),
      unconnected: peers.filter((id) => !network.contacts.isConnected(id)),
      applyWaitMs: state.lag.waitingTicks * tickMs,
      lateCount: this.#eventLoop?.lateCount ?? 0,
      isDiskBlocked: loop.isDiskFull() || this.disk.writingTicks >= electionTimeoutTicks,
      isLeaving: options.instance?.isLeaving?.() === true,
      isLoaded: this.isLoaded(),
    };
  }

  /**
   * Whether commands or frames are waiting, because this node has more to do than it can. Slow links and a late
   * event loop are then attributed to the load, and are no immediate reason for a handover.
   */
  isLoaded(): boolean {
    const { options, node, calls, snapshots } = this.#components;
    if (calls.admission.load.waitingMs >= loadedMsMin || snapshots.sender.sending.length > 0) {
      return true;
    }
    // Commands that arrive no faster than the leader's links carry them can fill those links without waiting.
    // So can those with short timeouts, of which the excess is refused at once.
    if (calls.admission.hasBytesQueued || calls.admission.refusingMs > 0) return true;
    return membersOf(node.confState).some(
      (id) => options.network.queuedBytes(id) > smallFrameBytesMax,
    );
  }

  /** Begins a round trip to each of `ids` to which one is due. */
  ping(ids: readonly NodeId[]): void {
    const { node, network, peers } = this.#components;
    if (ids.length > 0) this.process.sampleLoop();
    for (const id of ids) {
      const isPeer =
        id !== node.id && isMember(node.confState, id) && network.contacts.isConnected(id);
      if (isPeer && this.process.takePing(id)) peers.reports.ask(id);
    }
  }

  /** Tests the bandwidth of the link to each of `ids` for which that is due. */
  testRates(ids: readonly NodeId[]): void {
    const { node } = this.#components;
    for (const id of ids) {
      if (id === node.id || !isMember(node.confState, id)) continue;
      (this.#rateTests ??= new RateTests(this.#components)).begin(id);
    }
  }

  /** A call of `apply` has ended at `now`, after `ms`. */
  onApplied(ms: number, now: number): void {
    const { appliedIndex, commitIndex } = this.#components.node;
    if (appliedIndex < (this.#replayIndex ??= commitIndex)) return;
    this.#firstAppliedAt ??= now;
    this.#appliedAt = now;
    if (ms >= probeThresholdMs / 4) this.#apply ??= new Gauge(this.#firstAppliedAt);
    this.#apply?.add(ms, now);
  }

  /** `count` ticks have passed, late by `lateMs`. `isListedAsSlow` says whether the leader lists this node as slow. */
  onTicks(count: Ticks, lateMs: number, isListedAsSlow: boolean): void {
    const { options, node, clock } = this.#components;
    this.disk.onTicks(count);
    this.#eventLoop?.onTicks(lateMs);
    if (options.hostHealth === undefined) this.process.loop.add(lateMs, clock.now());
    this.#uncheckedTicks += count;
    if (this.#uncheckedTicks < options.electionTimeoutTicks) return;
    this.#uncheckedTicks = 0;
    const ms = Math.max(...this.latestTimes());
    if (!hasChanged(ms, this.#toldMs)) return;
    // A recovery is news only if the leader has found this node slow.
    if (ms < this.#toldMs && !isListedAsSlow) this.#told = undefined;
    else this.#tell(node.id, ms);
  }

  /**
   * `id` has asked for a pre-vote. On a host, this node passes that on to its leader: the leader of an idle
   * group takes no ticks, and would not notice that it has lost contact with `id`.
   */
  onCampaign(id: NodeId): void {
    if (this.#components.options.hostHealth !== undefined) this.#tell(id, this.#toldMs);
  }

  #applyFigure(now: number): ResourceFigure {
    if (this.#apply !== undefined) return this.#apply.resourceFigure(now);
    const firstAt = this.#firstAppliedAt ?? now;
    if (this.#appliedAt - firstAt < spanMsMin || now - this.#appliedAt > memoryMs) return noFigure;
    // All calls were too short to measure.
    return { lowMs: 0, highMs: 0, ...new StallMeter(firstAt).stalls(now) };
  }

  get #toldMs(): number {
    return this.#told?.term === this.#components.node.term ? this.#told.ms : 0;
  }

  /** Asks the leader to check on `suspect`, at most once in a period. */
  #tell(suspect: NodeId, ms: number): void {
    const { node, clock, peers } = this.#components;
    const { id, leader, term, confState } = node;
    if (leader === none || leader === id || !confState.voters.includes(id)) return;
    const now = clock.now();
    if (now - (this.#told?.at ?? -Infinity) < periodMs) return;
    if (!this.#components.network.contacts.isConnected(leader)) return;
    this.#told = { term, ms, at: now };
    peers.reports.ask(leader, encodeHealth({ suspect }));
  }
}
