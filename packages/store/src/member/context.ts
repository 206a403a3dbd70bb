import { assert, expected, RaftError } from "@quorate/core";
import type { Companion, InnerCompanion } from "@quorate/runtime";
import { isFounding, restoreOf } from "../admin/restore.ts";
import { CounterPublisher } from "../counters/publisher.ts";
import { KeyTimes } from "../leases/key-times.ts";
import { LeaseTimes } from "../leases/times.ts";
import { type KvAnswer, type KvQuery, StoreMachine } from "../machine/machine.ts";
import type { MachineObserver } from "../machine/observer.ts";
import { type Admin, blankAdmin } from "../model/admin.ts";
import { storeFormat } from "../model/limits.ts";
import type { StoreStatus } from "../model/status.ts";
import type { ReplicatedLease } from "../state/view.ts";
import { TimeSlicer } from "../tree/work.ts";
import { WatchHub } from "../watches/hub.ts";
import type { CompleteMemberOptions } from "./options.ts";
import { MemberParts } from "./parts.ts";
import { TurnQueues } from "./turn-queues.ts";

/** The facts about a member that callers can read without waiting. */
interface Outline {
  readonly admin: Admin;
  readonly sizeBytes: number;
  readonly status: StoreStatus;
}

/** The state and the parts of one store member, which all its callers share. */
export class MemberContext {
  readonly options: CompleteMemberOptions;
  readonly machine: StoreMachine;
  readonly companion: Companion<KvQuery, KvAnswer>;
  /** Divides the work of all reads, taken together, into slices. */
  readonly pace: TimeSlicer;
  readonly watches: WatchHub;
  readonly counters: CounterPublisher;
  /** @internal */
  readonly turns: TurnQueues;
  readonly adminListeners: Set<(admin: Admin) => void> = new Set();
  /** The parts that need a replica. Undefined until the replica has started. */
  parts: MemberParts | undefined;
  /** Where the log ended when the replica started. Requests for turns up to there are stale, and are ignored. */
  #replayedIndex = 0;
  /** The value of `admin` about which the listeners were last notified. */
  #admin = blankAdmin;
  #format = 1;
  #isControlled = false;
  #isRestoring = false;
  /**
   * What callers see while the replica is being replaced: the facts from the moment when the former
   * replica ended. They are shown until the new replica has a state that is at least as recent.
   */
  #former: Outline | undefined;

