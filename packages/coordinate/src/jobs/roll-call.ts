import type { Revision } from "@quorate/store";
import type { Votes } from "./moves.ts";
import type { SeenHeartbeat } from "./records.ts";

// A heartbeat remains until its lease expires, so it does not prove that its process is alive. But
// a process whose heartbeat existed at some revision, and was written again later, was alive at
// that revision. All such processes were alive together, so none is a restart of another and none
// votes twice. A process that needs votes therefore publishes a revision as its question, and the
// others answer by writing their heartbeats again.

/** How long a poll waits for answers, besides the time that calls take. */
const answerMs = 500;
/**
 * How long a process that was outvoted waits for answers. It is probably wrong, so it must not win
 * just because the others have paused.
 */
const outvotedAnswerMs = 2500;
/**
 * The most latency that a poll allows for: as this process has measured it, and as the heartbeat
 * of another, possibly dead, process states it.
 */
const ownCallMsMax = 2000;
const otherCallMsMax = 1500;
/** How long the result of a poll is used, besides the time that calls take. */
const validMs = 2000;

interface Poll {
  readonly revision: Revision;
  /** The stages and their transitions are described at `RollCall`. */
  stage: "asking" | "open" | "closed" | "joined";
  /** When the current stage ends. For `asking`, which has no time limit, this is when it began. */
  at: number;
  /** How long it took to write the question and see it in the cache. */
  callMs: number;
  /** If this poll repeats one that some process did not answer, the revision of that first poll. */
  readonly previous?: Revision;
}

/**
 * Finds out which processes of a job are alive. All times are those of the monotonic clock. There
 * is at most one poll at a time, and `ask` starts it.
 *
 * - `asking`: the question is not in the store yet. Seeing it there leads to `open`.
 * - `open`: answers are awaited, and the last one leads to `closed`. If time runs out, a first
 *   poll goes back to `asking` with a new question. A second poll is `closed`, and the processes
 *   that answered neither count as silent.
 * - `closed`: only the processes that have answered have a vote. The poll expires after `validMs`.
 * - `joined`: another process asked while this one had no poll. The answers count here too, but
 *   nobody is presumed dead. The poll expires after `answerMs`.
 *
 * So a process that does not answer delays one slot by about a second, plus about six times the duration of
 * a call. One that is proved to have ended is left out at once.
 */
export class RollCall {
  /** The question that the heartbeat of this process must carry. */
  asks: Revision = 0;
  /** Whether the live processes have outvoted the clock or the expression of this one. */
  isOutvoted = false;
  /**
   * Heartbeats that were last written up to this revision have missed two polls. They count again
   * once they are rewritten.
   */
  #silentUpTo: Revision = 0;
  #lastQuestion: Revision;
  /** The revision at which the first question of the latest roll call was written. */
  #writtenAt: Revision = 0;
  #poll: Poll | undefined;

  /** Questions about revisions before `revision` may be old, so their polls are not joined. */
  constructor(revision: Revision) {
    this.#lastQuestion = revision - 1;
  }

  /** The stage of the current poll, if there is one. */
  get stage(): Poll["stage"] | undefined {
    return this.#poll?.stage;
  }

  /** When to call `count` again. */
  get wakeAt(): number {
    return this.#poll === undefined || this.#poll.stage === "asking" ? Infinity : this.#poll.at;
  }

  /** Begins a poll. `revision` is the newest that this process knows. */
  ask(revision: Revision, now: number): void {
    this.asks = revision;
    this.#poll = { revision, stage: "asking", at: now, callMs: 0 };
  }

