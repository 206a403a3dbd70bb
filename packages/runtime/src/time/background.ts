import type { NodeId, RaftError } from "@quorate/core";
import type { FailingTask } from "../api/background.ts";
import type { Clock } from "../api/ports.ts";
import { backoffMs } from "./backoff.ts";
import { LazyMap, LazySet } from "./lazy-collections.ts";
import type { Background, BackgroundTask, TaskName } from "./background-task.ts";

/** When the failures of a task are worth telling, and when they are over. */
interface Rule {
  /** So many attempts in a row must fail, over at least so many milliseconds. */
  readonly afterCount: number;
  readonly afterMs: number;
  /** After this time without an attempt that failed, the task counts as given up. */
  readonly forgetMs: number;
  /** Whether the failures say nothing about attempts under another leader. */
  readonly needsLeader: boolean;
}

const local: Rule = { afterCount: 3, afterMs: 2000, forgetMs: Infinity, needsLeader: false };
const transfer: Rule = { ...local, needsLeader: true };
/** The usual task proposes something, which fails for a while during any election or deploy. */
const proposing: Rule = { afterCount: 3, afterMs: 30_000, forgetMs: 60_000, needsLeader: true };

const rules: { readonly [Name in TaskName]?: Rule } = {
  "take-snapshot": local,
  "send-snapshot": transfer,
  "receive-snapshot": transfer,
  // A state is released only once, so there is no second failure to wait for.
  "release-state": { ...local, afterCount: 1, afterMs: 0, forgetMs: 60_000 },
  "compact-log": local,
  "write-log": local,
  "read-snapshot": local,
  // These are tried again only when there is a reason to.
  "keep-reserve": { ...local, forgetMs: 60_000 },
  "record-founders": { ...local, forgetMs: 60_000 },
  "write-instance-state": { ...local, forgetMs: 60_000 },
  "read-log": { ...local, forgetMs: 60_000 },
  // One attempt at these may last a minute.
  "move-copy": { ...proposing, afterCount: 2, forgetMs: Infinity },
  "change-members": { ...proposing, forgetMs: 120_000 },
};

/** The longest pause between two attempts, as a multiple of the first. */
const pauseFactorMax = 8;
/** An error may come from the user's code or from another node, and travels in every status. */
const reasonLengthMax = 500;
/**
 * The time between two checks of a wait counts for at most this share of its limit. A longer gap means that
 * the process was paused or blocked, and so could not notice that the wait was over.
 */
const gapShareMax = 1 / 4;

interface Trouble {
  readonly name: TaskName;
  readonly peer: NodeId | undefined;
  readonly reason: string;
  readonly beganAt: number;
}

interface Wait extends Trouble {
  readonly key: string;
  readonly limitMs: number;
  checkedAt: number;
  /** How much of the wait counts towards `limitMs`. */
  countedMs: number;
}

interface Failures extends Trouble {
  readonly count: number;
  readonly lastAt: number;
  readonly isWanted: (() => boolean) | undefined;
}

/**
 * Keeps work that has no caller from failing in silence. Each task reports its attempts, and gets its backoff
 * in return. What keeps failing or hangs is listed in the replica's status, from which findings and warnings
 * follow. No timer is set, and nothing is remembered of a task that is well.
 */
export class BackgroundTasks implements Background {
  readonly #clock: Pick<Clock, "now">;
  readonly #failures = new LazyMap<string, Failures>();
  readonly #waits = new LazySet<Wait>();
  #isSweeping = false;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  task(name: TaskName, peer?: NodeId): BackgroundTask {
    const key = keyOf(name, peer);
    return {
      fail: (error: RaftError, retryMs = 0, isWanted?: () => boolean) => {
        const lastAt = this.#clock.now();
        this.#sweep(lastAt);
        const before = this.#failures.get(key);
        const [count, beganAt] = [(before?.count ?? 0) + 1, before?.beganAt ?? lastAt];
        const reason = error.message.slice(0, reasonLengthMax);
        this.#failures.set(key, { name, peer, reason, beganAt, count, lastAt, isWanted });
        return retryMs * backoffMs(count, { firstMs: 1, longestMs: pauseFactorMax });
      },
      clear: () => void this.#failures.delete(key),
      watch: (reason, limitMs, step) => {
        const beganAt = this.#clock.now();
        const wait = {
          key,
          name,
          peer,
          reason,
          beganAt,
          limitMs,
          checkedAt: beganAt,
          countedMs: 0,
        };
        const end = (): void => void this.#waits.delete(wait);
        this.#waits.add(wait);
        step.then(end, end);
        return step;
      },
    };
  }

  failing(): readonly FailingTask[] | undefined {
    if (this.#failures.size + this.#waits.size === 0) return undefined;
    const now = this.#clock.now();
    this.#sweep(now);
    this.checkWaits();
    const found = new Map<string, FailingTask>();
    const add = (
      key: string,
      { name, peer, reason, beganAt }: Trouble,
      failureCount: number,
    ): void => {
      if (!found.has(key)) {
        found.set(key, { name, peer, failureCount, reason, forMs: now - beganAt });
      }
    };
    for (const wait of this.#waits) if (wait.countedMs >= wait.limitMs) add(wait.key, wait, 0);
    for (const [key, failures] of this.#failures) {
      if (areLasting(failures)) add(key, failures, failures.count);
    }
    return found.size === 0 ? undefined : [...found.values()];
  }

  /** Whether the task, which has just failed, has done so often and long enough to be listed as failing. */
  keepsFailing(name: TaskName, peer?: NodeId): boolean {
    const failures = this.#failures.get(keyOf(name, peer));
    return failures !== undefined && areLasting(failures);
  }

  /**
   * Counts the time of the waits, at every tick. A host polls `failing` for those of its replicas that take no
   * ticks.
   */
  checkWaits(): void {
    if (this.#waits.size === 0) return;
    const now = this.#clock.now();
    for (const wait of this.#waits) {
      wait.countedMs += Math.min(now - wait.checkedAt, gapShareMax * wait.limitMs);
      wait.checkedAt = now;
    }
  }

  /** Gives the tasks that depend on a leader a fresh start. */
  onLeaderChanged(): void {
    for (const [key, { name }] of this.#failures) {
      if (ruleOf(name).needsLeader) this.#failures.delete(key);
    }
  }

  /** `isWanted` may read the replica's status, which asks for the failing tasks, and so leads here again. */
  #sweep(now: number): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    try {
      for (const [key, { name, lastAt, isWanted }] of this.#failures) {
        if (now - lastAt >= ruleOf(name).forgetMs || isWanted?.() === false) {
          this.#failures.delete(key);
        }
      }
    } finally {
      this.#isSweeping = false;
    }
  }
}

function keyOf(name: TaskName, peer: NodeId | undefined): string {
  return peer === undefined ? name : `${name} ${peer}`;
}

function areLasting({ name, count, beganAt, lastAt }: Failures): boolean {
  const { afterCount, afterMs } = ruleOf(name);
  return count >= afterCount && lastAt - beganAt >= afterMs;
}

function ruleOf(name: TaskName): Rule {
  return rules[name] ?? proposing;
}
