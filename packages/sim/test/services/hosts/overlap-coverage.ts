import { type GroupId, type Host, hostOf, partsOf } from "@quorate/host";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { ClusterContext, HostsCoverageKind } from "./context.ts";
import type { Group, GroupCall } from "./group.ts";

/** What the coverage of overlaps needs of its cluster. */
export interface OverlapWorld extends Pick<ClusterContext, "count" | "now"> {
  readonly electionMs: number;
  readonly groups: ReadonlyMap<GroupId, Group>;
}

/** Counts the situations in which only the waiting of a host keeps an old copy from overlapping a new one. */
export class OverlapCoverage {
  readonly #world: OverlapWorld;
  /** When a host first knew that each group is being removed. */
  readonly #retiredMs = new Map<GroupId, number>();
  /** A situation lasts, and is counted once. */
  readonly #counted = new Set<string>();

  constructor(world: OverlapWorld) {
    this.#world = world;
  }

  /** Looks at `host`, on which the state machines of `busyGroups` are in a call. */
  look(host: Host, busyGroups: readonly GroupId[]): void {
    const { catalog, copies } = partsOf(host);
    for (const id of catalog.state.groups.keys()) {
      const hosted = copies.find(id);
      if (hosted !== undefined && hosted.record === undefined) this.#onRetired(id);
    }
    for (const id of busyGroups) {
      const group = this.#world.groups.get(id);
      const { copy, record } = copies.find(id) ?? {};
      if (group === undefined || copy !== undefined || !group.hasOpenedOn(host.id)) continue;
      const waiting = [...catalog.state.groups.values()].filter(
        (other) => copies.find(other.id)?.waitsFor === "predecessor",
      );
      if (waiting.some(({ named }) => named.name === group.name)) {
        this.#countOnce("successor-waits-for-call", id, host.id);
      }
      if (record?.copies.findLast(({ node }) => hostOf(node) === host.id)?.state === "new") {
        this.#countOnce("returning-copy-waits-for-call", id, host.id);
      }
    }
  }

  /** Counts a group that still takes writes an election timeout after its removal has begun. */
  #onRetired(id: GroupId): void {
    const { now, electionMs, groups } = this.#world;
    if (!this.#retiredMs.has(id)) this.#retiredMs.set(id, now());
    const lateUs = ((this.#retiredMs.get(id) ?? 0) + electionMs) * usPerMs;
    const isLate = ({ at, ending }: GroupCall): boolean => at > lateUs && ending.kind === "applied";
    if (groups.get(id)?.callers.records.some(isLate) === true) {
      this.#countOnce("removal-waits-for-working-group", id);
    }
  }

  #countOnce(kind: HostsCoverageKind, ...subjects: readonly number[]): void {
    const key = [kind, ...subjects].join();
    if (!this.#counted.has(key)) this.#world.count(kind);
    this.#counted.add(key);
  }
}