  /**
   * Asks the others to write their heartbeats, but begins no poll, so nobody is presumed dead. Returns the
   * revision that their answers exceed. A question that is still on its way serves this purpose too.
   */
  ping(revision: Revision): Revision {
    if (this.#poll?.stage !== "asking") this.asks = revision;
    return this.asks;
  }

  /** Discards the answers. */
  forget(): void {
    this.#poll = undefined;
  }

  isSilent({ asks, modRevision }: SeenHeartbeat): boolean {
    return asks !== undefined && modRevision <= this.#silentUpTo;
  }

  /**
   * Whether the poll is closed, and all its answers were written after the question. That can be
   * false if this process was blocked: it then asks about an old revision, and old writes pass for
   * answers.
   */
  isFresh(others: readonly SeenHeartbeat[]): boolean {
    if (this.#poll?.stage !== "closed") return false;
    const { revision, previous = revision } = this.#poll;
    return !others.some((one) => spans(one, previous) && one.modRevision < this.#writtenAt);
  }

  /** Advances the poll, and returns which of `others` have a vote. The call may change `asks`. */
  count(
    own: SeenHeartbeat,
    others: readonly SeenHeartbeat[],
    revision: Revision,
    now: number,
  ): Votes {
    this.#joinPoll(own, others, now);
    const poll = this.#poll;
    const { awaited } = this.#votes(others, now);
    if (poll?.stage === "asking" && own.asks === poll.revision) {
      poll.callMs = Math.min(now - poll.at, ownCallMsMax);
      const callMs = awaited.map((one) => Math.min(one.callMs ?? 0, otherCallMsMax));
      const waitMs = this.isOutvoted ? outvotedAnswerMs : answerMs;
      if (poll.previous === undefined) this.#writtenAt = own.modRevision;
      [poll.stage, poll.at] = ["open", now + waitMs + 2 * Math.max(poll.callMs, ...callMs)];
    }
    if (poll?.stage === "open" && (awaited.length === 0 || now >= poll.at)) {
      if (awaited.length > 0 && poll.previous === undefined) {
        // The answers may be missing because the group could not take writes. Once it has taken a second
        // question, that can no longer be the reason.
        this.asks = revision;
        this.#poll = { revision, stage: "asking", at: now, callMs: 0, previous: poll.revision };
      } else {
        if (awaited.length > 0) this.#silentUpTo = poll.previous ?? 0;
        [poll.stage, poll.at] = ["closed", now + validMs + 4 * poll.callMs];
      }
    }
    return this.#votes(others, now);
  }

  /**
   * Ends a poll that has expired. Without a poll of its own, this process joins that of another.
   */
  #joinPoll(own: SeenHeartbeat, others: readonly SeenHeartbeat[], now: number): void {
    const { stage, at = Infinity } = this.#poll ?? {};
    if ((stage === "closed" || stage === "joined") && now >= at) this.#poll = undefined;
    for (const other of others) {
      const revision = questionOf(other);
      if (revision <= this.#lastQuestion) continue;
      this.#lastQuestion = revision;
      const endsAt = other.seenAt + answerMs;
      if (revision < own.createRevision || now >= endsAt) continue;
      this.#poll ??= { revision, stage: "joined", at: endsAt, callMs: 0 };
    }
  }

  #votes(others: readonly SeenHeartbeat[], now: number): Votes {
    const { revision = Infinity, previous = 0, stage } = this.#poll ?? {};
    const present = [];
    const awaited = [];
    for (const other of others) {
      if (other.asks === undefined) {
        // A process of version 0.2.0 never answers, so it counts until its lease ends. Its clock
        // has advanced at least by the time since its heartbeat was read.
        present.push({ ...other, time: other.time + Math.floor(now - other.seenAt) });
      } else if (spans(other, revision) || (stage === "closed" && spans(other, previous))) {
        present.push(other);
      } else if (stage !== "closed" && other.createRevision <= revision && !this.isSilent(other)) {
        awaited.push(other);
      }
    }
    return { present, awaited };
  }
}

/** Whether one of `others` waits for `own` to be written. */
export function isAsked(own: SeenHeartbeat, others: readonly SeenHeartbeat[]): boolean {
  return others.some((other) => questionOf(other) >= own.modRevision);
}

/**
 * Returns the question in a heartbeat, or 0. A question about a future revision dates from before a
 * restore, and is ignored because no write could answer it.
 */
function questionOf({ asks = 0, modRevision }: SeenHeartbeat): Revision {
  return asks < modRevision ? asks : 0;
}

function spans({ createRevision, modRevision }: SeenHeartbeat, revision: Revision): boolean {
  return createRevision <= revision && revision < modRevision;
}
