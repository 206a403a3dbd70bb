import { asError, hasCode, isTransient, RaftError } from "@quorate/core";
import { type Clock, Scope } from "@quorate/runtime";

/**
 * How long the group may answer no call before it counts as out of reach, in milliseconds. With the
 * default options, replacing a frozen leader takes up to 3 seconds, and a split vote up to 2 more.
 */
export const silenceMsMax = 5000;
/** The time between two checks of the waiting calls, and between two probes, in milliseconds. */
export const stepMs = 250;
/** How long a call waits for a probe that it has started itself, in milliseconds. */
const probeWaitMs = 100;

/** What a breaker needs to know of a group. */
export interface Target {
  /** Makes a write that changes nothing. */
  probe(): Promise<unknown>;
  /** For how many milliseconds this process has known of no leader, or 0 if it cannot tell. */
  leaderlessMs(): number;
}

/**
 * A circuit breaker: while a group is out of reach, it rejects calls at once, so that requests do
 * not pile up behind timeouts. It trips if the group has answered nothing for `silenceMsMax`, or for
 * the whole timeout of a call. From then on, one probe at a time waits for the group, and the first
 * that is answered lets calls through again.
 *
 * It also trips if this process has known of no leader for `silenceMsMax`.
 */
export class Breaker {
  readonly #scope: Scope;
  /** How to reject each call that is waiting, and the group for which it waits. */
  readonly #waiting = new Map<(error: unknown) => void, Target>();
  #answerCount = 0;
  #isWatching = false;
  #isTripped = false;
  #isProbing = false;

  constructor(clock: Pick<Clock, "now" | "setTimer">) {
    this.#scope = new Scope(clock);
  }

  /** Settles as `work` does, or rejects with `unavailable` as soon as the group is out of reach. */
  async call<T>(target: Target, work: () => Promise<T>): Promise<T> {
    if (this.#isTripped) {
      // Between two probes, nobody would have noticed that the group is back.
      if (!this.#isProbing) await this.#scope.within(probeWaitMs, this.#probe(target));
      if (this.#isTripped) throw outOfReach("not-applied");
    }
    return new Promise((resolve, reject) => {
      const answerCount = this.#answerCount;
      const succeed = (result: T): void => {
        this.#waiting.delete(reject);
        this.#answerCount += 1;
        resolve(result);
      };
      const fail = (error: unknown): void => {
        if (!this.#waiting.delete(reject)) return;
        reject(asError(error));
        const isTimeout = hasCode(error, "unavailable") || hasCode(error, "deadline_exceeded");
        if (isTimeout && answerCount === this.#answerCount) this.#trip(target);
      };
      work().then(succeed, fail);
      this.#waiting.set(reject, target);
      if (!this.#isWatching) void this.#watch();
    });
  }

  /** Counts steps instead of reading the clock, so that a blocked event loop is not taken for silence. */
  async #watch(): Promise<void> {
    this.#isWatching = true;
    for (let silentMs = 0; this.#waiting.size > 0;) {
      const answerCount = this.#answerCount;
      await this.#scope.sleep(stepMs, { keepAlive: false });
      silentMs = answerCount === this.#answerCount ? silentMs + stepMs : 0;
      const [target] = this.#waiting.values();
      if (target === undefined || silentMs === 0) continue;
      if (Math.max(silentMs, target.leaderlessMs()) >= silenceMsMax) this.#trip(target);
    }
    this.#isWatching = false;
  }

  #trip(target: Target): void {
    this.#isTripped = true;
    for (const reject of this.#waiting.keys()) reject(outOfReach("unknown"));
    this.#waiting.clear();
    void this.#probeUntilAnswered(target);
  }

  /** The pauses let a process exit that has nothing else to do. */
  async #probeUntilAnswered(target: Target): Promise<void> {
    while (this.#isTripped) {
      if (!this.#isProbing) await this.#probe(target);
      if (this.#isTripped) await this.#scope.sleep(stepMs, { keepAlive: false });
    }
  }

  /** An error that is not transient, such as that of a closed store, is for the calls to report. */
  async #probe(target: Target): Promise<void> {
    this.#isProbing = true;
    this.#isTripped = await target.probe().then(() => false, isTransient);
    if (!this.#isTripped) this.#answerCount += 1;
    this.#isProbing = false;
  }
}

function outOfReach(outcome: RaftError["outcome"]): RaftError {
  const reason =
    "the group is out of reach, so the limiter fails at once instead of delaying the request. " +
    "Counting resumes when the group is back: run quorate status to see what it lacks. To let requests " +
    "pass meanwhile, set the option passOnStoreError, or skipOnError in Fastify";
  return new RaftError("unavailable", reason, { outcome });
}
