import { type NodeId, none } from "@quorate/core";
import {
  type Clock,
  loadObserver,
  LoadRing,
  type LoadSample,
  Recent,
  type ReplicaObserver,
  type ReportedEvent,
  reportedEventOf,
  type Timer,
  type ToldEvent,
  withHandover,
} from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { CopyQuestion, HostInspector, InspectedCopy } from "../api/overview.ts";
import type { GroupRecord } from "../catalog/state.ts";

type Follower = Parameters<HostInspector["followCopies"]>[0];

/** An open copy with its journal, and what to call when it has closed. */
interface Kept extends InspectedCopy {
  readonly journal: CopyJournal;
  readonly ends: (() => void)[];
}

/** The journals of the open copies of a host. */
export class Journals {
  readonly #clock: Clock;
  readonly #now: () => number;
  readonly #open = new Map<GroupId, Kept>();
  readonly #followers: Follower[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    const originMs = clock.wall() - clock.now();
    this.#now = () => Math.floor(originMs + clock.now());
  }

  of(group: GroupId): CopyJournal | undefined {
    return this.#open.get(group)?.journal;
  }

  /** Keeps a journal of the copy that `open` makes with the given observer, which also tells `other`. */
  async begin<Copy extends InspectedCopy["replica"]>(
    { id, named }: GroupRecord,
    other: ReplicaObserver | undefined,
    open: (observer: ReplicaObserver) => Promise<Copy>,
  ): Promise<Copy> {
    const journal = new CopyJournal(this.#clock, this.#now);
    const replica = await open(journal.observer(other));
    const { leader, state } = replica.status();
    journal.leader = leader;
    journal.isRunning = state === "running";
    replica.subscribe((event) => journal.note(withHandover(event, replica)));
    const kept: Kept = { set: named.name, replica, journal, ends: [] };
    this.#open.set(id, kept);
    for (const follower of this.#followers) kept.ends.push(follower(kept));
    return replica;
  }

  /** The copy of `group` has closed. */
  end(group: GroupId): void {
    for (const end of this.#open.get(group)?.ends ?? []) end();
    this.#open.delete(group);
  }

  /** See `HostInspector.followCopies`. */
  follow(follower: Follower): void {
    this.#followers.push(follower);
    for (const kept of this.#open.values()) kept.ends.push(follower(kept));
  }
}

/** How many events are kept of each copy. */
const eventCountMax = 16;
/** For how long after a question the load of a copy is measured, in milliseconds. */
const watchMs = 60_000;

/** What is kept about a copy: its state and leader, a few events and, only while somebody asks, its load. */
class CopyJournal {
  /** By its id in the group. */
  leader: NodeId = none;
  /** Whether that is its state, without the cost of a status. */
  isRunning = true;
  readonly #clock: Clock;
  /** The time of day, by a clock that never goes back. */
  readonly #now: () => number;
  readonly #run: string;
  readonly #events = new Recent<readonly [atMs: number, ToldEvent]>(eventCountMax);
  #load: LoadRing | undefined;
  #watch: Timer | undefined;

  constructor(clock: Clock, now: () => number) {
    this.#clock = clock;
    this.#now = now;
    this.#run = String(now());
  }

  /** The observer for the copy. `other` is told everything as well. */
  observer(other: ReplicaObserver = {}): ReplicaObserver {
    return loadObserver(() => this.#load, other);
  }

  note(event: ToldEvent): void {
    if (event.kind === "leader-changed") this.leader = event.leader;
    else if (event.kind === "disk-full") this.isRunning = false;
    else if (event.kind === "disk-recovered") this.isRunning = true;
    else if (event.kind === "failed" || event.kind === "removed") {
      this.isRunning = false;
      this.leader = none;
    }
    // A misconfigured peer would soon push out all other events.
    if (event.kind !== "message-refused") this.#events.add([this.#now(), event]);
  }

  /** What the asker lacks, about the copy `id`. */
  newsFor(question: CopyQuestion, id: NodeId): CopyNews {
    this.#load ??= new LoadRing(this.#now);
    this.#watch?.cancel();
    this.#watch = this.#clock.setTimer(watchMs, () => (this.#load = undefined));
    this.#watch.keepAlive?.(false);
    const isKnown = question.run === this.#run;
    const events = this.#events.after(isKnown ? question.eventCount : 0);
    return {
      run: this.#run,
      atMs: this.#now(),
      samples: this.#load.since(isKnown ? question.fromMs : 0),
      events: events.flatMap(([atMs, event]) => reportedEventOf(id, event, atMs) ?? []),
      eventCount: this.#events.count,
    };
  }
}

/** The part of a member's report that tells of its past. */
interface CopyNews {
  readonly run: string;
  readonly atMs: number;
  readonly samples: readonly LoadSample[];
  readonly events: readonly ReportedEvent[];
  readonly eventCount: number;
}
