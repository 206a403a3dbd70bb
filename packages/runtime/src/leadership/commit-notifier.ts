// In Raft, a follower learns of a commit from the leader's next append or heartbeat. A watch on that follower
// should not wait so long. So the leader *announces* a commit that no further entry follows, with an empty
// append that is not acknowledged. An announcement that is lost or left out only delays the news until the next
// heartbeat.
//
// While a client's writes follow one another within 2 ms, an announcement waits that long for the next. If the
// application runs on another thread, `afterProposers` first waits up to 5 ms for an iteration of its event
// loop.
import { type LogIndex, none, type RaftNode } from "@quorate/core";
import type { LoopWith } from "../base/components.ts";
import type { Clock, Timer } from "../api/ports.ts";

type NotifiedNode = Pick<RaftNode, "role" | "commitIndex" | "lastIndex" | "commitNotices">;

/**
 * How long the announcement of a commit may wait for the next entry, in milliseconds. The value is empirical.
 * `commit-notifier.test.ts` fails with four times this value.
 */
const delayMs = 2;
/**
 * An announcement waits only after at least `streakMin` commits in a row were followed by an entry within
 * `delayMs`. That threshold may double up to `streakMax`. The values are empirical. `commit-notifier.test.ts` fails
 * with four times the value of `streakMin`.
 */
const streakMin = 16;
const streakMax = 1024;

/**
 * Decides when a commit is announced. It first gives the proposers one iteration of the event loop: if they go
 * on, their appends carry the news at no cost. If a result has just been sent to a follower, the news follows
 * at once instead, and shares its packet.
 *
 * A proposer in another process takes longer than an iteration, and announcing each of its writes would double
 * the messages. So while entries keep following closely, announcements are delayed, as TCP delays
 * acknowledgements. But a proposer may be waiting for that very announcement, through a watch, and then a delay
 * only slows it down. So whenever delays have saved only a few announcements, the next delay needs twice as
 * many closely following entries.
 */
export class CommitNotifier {
  readonly #node: NotifiedNode;
  readonly #clock: Clock;
  readonly #loop: LoopWith<"sendNow" | "resume">;
  readonly #afterProposers: (then: () => void) => void;
  #index: LogIndex = none;
  /** Since when the log has ended with a commit, if it does. */
  #quietAt: number | undefined;
  /** How many such commits in a row an entry has followed closely, and how many it takes for a delay. */
  #streak = 0;
  #streakNeeded = streakMin;
  #timer: Timer | undefined;
  #hasAnswered = false;

  constructor(
    node: NotifiedNode,
    clock: Clock,
    loop: LoopWith<"sendNow" | "resume">,
    afterProposers = (then: () => void): void => then(),
  ) {
    this.#afterProposers = afterProposers;
    this.#node = node;
    this.#clock = clock;
    this.#loop = loop;
  }

  /** Call this before `onApplied` if one of the entries was forwarded here, and its result is being sent. */
  onAnswered(): void {
    this.#hasAnswered = true;
  }

  /** Call this when entries were applied. */
  onApplied(): void {
    const node = this.#node;
    const index = node.commitIndex;
    const hasAnswered = this.#hasAnswered;
    this.#hasAnswered = false;
    if (node.role !== "leader" || index !== node.lastIndex || index === this.#index) return;
    this.#index = index;
    if (this.#streak >= this.#streakNeeded) this.#delay(index);
    else if (hasAnswered) this.#announce(index);
    else this.#clock.defer(() => this.#afterProposers(() => this.#announce(index)));
    this.#quietAt = this.#clock.now();
  }

  /** Call this when entries may have been appended. */
  observe(): void {
    if (this.#quietAt === undefined || this.#node.lastIndex === this.#index) return;
    const quietMs = this.#clock.now() - this.#quietAt;
    this.#quietAt = undefined;
    // A clock that stands still, as that of a test may, would never end a delay.
    const isClose = this.#timer !== undefined || (quietMs > 0 && quietMs < delayMs);
    this.#streak = isClose ? this.#streak + 1 : 0;
    this.stop();
  }

  /** Drops an announcement that is delayed. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #delay(index: LogIndex): void {
    this.stop();
    this.#timer = this.#clock.setTimer(delayMs, () => {
      const hasSaved = this.#streak >= this.#streakNeeded + streakMin;
      this.#streakNeeded = hasSaved ? streakMin : Math.min(2 * this.#streakNeeded, streakMax);
      this.#streak = 0;
      this.#timer = undefined;
      this.#announce(index);
    });
    this.#timer.keepAlive?.(false);
  }

  #announce(index: LogIndex): void {
    if (this.#node.lastIndex !== index) return;
    this.#loop.resume(() => this.#loop.sendNow(this.#node.commitNotices()));
  }
}
