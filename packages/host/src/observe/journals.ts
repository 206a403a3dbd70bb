import type { Clock, ReplicaObserver } from "@quorate/runtime";
import type { GroupId } from "../api/ids.ts";
import type { HostInspector, InspectedCopy } from "../api/overview.ts";
import type { GroupRecord } from "../catalog/state.ts";
import { CopyJournal } from "./journal.ts";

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
    replica.subscribe((event) => journal.note(event));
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
