import { type LogIndex, type NodeId, none } from "@quorate/core";
import type { ComponentsWith } from "../base/components.ts";
import type { ApplyAnswer, ApplyReport } from "../calls/peer-reports.ts";

/** By how much the state machines of learners can extend the timeout of a change, in milliseconds. */
const extensionMsMax = 3_600_000;

type UsedComponents = ComponentsWith<"network" | "peers">;

interface Learner {
  /** What the learner knew to be committed once its log had caught up; undefined until then. */
  readonly goalIndex: LogIndex | undefined;
  readonly hadSnapshot: boolean;
  readonly report: ApplyReport;
}

/**
 * Waits until the state machines of learners have restored their snapshots, and applied what was committed
 * when their logs caught up. A learner acknowledges a snapshot as soon as it is stored. If it became a voter
 * then, a restore that fails could cost the group its majority, and one that is long could leave nobody who
 * can lead.
 *
 * The goal does not move with the log, since a learner that is as slow as a busy leader would never reach it.
 *
 * While a learner restores or advances, each leader extends the change's timeout, also on the node that has
 * forwarded the change. During the wait:
 *
 * - If the learner's event loop is blocked, the timeout is extended while it is connected or its port
 *   accepts connections. The receipt for its snapshot is enough, since the restore may block before the log
 *   is acknowledged. If it dies or is cut off, the timeout runs out.
 * - If the leader changes, the caller's node asks the next one.
 * - If the caller aborts or its node dies, the leader ends the change, or stops extending it.
 * - If the same promotion is asked for again, both calls wait, each with its own timeout.
 * - The removal of another member goes ahead. The wait goes on, unless its change is a `set` or has an
 *   `ifIndex`. Any other change that names the learner ends it with `catch_up_failed`.
 *
 * `Client.changeMembers` and the CLI restart their timeout at each `102 Processing`. Hosts cannot observe
 * each other's restores, so `drain` and `remove` renew their default timeout while copies move, and keep to
 * an explicit one. The autopilot, the hosts' planner and etcd's member calls must soon decide again or
 * answer, so their timeouts are never extended.
 */
export class RestoreWait {
  readonly beganAt: number;
  readonly #ids: readonly NodeId[];
  readonly #components: UsedComponents;
  /** Whether a learner may have begun a restore before it could be asked. */
  readonly #mayBeRestoring: boolean;
  /** Adds time to the change's timeout: the time in which a learner has restored or applied. */
  readonly #extend: (ms: number) => void;
  readonly #learners = new Map<NodeId, Learner>();
  #caughtUpAt: number | undefined;
  #awaited: readonly NodeId[];
  /** The time up to which work of the learners has extended the timeout. */
  #extendedUntil: number;
  /** A learner that was taken to be at work at the last `look`, though it does not answer. */
  #silentId: NodeId | undefined;

  constructor(
    components: UsedComponents,
    ids: readonly NodeId[],
    now: number,
    mayBeRestoring: boolean,
    extend: (ms: number) => void,
  ) {
    this.beganAt = now;
    this.#ids = ids;
    this.#components = components;
    this.#mayBeRestoring = mayBeRestoring;
    this.#extend = extend;
    this.#awaited = ids;
    this.#extendedUntil = now;
  }

  /** The learners that were not known to be ready at the last `look`. */
  get awaited(): readonly NodeId[] {
    return this.#awaited;
  }

  /**
   * What the state machine of a learner still has to do, as text for people; undefined if nothing is known.
   */
  describe(): string | undefined {
    for (const [id, { report, goalIndex = none }] of this.#learners) {
      const machine = `the state machine of node ${id}`;
      if (report.isRestoring) return `${machine} has not finished restoring its snapshot`;
      if (report.appliedIndex < goalIndex) {
        return `${machine} has applied entry ${report.appliedIndex} of ${goalIndex}`;
      }
    }
    if (this.#silentId === undefined) return undefined;
    return `node ${this.#silentId} does not say how far its state machine has come`;
  }

  /** The logs of the learners have caught up. From now on, their answers can show that they are ready. */
  onCaughtUp(now: number): void {
    this.#caughtUpAt ??= now;
  }

  /** Asks the learners, and takes note of their answers. Call this at least once per tick. */
  look(now: number): void {
    const { options, peers } = this.#components;
    const silenceMs = options.electionTimeoutMs / 2;
    const since = this.#caughtUpAt ?? this.beganAt;
    this.#silentId = undefined;
    this.#awaited = this.#ids.filter((id) => {
      const answer = peers.reports.poll(id, since);
      if (answer !== undefined && this.#note(id, answer)) return false;
      const isSilent = now - (answer?.askedAt ?? since) >= silenceMs;
      if (isSilent && this.#mayWorkSilently(id)) this.#silentId = id;
      return true;
    });
    if (this.#silentId !== undefined && now - this.#extendedUntil >= silenceMs) {
      this.#extendUntil(now);
    }
  }

  /**
   * Whether its state machine may be why a learner does not answer. A restore can block the event loop, and
   * 0.5.0 ignores the question until it has applied the entry that made this leader a member.
   */
  #mayWorkSilently(id: NodeId): boolean {
    const wasRestoring = this.#learners.get(id)?.hadSnapshot ?? this.#mayBeRestoring;
    const mayWork = wasRestoring || this.#caughtUpAt !== undefined;
    return mayWork && this.#components.network.contacts.seemsRunning(id);
  }

  #extendUntil(time: number): void {
    const until = Math.min(time, this.beganAt + extensionMsMax);
    if (until <= this.#extendedUntil) return;
    this.#extend(until - this.#extendedUntil);
    this.#extendedUntil = until;
  }

  /** Returns whether the learner is ready. For an older version, which cannot tell, its log is enough. */
  #note(id: NodeId, { askedAt, report }: ApplyAnswer): boolean {
    if (report === undefined) return true;
    const before = this.#learners.get(id);
    const goalIndex =
      this.#caughtUpAt === undefined ? undefined : (before?.goalIndex ?? report.commitIndex);
    const hadSnapshot = report.isRestoring || before?.hadSnapshot === true;
    const learner = { goalIndex, hadSnapshot, report };
    this.#learners.set(id, learner);
    if (before !== undefined && hasWorked(before, report)) this.#extendUntil(askedAt);
    return isReady(learner);
  }
}

function isReady({ goalIndex = Infinity, report }: Learner): boolean {
  return !report.isRestoring && report.appliedIndex >= goalIndex;
}

/**
 * Whether the change has waited for the learner's state machine, and that has been at work. A learner takes
 * only a part of the log while it restores, so the rest of its catching up counts too.
 */
function hasWorked(before: Learner, { isRestoring, appliedIndex }: ApplyReport): boolean {
  const wasAwaited = before.goalIndex === undefined ? before.hadSnapshot : !isReady(before);
  return wasAwaited && (isRestoring || appliedIndex > before.report.appliedIndex);
}
