import { assert, unreachable } from "./assert.ts";
import type { EntryId } from "./entry.ts";
import type { LogIndex } from "./ids.ts";
import { type InflightLimits, Inflights } from "./inflights.ts";

/**
 * What the leader knows about one follower's log, and how it may send to it (thesis §10.2.1).
 *
 *     probe ──ack──► replicate
 *      │ ▲               │
 *      │ └── rejection, connection lost
 *      ▼
 *     snapshot ──ack──► replicate
 *         └──arrived, or given up──► probe
 *
 * Invariant: `matchIndex < nextIndex`.
 */
export type Progress = Probe | Replicate | SnapshotProgress;

interface Tracked {
  /**
   * The index up to which the follower's log is known to match the leader's. It never decreases.
   */
  readonly matchIndex: LogIndex;
  /** The next entry to send. */
  readonly nextIndex: LogIndex;
}

/**
 * The state in which the leader does not know where the logs diverge. It sends one append at a
 * time, and waits for the answer.
 */
export interface Probe extends Tracked {
  readonly kind: "probe";
  /**
   * Whether an append is on its way. The answer to that append, or to a heartbeat, clears this
   * flag.
   */
  readonly awaiting: boolean;
}

/**
 * The state in which the logs agree up to `nextIndex`, as far as the leader knows. It streams
 * entries ahead of the acknowledgements.
 */
export interface Replicate extends Tracked {
  readonly kind: "replicate";
  /** What was sent but not acknowledged yet. */
  readonly inflights: Inflights;
  /**
   * Whether to send an append even if it is empty. The flag is set when a heartbeat is answered
   * while appends are in flight. If one of those was lost, the follower rejects the new append, so
   * the window cannot stay stuck.
   */
  readonly nudge: boolean;
}

/**
 * The state in which the leader's log no longer has the entries that the follower needs, so the
 * follower is being sent a snapshot (§7).
 */
export interface SnapshotProgress extends Tracked {
  readonly kind: "snapshot";
  /** The index of the last entry that the snapshot covers. */
  readonly pendingIndex: LogIndex;
}

/**
 * How many entries may be in flight to one follower; a message that crosses this limit is still sent. The
 * limit in bytes admits half a million small ones, and making messages of so many at once keeps a leader from
 * its heartbeats.
 */
export const inflightEntryCountMax = 65_536;

/** A follower about which nothing is known, except that its log may end where the leader's does. */
export function newProgress(nextIndex: LogIndex): Progress {
  return { kind: "probe", matchIndex: 0, nextIndex, awaiting: false };
}

/**
 * The follower acknowledged everything up to `index`. An older acknowledgement changes nothing.
 * `firstIndex` is where the leader's log begins: a follower that has reached it no longer needs a snapshot.
 */
export function acked(
  progress: Progress,
  index: LogIndex,
  firstIndex: LogIndex,
  limits: InflightLimits,
): Progress {
  const matchIndex = Math.max(progress.matchIndex, index);
  switch (progress.kind) {
    case "probe": {
      // An acknowledgement from before this probe says nothing about where the logs diverge.
      if (index < progress.matchIndex) return progress;
      const inflights = new Inflights(limits);
      return { kind: "replicate", matchIndex, nextIndex: matchIndex + 1, inflights, nudge: false };
    }
    case "replicate": {
      progress.inflights.freeTo(index);
      if (index <= progress.matchIndex) return progress;
      const { inflights, nudge } = progress;
      const nextIndex = Math.max(progress.nextIndex, matchIndex + 1);
      return { kind: "replicate", matchIndex, nextIndex, inflights, nudge };
    }
    case "snapshot": {
      // Any acknowledgement that the log can continue from will do, whatever became of the snapshot.
      if (matchIndex + 1 < firstIndex) {
        return { ...progress, matchIndex, nextIndex: matchIndex + 1 };
      }
      const inflights = new Inflights(limits);
      return { kind: "replicate", matchIndex, nextIndex: matchIndex + 1, inflights, nudge: false };
    }
    default:
      return unreachable(progress);
  }
}

/**
 * The follower rejected the append after `prevIndex`; its log may match up to `candidate`. Goes
 * back as far as needed, but never to `matchIndex` or before. A rejection changes nothing if it
 * does not answer the latest probe, or if what it rejects has been acknowledged since.
 */
