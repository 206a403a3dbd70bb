import type { NodeId } from "@quorate/core";
import type { GroupRecord, NameRecord } from "../catalog/state.ts";

/** How many of something each host has: in all, and of each set of shards. */
export class Load {
  readonly #all = new Map<NodeId, number>();
  readonly #shards = new Map<NameRecord, Map<NodeId, number>>();

  add({ named }: GroupRecord, host: NodeId, count: number): void {
    this.#all.set(host, this.of(host) + count);
    if (named.count === 0) return;
    const shards = this.#shards.get(named) ?? new Map<NodeId, number>();
    this.#shards.set(named, shards.set(host, (shards.get(host) ?? 0) + count));
  }

  /** Counts one of `group` for `to` instead of `from`. */
  shift(group: GroupRecord, from: NodeId, to: NodeId): void {
    this.add(group, from, -1);
    this.add(group, to, 1);
  }

  of(host: NodeId): number {
    return this.#all.get(host) ?? 0;
  }

  /** How many `host` has of the shards that `group` is one of. */
  ofShards({ named }: GroupRecord, host: NodeId): number {
    return this.#shards.get(named)?.get(host) ?? 0;
  }

  /** `hosts`, beginning with the one that should get another of `group`. Shards are busy together. */
  sorted(group: GroupRecord, hosts: readonly NodeId[]): NodeId[] {
    return hosts.toSorted(
      (a, b) =>
        this.ofShards(group, a) - this.ofShards(group, b) || this.of(a) - this.of(b) || a - b,
    );
  }
}
