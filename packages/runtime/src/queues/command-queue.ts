import { none } from "@quorate/core";
import { type InLane, Lanes } from "./lanes.ts";
import { Load } from "./load.ts";
import type { CommandWindow } from "./command-window.ts";
import type { Flight } from "./in-flight.ts";

/**
 * A waiting command needs this share of its timeout as a margin, in case it takes longer than others. The value
 * is empirical. `call-queue.test.ts` fails with a quarter of this value.
 */
export const leftShareMin = 0.25;
/** Latencies vary by a round trip at most, so no timeout needs a larger margin than this, in milliseconds. */
const marginMsMax = 1000;

/** The margin is so much wider while the queue grows: a round trip on a throttled disk takes up to 1.5 s. */
const growingFactor = 1.5;

/** The usual time that a command with `timeoutMs` keeps beyond its expected latency. */
export function marginMsOf(timeoutMs: number): number {
  return Math.min(leftShareMin * timeoutMs, marginMsMax);
}

/** What a queue needs to know of a command. */
export interface Queued extends InLane {
  /** The time that the command had left when it arrived, in milliseconds. */
  readonly timeoutMs: number;
  /** When its caller stops waiting; infinite as long as its time does not run. */
  readonly deadlineAt: number;
}

/** What the owner of a queue does with a command. Each function deletes the command if it leaves. */
export interface QueueOwner<Command> {
  /** Tries to admit `command` and to pass it on. It stays in the queue if it cannot be admitted. */
  pass(command: Command): void;
  /** `command` has too little time left. Returns false if it is to be passed on nevertheless. */
  refuse(command: Command): boolean;
}

/**
 * Backpressure and load shedding for commands. They wait here while the congestion window (`CommandWindow`) is
 * full, and are refused once they can no longer finish before their deadlines. A command that is refused here has
 * certainly had no effect, whereas one that times out *in flight*, after its admission, has an unknown outcome.
 * The queue's owner, an `Admission` or a `CallQueue`, adds the commands and carries out both verdicts.
 *
 * `load` tells a *burst*, which is waited out, from an *overload*, in which commands are refused while they still
 * have a margin of time. Latencies that were measured under an earlier load may make a command wait, but only
 * those of the present load get it refused. `docs/internals/overload.md` has a worked example.
 */
export class CommandQueue<Command extends Queued> {
  readonly waiting: Lanes<Command> = new Lanes();
  readonly load: Load = new Load();
  /** A replica replaces the window, and so forgets its flights and samples, when commands go to another leader. */
  window: CommandWindow;
  readonly #owner: QueueOwner<Command>;

  constructor(window: CommandWindow, owner: QueueOwner<Command>) {
    this.window = window;
    this.#owner = owner;
  }

  /** The commands up to `position` are served. Returns their cost in bytes. */
  serveUpTo(position: number, now: number): number {
    const endsStall = this.#isStalled(now);
    const costBytes = this.window.serveUpTo(position, now);
    if (costBytes > 0) this.load.onServed(costBytes, now, endsStall);
    if (this.load.state !== "calm" && this.waiting.count === 0) this.update(false, now);
    return costBytes;
  }

  serve(flight: Flight, now: number): void {
    this.load.onServed(flight.costBytes, now, this.#isStalled(now));
    this.window.serve(flight, now);
  }

  /** Brings the state up to date. `isWaiting` says whether commands wait for admission to the window. */
  update(isWaiting: boolean, now: number): void {
    this.load.update(isWaiting, now, this.window);
    this.window.setState(this.load.state, now);
  }

  /** The time that a waiting command must have left, in milliseconds. Earlier loads do not count. */
  neededMs({
    timeoutMs,
    costBytes,
    origin,
  }: Omit<Queued, "link" | "sequence" | "deadlineAt">): number {
    const { state, servingMs } = this.load;
    // For a caller with a short timeout, a burst becomes an overload sooner.
    const isOverloaded = state === "overloaded" || servingMs >= timeoutMs / 2;
    // An overloaded follower forwards commands in waves, and its leader's queue is empty between them. So
    // that queue never counts as overloaded, and only the latencies in its window show the overload.
    const isWave = origin !== none && servingMs >= 0 && this.window.hasStandingQueue;
    const hasExpired = this.load.hasExpired(timeoutMs);
    if (isOverloaded || isWave || hasExpired) {
      const latencyMs = this.window.predictedLatencyMs(costBytes);
      // Some commands must be refused anyway, so it costs nothing to pass on only those with much time left.
      if (this.load.isGrowing || hasExpired) {
        return latencyMs + growingFactor * marginMsOf(timeoutMs);
      }
      // Short round trips vary less than long ones, so a short latency needs as little as half the margin.
      return (
        latencyMs + Math.max(marginMsOf(timeoutMs / 2), Math.min(latencyMs, marginMsOf(timeoutMs)))
      );
    }
    const latencyMs = servingMs >= 0 ? this.window.leastLatencyMs(costBytes) : 0;
    // The answer to a forwarded command must travel back, so it never waits until the end of its time.
    return origin === none ? latencyMs : latencyMs + leftShareMin * marginMsOf(timeoutMs);
  }

  /** Whether `command` has too little time left to finish. */
  isLate(command: Command, now: number): boolean {
    return command.deadlineAt - now <= this.neededMs(command);
  }

  /**
   * Passes waiting commands on in their order, until one is not admitted or `costBytesMax` has left. Refuses the
   * late ones.
   */
  release(now: number, costBytesMax: number = Infinity): void {
    let costBytes = 0;
    for (let next = this.waiting.next(); next !== undefined; next = this.waiting.next()) {
      if (this.isLate(next, now) && this.#owner.refuse(next)) continue;
      this.#owner.pass(next);
      if (next.link !== undefined) return;
      this.waiting.onServed(next);
      if ((costBytes += next.costBytes) >= costBytesMax) return;
    }
  }

  /** `Load` ignores what is served while it is calm, so a write under a light load skips the test. */
  #isStalled(now: number): boolean {
    return this.load.state !== "calm" && this.window.isStalled(now, "first");
  }
}