export function rejected(progress: Progress, prevIndex: LogIndex, candidate: LogIndex): Progress {
  const { matchIndex } = progress;
  switch (progress.kind) {
    case "probe": {
      if (progress.nextIndex - 1 !== prevIndex || prevIndex <= matchIndex) return progress;
      const nextIndex = Math.max(Math.min(prevIndex, candidate + 1), matchIndex + 1);
      return { kind: "probe", matchIndex, nextIndex, awaiting: false };
    }
    case "replicate": {
      if (prevIndex <= matchIndex) return progress;
      return { kind: "probe", matchIndex, nextIndex: matchIndex + 1, awaiting: false };
    }
    case "snapshot":
      return progress;
    default:
      return unreachable(progress);
  }
}

/** The follower answered a heartbeat: it is alive, so what it has not acknowledged may have been lost. */
export function alive(progress: Progress, lastIndex: LogIndex): Progress {
  switch (progress.kind) {
    case "probe":
      return progress.awaiting ? { ...progress, awaiting: false } : progress;
    case "replicate":
      return progress.matchIndex < lastIndex ? { ...progress, nudge: true } : progress;
    case "snapshot":
      return progress;
    default:
      return unreachable(progress);
  }
}

/** The connection to the follower was lost, and perhaps everything in flight with it. */
export function disconnected(progress: Progress): Progress {
  const { matchIndex } = progress;
  return { kind: "probe", matchIndex, nextIndex: matchIndex + 1, awaiting: false };
}

/** A snapshot that ends at `pendingIndex` was handed out: nothing else is sent until its fate is known. */
export function snapshotSent(progress: Progress, pendingIndex: LogIndex): Progress {
  const { matchIndex, nextIndex } = progress;
  assert(nextIndex <= pendingIndex, "a snapshot is for what the log does not hold");
  return { kind: "snapshot", matchIndex, nextIndex, pendingIndex };
}

/**
 * The snapshot arrived, or was given up. Either way the follower is probed, but only after its next
 * sign of life, so that one which refuses at once is not sent one snapshot after another.
 */
export function snapshotSettled(progress: Progress, ok: boolean): Progress {
  if (progress.kind !== "snapshot") return progress;
  const { matchIndex, pendingIndex } = progress;
  const nextIndex = (ok ? Math.max(matchIndex, pendingIndex) : matchIndex) + 1;
  return { kind: "probe", matchIndex, nextIndex, awaiting: true };
}

/** An append that follows `prev` was handed out, with `count` entries of `bytes` bytes in total. */
export function sent(progress: Progress, prev: EntryId, count: number, bytes: number): Progress {
  assert(prev.index === progress.nextIndex - 1, "appends are handed out in order");
  switch (progress.kind) {
    case "probe":
      return { ...progress, awaiting: true };
    case "replicate": {
      const { matchIndex, inflights } = progress;
      const nextIndex = progress.nextIndex + count;
      if (count > 0) inflights.add(nextIndex - 1, bytes);
      return { kind: "replicate", matchIndex, nextIndex, inflights, nudge: false };
    }
    case "snapshot":
      return progress;
    default:
      return unreachable(progress);
  }
}

/**
 * Whether an append, or a snapshot in its place, should be sent to the follower now. The leader's
 * log ends at `lastIndex`.
 */
export function isAppendDue(progress: Progress, lastIndex: LogIndex): boolean {
  switch (progress.kind) {
    case "probe":
      return !progress.awaiting;
    case "replicate":
      return progress.nudge || (progress.nextIndex <= lastIndex && !isFull(progress));
    case "snapshot":
      return false;
    default:
      return unreachable(progress);
  }
}

function isFull({ inflights, matchIndex, nextIndex }: Replicate): boolean {
  return inflights.full || nextIndex > matchIndex + inflightEntryCountMax;
}

/** Whether nothing more is sent until the follower answers. */
export function isPaused(progress: Progress): boolean {
  switch (progress.kind) {
    case "probe":
      return progress.awaiting;
    case "replicate":
      return isFull(progress);
    case "snapshot":
      return true;
    default:
      return unreachable(progress);
  }
}