  constructor(options: CompleteMemberOptions) {
    this.options = options;
    const { clock, sliceEffort, watchQueueCountMax } = options;
    const times = new LeaseTimes();
    const keyTimes = new KeyTimes();
    this.pace = new TimeSlicer(sliceEffort, clock);
    const view = () => (this.#former === undefined ? this.machine.view : undefined);
    this.watches = new WatchHub(view, this.pace, watchQueueCountMax);
    this.watches.hold = () => options.application?.activities.hold("waiting");
    this.watches.memoryBytes = () =>
      Math.min(this.parts?.group.memoryBytesMax ?? Infinity, options.objectBytesMax);
    this.turns = new TurnQueues(clock);
    const observer = this.#observer(times, keyTimes);
    this.machine = new StoreMachine(new TimeSlicer(sliceEffort, clock), observer);
    this.counters = new CounterPublisher({
      machine: this.machine,
      pace: this.pace,
      untilSettled: () => this.running.views.fresh({ consistency: "local" }),
      view: () => this.running.views.atHand({ consistency: "local" }),
      wallOffsetMs: () => this.parts?.groupClock.wallOffsetMs(),
    });
    const companion: InnerCompanion<KvQuery, KvAnswer> = {
      awaitsCommits: true,
      start: (host) => {
        assert(this.parts === undefined, "a member of a store has one replica");
        this.#replayedIndex = host.replica.status().last.index;
        this.parts = new MemberParts(
          host,
          { machine: this.machine, times, keyTimes },
          options,
          () => this.#lookAgain(),
        );
      },
      format: () => ({
        used: this.#former?.status.format.used ?? this.machine.format,
        newest: storeFormat,
      }),
      answer: async (request) => this.running.answer(request),
      checkVoter: (id) => this.parts?.voters.check(id),
      witnessRefusal: "the leases of a store need a majority of members that run the store",
      stop: () => {
        this.counters.retire();
        const end = this.running.stop();
        this.watches.stop(end);
        this.pace.stop(end);
        this.turns.clear();
      },
      onReplacing: () => {
        this.#former = { admin: this.admin, sizeBytes: this.sizeBytes, status: this.status() };
        this.counters.retire();
        this.machine.rewind();
        this.#replayedIndex = 0;
        this.watches.onReplacing();
        this.parts?.onReplacing();
      },
      onReplaced: (isSameGroup) => {
        this.parts?.onReplaced(isSameGroup ? undefined : this.watches.revision);
        this.#lookAgain();
      },
    };
    this.companion = companion;
  }

  get admin(): Admin {
    return (this.#former ?? this.machine).admin;
  }

  get sizeBytes(): number {
    return (this.#former ?? this.machine).sizeBytes;
  }

  status(): StoreStatus {
    const watchCount = this.watches.count;
    if (this.#former !== undefined) return { ...this.#former.status, watchCount };
    const waitsFor = this.parts?.formats.waitsFor ?? [];
    const restore = restoreOf(this.admin);
    const bytesMax = this.options.objectBytesMax;
    return {
      ...(restore && !isFounding(restore) && { restoredRevision: restore.revision }),
      format: { used: this.machine.format, newest: this.options.formatMax, waitsFor },
      ...this.machine.figures(),
      ...(bytesMax < Infinity && { heap: { bytes: this.machine.objectBytes, bytesMax } }),
      watchCount,
    };
  }

  /**
   * The parts of the running member. Throws before the replica has started, and after it has ended.
   */
  get running(): MemberParts {
    const { parts } = this;
    if (parts === undefined) throw unstarted();
    if (parts.group.end !== undefined) throw parts.group.end;
    return parts;
  }

  #observer(times: LeaseTimes, keyTimes: KeyTimes): MachineObserver {
    const { watches } = this;
    const { clock } = this.options;
    const onAmended = (lease: ReplicatedLease): void => {
      times.amend(lease, clock.now(), clock.wall());
      this.parts?.expiry.observe();
      this.parts?.checkpoints.onLease(lease.key);
    };
    return {
      onChange: (change) => {
        this.counters.onChange(change);
        return watches.onChange(change);
      },
      onExpired: (versions) => this.counters.onExpired(versions),
      onEndSet: (version) => this.counters.onEndSet(version),
      isInterestedIn: (first, last) => watches.isWatched(first, last),
      onRevision: (revision) => {
        if (this.#former === undefined) watches.onRevision(revision);
      },
      onTurnRequest: (request, hasWritten, index) => {
        if (index > this.#replayedIndex) this.turns.onRequest(request, hasWritten);
      },
      onGranted: (lease) => {
        times.add(lease, clock.now());
        onAmended(lease);
      },
      onAmended,
      onEnded: (lease) => times.remove(lease.key),
      onUndated: (number, ttlMs) => keyTimes.onUndated(number, ttlMs, clock.now()),
      onDated: (last) => keyTimes.onDated(last),
      onClock: (checkpoint) => keyTimes.onClock(checkpoint, clock.now(), clock.wall()),
      onRestoring: () => {
        this.#isRestoring = true;
        this.counters.retire();
        times.clear();
        keyTimes.clear();
        this.turns.clear();
        this.parts?.checkpoints.onRestoring();
        watches.onRestoring();
      },
      onBumping: () => {
        watches.onBumping();
        // An earlier version stops at the bump's entry, but can start from a snapshot that is taken
        // after it.
        if (this.machine.format === 2) void Promise.resolve().then(() => this.#takeSnapshot());
      },
      onSettled: () => this.#onSettled(),
    };
  }

  /**
   * Checks whether a member that has rejoined is ready to show its new state. In the middle of an
   * apply nothing is done, because `#onSettled` makes the same check when the apply ends.
   */
  #lookAgain(): void {
    if (this.#former !== undefined && this.machine.view !== undefined) this.#onSettled();
  }

  #onSettled(): void {
    const { machine, watches, parts } = this;
    if (this.#former !== undefined && parts?.bumper.isDue === false) {
      this.#former = undefined;
      watches.onRevision(machine.figures().revision);
    }
    this.counters.onSettled();
    watches.onSettled();
    parts?.views.onSettled();
    parts?.keyExpiry.onApplied();
    parts?.pruner.onApplied();
    this.#tellAdmin();
    if (machine.format !== this.#format) parts?.checkpoints.observe();
    this.#format = machine.format;
    const isTurnedOn = machine.admin.access.isEnabled && !this.#isControlled;
    // Take a snapshot when access control is turned on. Otherwise a restart would begin with a
    // state that anybody may read, and would keep that state until a leader says what is committed.
    if (isTurnedOn && !this.#isRestoring) void Promise.resolve().then(() => this.#takeSnapshot());
    this.#isControlled = machine.admin.access.isEnabled;
    this.#isRestoring = false;
  }

  #tellAdmin(): void {
    const { admin } = this;
    if (admin === this.#admin) return;
    this.#admin = admin;
    // The listeners are called later, because an exception inside the state machine would stop it.
    for (const listener of this.adminListeners) void Promise.resolve(admin).then(listener);
  }

  async #takeSnapshot(): Promise<void> {
    await this.parts?.group.replica.snapshot().catch(expected);
  }
}

/** Returns the error for a call to a member whose replica has not started yet. */
export function unstarted(): RaftError {
  return new RaftError(
    "unavailable",
    "start a replica with the stateMachine and companion of the store",
  );
}
