import { type NodeId, none } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { Bottleneck, Overload } from "../api/observations.ts";
import type { ApplyReport } from "../calls/peer-reports.ts";

/** For how long an overload must have lasted before other members are asked, and before it is reported. */
const askedMsMin = 500;
const reportedMsMin = 3000;

/** An answer of another member counts for this long, in milliseconds. */
const answerMsMax = 3000;

/** The weight of the latest tick in the averages. */
const tickWeight = 0.1;

/** A command needs about this many iterations of event loops. */
const iterationCount = 10;

type UsedComponents = ComponentsWith<"peers" | "calls">;

/**
 * Finds what limits an overloaded group. Commands pile up in front of the slowest stage, so each tick counts
 * where those in flight are. If late event loops explain the delay, the processor is the limit instead.
 */
export class BottleneckMonitor {
  readonly #components: UsedComponents;
  #ownLateMs = 0;
  /** Averages over the ticks of this overload: the commands at each stage, and the delay of event loops. */
  #average: { network: number; disk: number; apply: number; lateMs: number } | undefined;

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /** By how much this node's recent ticks were late, on average. */
  get lateMs(): number {
    return this.#ownLateMs;
  }

  /** What the commands in flight wait for most; undefined unless others wait behind them. */
  get bottleneck(): Bottleneck | undefined {
    if (this.#average === undefined) return undefined;
    const { network, disk, apply, lateMs } = this.#average;
    if (apply > Math.max(network, disk)) return "state-machine";
    if (iterationCount * lateMs > this.#delayMs) return "processor";
    return disk > network ? "disk" : "network";
  }

  get overload(): Overload | undefined {
    const { bottleneck } = this;
    const { load, refusingMs } = this.#components.calls.admission;
    const forMs = Math.max(load.isDraining ? 0 : load.waitingMs, refusingMs);
    return bottleneck === undefined || forMs <= reportedMsMin ? undefined : { bottleneck, forMs };
  }

  /** For how long this leader's state machine has been the cause of backpressure on commands. */
  get applyOverloadedMs(): number {
    const isOwn = this.#components.node.role === "leader" && this.bottleneck === "state-machine";
    const { state, waitingMs } = this.#components.calls.admission.load;
    return isOwn && state === "overloaded" ? waitingMs : 0;
  }

  onTicks(lateMs: number): void {
    const { node } = this.#components;
    this.#ownLateMs += tickWeight * (lateMs - this.#ownLateMs);
    if (this.#loadedMs === 0 || node.leader === none) this.#average = undefined;
    else this.#sample();
  }

  /** For how long commands have been waiting, or being refused. */
  get #loadedMs(): number {
    const { load, refusingMs } = this.#components.calls.admission;
    return Math.max(load.waitingMs, refusingMs);
  }

  get #delayMs(): number {
    const window = this.#components.calls.admission.ensureWindow();
    return Math.max(window.latencyMs, window.oldestMs(this.#components.clock.now()));
  }

  #sample(): void {
    const { node } = this.#components;
    const { admission } = this.#components.calls;
    const voters = node.confState.voters.filter((id) => id !== node.leader);
    const followers = voters.flatMap((id) => this.#reportOf(id) ?? []);
    // The fastest followers that make a majority with the leader decide the pace.
    const place = Math.min(Math.ceil(voters.length / 2), followers.length) - 1;
    const ofMajority = (valueOf: (report: ApplyReport) => number): number =>
      followers.map(valueOf).sort((a, b) => a - b)[place] ?? 0;
    const leader = this.#reportOf(node.leader);
    const {
      appliedIndex = none,
      commitIndex = none,
      lastIndex = none,
      proposalCount = 0,
    } = leader ?? {};
    const unpersistedCount = leader?.unpersistedCount ?? 0;
    const apply = Math.max(0, Math.min(commitIndex, lastIndex - unpersistedCount) - appliedIndex);
    const disk = Math.max(
      unpersistedCount,
      ofMajority((report) => report.unpersistedCount),
    );
    const forwarded = node.role === "leader" ? 0 : admission.ensureWindow().count;
    const network =
      Math.max(0, lastIndex - appliedIndex - apply - disk) + Math.max(0, forwarded - proposalCount);
    const lateMs = Math.max(
      this.#ownLateMs,
      leader?.lateMs ?? 0,
      ofMajority((report) => report.lateMs),
    );
    const average = (this.#average ??= { network: 0, disk: 0, apply: 0, lateMs });
    average.network += tickWeight * (network - average.network);
    average.disk += tickWeight * (disk - average.disk);
    average.apply += tickWeight * (apply - average.apply);
    average.lateMs = lateMs;
  }

  #reportOf(id: NodeId): ApplyReport | undefined {
    const { node, clock, peers } = this.#components;
    if (id === node.id) return peers.reports.own();
    if (this.#loadedMs <= askedMsMin) return undefined;
    return peers.reports.poll(id, clock.now() - answerMsMax)?.report;
  }
}
