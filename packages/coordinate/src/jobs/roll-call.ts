import type { Revision } from "@quorate/store";
import type { Votes } from "./moves.ts";
import type { SeenHeartbeat } from "./records.ts";

// A heartbeat outlasts its process, so it proves no life. One that existed at a revision and was written
// after it does: all such processes were alive together, and none is the successor of another. So a process
// that needs a vote names a revision, and the others answer by writing their heartbeats again.

/** How long a round waits for answers, besides the time that calls take. */
const answerMs = 500;
/** The same for a process that was outvoted: if it is wrong, others that merely pause must still count. */
const outvotedAnswerMs = 2500;
/** The longest call that is allowed for: of this process, and by the word of one that may be dead. */
const ownCallMsMax = 2000;
const otherCallMsMax = 1500;
/** How long the result of a round is used, besides the time that calls take. */
const validMs = 2000;

interface Round {
  readonly revision: Revision;
  /** `asking` until the question is in the store. A round that another process began is `lastQuestion`. */
  stage: "asking" | "open" | "closed" | "joined";
  /** When the stage ends. While `asking`, when it began. */
  at: number;
  /** How long the question took. */
  callMs: number;
  /** The round just before, which somebody did not answer. */
  readonly previous?: Revision;
}

/** Finds out which processes of a job are alive. All times are of the monotonic clock. */
export class RollCall {
  /** What the heartbeat of this process must ask. */
  asks: Revision = 0;
  /** Whether the living have decided against this process. */
  isOutvoted = false;
  /** Heartbeats up to here were asked for twice in vain. They count again once they are written. */
  #silentUpTo: Revision = 0;
  #lastQuestion: Revision;
  /** When the first question of the last round was written. */
  #writtenAt: Revision = 0;
  #round: Round | undefined;

  /** Questions up to `revision` may be old. */
  constructor(revision: Revision) {
    this.#lastQuestion = revision - 1;
  }

  /** That of the round whose answers count now, if any. */
  get stage(): Round["stage"] | undefined {
    return this.#round?.stage;
  }

  /** When to call `count` again. */
  get wakeAt(): number {
    return this.#round === undefined || this.#round.stage === "asking" ? Infinity : this.#round.at;
  }

  /** Begins a round. `revision` is the newest that this process knows. */
  ask(revision: Revision, now: number): void {
    this.asks = revision;
    this.#round = { revision, stage: "asking", at: now, callMs: 0 };
  }

  /** Discards the answers. */
  forget(): void {
    this.#round = undefined;
  }

  isSilent({ asks, modRevision }: SeenHeartbeat): boolean {
    return asks !== undefined && modRevision <= this.#silentUpTo;
  }

  /**
   * Whether the round is over, and all its answers came after the question. A process that was blocked names
   * an old revision, and takes for an answer what was written long ago.
   */
  isFresh(others: readonly SeenHeartbeat[]): boolean {
    if (this.#round?.stage !== "closed") return false;
    const { revision, previous = revision } = this.#round;
    return !others.some((one) => spans(one, previous) && one.modRevision < this.#writtenAt);
  }

  /** Who of `others` has a say. May begin another round. */
  count(
    own: SeenHeartbeat,
    others: readonly SeenHeartbeat[],
    revision: Revision,
    now: number,
  ): Votes {
    this.#joinRound(own, others, now);
    const round = this.#round;
    const { awaited } = this.#votes(others, now);
    if (round?.stage === "asking" && own.asks === round.revision) {
      round.callMs = Math.min(now - round.at, ownCallMsMax);
      const callMs = awaited.map((one) => Math.min(one.callMs ?? 0, otherCallMsMax));
      const waitMs = this.isOutvoted ? outvotedAnswerMs : answerMs;
      if (round.previous === undefined) this.#writtenAt = own.modRevision;
      [round.stage, round.at] = ["open", now + waitMs + 2 * Math.max(round.callMs, ...callMs)];
    }
    if (round?.stage === "open" && (awaited.length === 0 || now >= round.at)) {
      if (awaited.length > 0 && round.previous === undefined) {
        // The group may have been unable to take answers. If it takes a second question, that is over.
        this.asks = revision;
        this.#round = { revision, stage: "asking", at: now, callMs: 0, previous: round.revision };
      } else {
        if (awaited.length > 0) this.#silentUpTo = round.previous ?? 0;
        [round.stage, round.at] = ["closed", now + validMs + 4 * round.callMs];
      }
    }
    return this.#votes(others, now);
  }

  /** Ends a round that is too old, and takes up the question of another process if it has none. */
  #joinRound(own: SeenHeartbeat, others: readonly SeenHeartbeat[], now: number): void {
    const { stage, at = Infinity } = this.#round ?? {};
    if ((stage === "closed" || stage === "joined") && now >= at) this.#round = undefined;
    for (const other of others) {
      const revision = questionOf(other);
      if (revision <= this.#lastQuestion) continue;
      this.#lastQuestion = revision;
      const endsAt = other.seenAt + answerMs;
      if (revision < own.createRevision || now >= endsAt) continue;
      this.#round ??= { revision, stage: "joined", at: endsAt, callMs: 0 };
    }
  }

  #votes(others: readonly SeenHeartbeat[], now: number): Votes {
    const { revision = Infinity, previous = 0, stage } = this.#round ?? {};
    const present = [];
    const awaited = [];
    for (const other of others) {
      if (other.asks === undefined) {
        // It answers nothing, so it counts until its lease ends. Its clock shows at least this.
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

/** A revision from the future is of a store that was restored since: no answer would do. */
function questionOf({ asks = 0, modRevision }: SeenHeartbeat): Revision {
  return asks < modRevision ? asks : 0;
}

function spans({ createRevision, modRevision }: SeenHeartbeat, revision: Revision): boolean {
  return createRevision <= revision && revision < modRevision;
}
