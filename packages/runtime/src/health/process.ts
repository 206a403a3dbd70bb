// The health measurements that belong to a process and not to one replica: the latency of its disk, the delay
// of its event loop, and the round trips to other processes. A *host* is a process that runs replicas of many
// groups. It has one `ProcessHealth` for all of them, so that it measures each link once, and not once for each
// group. Any other replica has one of its own.
//
// The same object holds what those groups must share when they move their leaders: whether the process is
// *loaded* (commands or frames are queueing), a rate limit on handovers, and the delays before a former leader
// may lead again.
import type { NodeId, Ticks } from "@quorate/core";
import type { Clock, Timer } from "../api/ports.ts";
import { Gauge, memoryMs, type ResourceFigure, periodMs } from "./gauge.ts";
import type { LinkReport } from "./messages.ts";
import { FailbackDelays } from "./waits.ts";

/** How time is counted. */
export interface HealthTiming {
  readonly tickMs: number;
  readonly electionTimeoutTicks: Ticks;
}

/**
 * After how many milliseconds without an answer a member counts as unreachable: three election timeouts, and at
 * least 3 s. The value is empirical.
 */
export function unreachableAfterMsOf({ tickMs, electionTimeoutTicks }: HealthTiming): number {
  return 3 * Math.max(1000, tickMs * electionTimeoutTicks);
}

/**
 * How many milliseconds a narrow link may stay full after the last frame has waited for it. The value is
 * empirical.
 */
const drainMs = 2000;

/**
 * For how long a process still counts as loaded after the load has ended. Latencies are summarized by period,
 * so a load shows in them until a whole period has passed without it.
 */
const loadMemoryMs = 2 * periodMs + drainMs;

/** How many groups of a process may hand over in one tick for a cause that they share. The value is empirical. */
const handoverCountMax = 8;

/** Multiples of the golden ratio spread evenly over a tick, so the samples do not alias with any periodic delay. */
const goldenShare = (Math.sqrt(5) - 1) / 2;

/** What is known about the link to another process. */
class Link {
  readonly roundTrips = new Gauge();
  readonly acknowledgements = new Gauge();
  usedAt = 0;
  pingedAt = -Infinity;
  answeredAt = -Infinity;
  answersSince = -Infinity;
}

/** The measurements that hold for a whole process, and so for all its groups. */
export class ProcessHealth {
  readonly disk: Gauge = new Gauge();
  readonly loop: Gauge = new Gauge();
  /** When a process that has lost a leadership may be given one again. */
  readonly failback: FailbackDelays;
  readonly #clock: Clock;
  readonly #timing: HealthTiming;
  readonly #processOf: (id: NodeId) => number;
  readonly #links = new Map<number, Link>();
  #loadedSince = -Infinity;
  #loadedAt = -Infinity;
  #rateWindow = { since: -Infinity, count: 0 };
  #handoverCount = 0;
  /** The share of a tick after which the event loop was last sampled, and the next sample. */
  #sampleShare = 0;
  #sample: Timer | undefined;
  #sampledLoop: Gauge | undefined;

  /** `processOf` gives the same number for all nodes that run in one process. */
  constructor(clock: Clock, timing: HealthTiming, processOf: (id: NodeId) => number = (id) => id) {
    this.#clock = clock;
    this.#timing = timing;
    this.#processOf = processOf;
    this.failback = new FailbackDelays(clock, processOf);
  }

  /** For how long this process has had more to do than it can; undefined if it has not. */
  get loadedMs(): number | undefined {
    const isLoaded = this.#clock.now() - this.#loadedAt <= loadMemoryMs;
    return isLoaded ? this.#loadedAt - this.#loadedSince : undefined;
  }

  /** How many handovers `admitHandover` has allowed. Leaders rotate among equal successors by this count. */
  get handoverCount(): number {
    return this.#handoverCount;
  }

  /** A leader in this process, or one of its followers, has commands or frames waiting. */
  onLoaded(): void {
    const now = this.#clock.now();
    if (this.loadedMs === undefined) this.#loadedSince = now;
    this.#loadedAt = now;
  }

  /**
   * A rate limiter with a fixed window of one tick. Returns whether another group may hand over, and if so
   * counts it.
   */
  admitHandover(): boolean {
    const now = this.#clock.now();
    if (now - this.#rateWindow.since >= this.#timing.tickMs) {
      this.#rateWindow = { since: now, count: 0 };
    }
    if (this.#rateWindow.count === handoverCountMax) return false;
    this.#rateWindow.count++;
    this.#handoverCount++;
    return true;
  }

  /**
   * Measures the event loop once between two ticks. A CPU quota may have the same period as the ticks. A
   * throttled process is then never late for a tick, and its delays would be blamed on its links.
   */
  sampleLoop(): void {
    if (this.#sample !== undefined) return;
    this.#sampleShare = (this.#sampleShare + goldenShare) % 1;
    const delayMs = this.#sampleShare * this.#timing.tickMs;
    const dueAt = this.#clock.now() + delayMs;
    this.#sample = this.#clock.setTimer(delayMs, () => {
      const now = this.#clock.now();
      this.#sample = undefined;
      const lateMs = Math.max(0, now - dueAt);
      this.loop.add(lateMs, now);
      (this.#sampledLoop ??= new Gauge()).add(lateMs, now);
    });
    this.#sample.keepAlive?.(false);
  }

  /**
   * The delay of the event loop. Round trips are remembered from the last health probe, so the samples between
   * ticks, which may explain them, are too. Later ticks alone would hide those samples.
   */
  loopFigure(now: number): ResourceFigure {
    const figure = this.loop.resourceFigure(now);
    const sampledMs = this.#sampledLoop?.figure(now).highMs ?? 0;
    return sampledMs > figure.highMs ? { ...figure, highMs: sampledMs } : figure;
  }

  /** Cancels a sample that is still to come, since a replica is closing. */
  cancelSample(): void {
    this.#sample?.cancel();
    this.#sample = undefined;
  }

  /** The times that the follower `id` takes to acknowledge entries and reads. */
  acknowledgementsOf(id: NodeId): Gauge {
    return this.#linkTo(id).acknowledgements;
  }

  /** Returns whether a round trip to `id` is due. If so, the caller must begin it. */
  takePing(id: NodeId): boolean {
    const link = this.#linkTo(id);
    if (link.usedAt - link.pingedAt < this.#timing.tickMs / 2) return false;
    link.pingedAt = link.usedAt;
    return true;
  }

  /** A round trip to `id` has just ended after `ms`. */
  onRoundTrip(id: NodeId, ms: number): void {
    const link = this.#linkTo(id);
    const now = link.usedAt;
    link.roundTrips.add(ms, now);
    if (now - link.answeredAt > unreachableAfterMsOf(this.#timing) / 2) link.answersSince = now;
    link.answeredAt = now;
  }

  /** The round trips to `id`; undefined unless it has lately answered. */
  reportOn(id: NodeId): LinkReport | undefined {
    const link = this.#links.get(this.#processOf(id));
    const now = this.#clock.now();
    if (link === undefined || now - link.answeredAt >= unreachableAfterMsOf(this.#timing)) {
      return undefined;
    }
    return {
      id,
      ...link.roundTrips.figure(now),
      distanceMs: link.roundTrips.baseLatencyMs(now),
      reachedMs: Math.max(0, Math.round(link.answeredAt - link.answersSince)),
      silentMs: Math.max(0, Math.round(now - link.answeredAt)),
    };
  }

  #linkTo(id: NodeId): Link {
    const now = this.#clock.now();
    const key = this.#processOf(id);
    let link = this.#links.get(key);
    if (link === undefined) {
      for (const [other, { usedAt }] of this.#links) {
        if (now - usedAt > memoryMs) this.#links.delete(other);
      }
      link = new Link();
      this.#links.set(key, link);
    }
    link.usedAt = now;
    return link;
  }
}
