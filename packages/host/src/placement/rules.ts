// The rules that decide on which hosts each group has its replicas, and which host should lead it. They are a
// greedy balancer by counts, which does not measure load, and a pure function of the catalog and of which
// hosts are alive. The *catalog* is the replicated record of all placements. It checks each change again when
// it applies it, so a plan from outdated facts does no harm.
//
// - A *copy* is the replica of a group on one host. It is *lost* if its host no longer has its log.
// - The *founders* are a group's first voters. The group *has begun* once a majority of them have their logs.
// - A *move* adds, removes or replaces one copy. A group has one move at a time.
// - A *drained* host is to give up its copies. If it is *leaving*, it is being removed from the cluster.
// - A host *declines* a group that it cannot run, for example for lack of a state machine.
// - *Shards* are groups that were created together under one name. `named` has what the program asked for
//   under that name: the number of copies, and the hosts if it chose any.
import { type NodeId, none, quorum } from "@quorate/core";
import { type GroupId, hostOf } from "../api/ids.ts";
import type { GroupChange } from "../catalog/changes.ts";
import { groupsInUse } from "../catalog/retirement.ts";
import {
  type CatalogState,
  copyOn,
  type CopyRecord,
  type GroupRecord,
  hostsOf,
  type NameRecord,
  stayingOf,
} from "../catalog/state.ts";

/** What the rules know beyond the catalog. */
export interface Circumstances {
  /** All hosts of the cluster. */
  readonly hosts: readonly NodeId[];
  isAlive(host: NodeId): boolean;
  /** Whether the move of a group takes so long that others should not wait for it. */
  isOverdue(group: GroupId): boolean;
}

/**
 * How many moves run at once in a cluster. The first limit leaves out the moves that are overdue or whose
 * groups lack a majority, so that those do not block the others. The second counts all. Both are empirical.
 * `rules.test.ts` fails with four times the value of `moveCountMax`.
 */
export const moveCountMax = 4;
const overdueCountMax = 16;

/**
 * Returns the changes that the catalog should get now. There are none once any two hosts differ by at most
 * one in their numbers of copies and of leaders, or no group can improve that. Each move for balance lowers
 * the sum of the squares of the counts, so there is no oscillation.
 *
 * The rules apply in this order:
 *
 * - A new group goes to the hosts with the fewest of its sibling shards, and then the fewest copies.
 * - A lost copy is replaced on its own host. A copy whose host is drained or declines is replaced on another.
 *   Without a spare host, a group shrinks only if the host is leaving.
 * - A group with too few copies grows.
 * - A copy moves for balance, if all copies of its group run and the program did not choose its hosts.
 * - Leaders are balanced once nothing moves.
 */
export function plan(state: CatalogState, circumstances: Circumstances): GroupChange[] {
  return new Plan(state, circumstances).make();
}

class Plan {
  readonly #state: CatalogState;
  readonly #given: Circumstances;
  readonly #groups: readonly GroupRecord[];
  /** The hosts that are not drained. */
  readonly #hosts: readonly NodeId[];
  /** What the hosts will have once all moves are done. */
  readonly #copies = new Load();
  readonly #leaders = new Load();
  /** The result, with at most one change for each group. */
  readonly #changes = new Map<GroupId, GroupChange>();
  #freeMoves = moveCountMax;

  constructor(state: CatalogState, circumstances: Circumstances) {
    this.#state = state;
    this.#given = circumstances;
    this.#hosts = circumstances.hosts.filter((host) => !state.drains.has(host));
    this.#groups = groupsInUse(state);
    for (const group of this.#groups) this.#count(group, 1);
  }

  make(): GroupChange[] {
    // A group that is being restored is placed once, and then left alone until its restore is finished.
    const groups = this.#groups.filter(
      ({ named, founders }) => founders.length === 0 || !this.#state.restores.has(named.first),
    );
    for (const group of groups) if (!group.hasBegun) this.#place(group);
    const moving = groups.filter(({ move }) => move !== undefined);
    for (const group of moving) this.#cancelIfHopeless(group);
    const going = moving.filter((g) => this.#hasMajority(g) && !this.#given.isOverdue(g.id));
    const freeMoves = Math.min(moveCountMax - going.length, overdueCountMax - moving.length);
    this.#freeMoves = freeMoves;

    const settled = groups.filter((group) => group.hasBegun && group.move === undefined);
    const able = settled.filter((group) => this.#hasMajority(group));
    // Groups that lack a copy come before those whose copy only has to leave.
    for (const group of able) if (!this.#isWhole(group)) this.#mend(group);
    const whole = able.filter((group) => this.#isWhole(group));
    for (const group of whole) this.#mend(group);
    const free = whole.filter(({ named }) => named.hosts.length === 0);
    while (this.#freeMoves > 0 && this.#evenOutCopies(free));

    for (const group of settled) this.#replaceUnfitLeader(group);
    // A copy that moves takes its leadership along, so leaders are balanced only while none moves. The first
    // pass takes only changes that also spread sibling shards better.
    if (going.length === 0 && this.#freeMoves === freeMoves && !this.#areLeadersEven()) {
      for (const margin of [2, -Infinity]) for (const g of settled) this.#evenOutLeader(g, margin);
    }
    return [...this.#changes.values()];
  }

  /** Chooses the founders of a group that has not begun, or new ones if some must go or better hosts run. */
  #place(group: GroupRecord): void {
    const { named, copies } = group;
    const before = hostsOf(group);
    const runningFirst = (hosts: readonly NodeId[]): NodeId[] =>
      hosts.toSorted((a, b) => Number(this.#canRun(group, b)) - Number(this.#canRun(group, a)));
    // Hosts that are down come last, but count: a copy that waits for its host is better than one too few.
    const others = runningFirst([...before, ...this.#copies.sorted(group, this.#hosts)]);
    const hosts = [...new Set([...named.hosts, ...others])]
      .filter((host) => this.#hosts.includes(host))
      .slice(0, named.copies);
    const running = hosts.filter((host) => this.#canRun(group, host));
    const isBetter = running.some((host) => !before.includes(host));
    const isBroken = copies.length === 0 || copies.some((copy) => this.#mustGo(copy));
    const [leader] = this.#leaders.sorted(group, running.length > 0 ? running : hosts);
    if (leader === undefined || !(isBetter || isBroken)) return;
    this.#count(group, -1);
    for (const host of hosts) this.#copies.add(group, host, 1);
    this.#leaders.add(group, leader, 1);
    this.#add({ kind: "place", group: group.id, generation: group.generation, hosts, leader });
  }

  #cancelIfHopeless(group: GroupRecord): void {
    const { id, generation, move, copies } = group;
    if (move === undefined || move.to === none || move.isCancelled) return;
    const isLost = copies.some(({ node, state }) => node === move.to && state === "lost");
    if (isLost || !this.#canRun(group, hostOf(move.to))) {
      this.#add({ kind: "cancel", group: id, generation });
    }
  }

  /** Replaces a copy that cannot stay, or adds one that is missing. */
  #mend(group: GroupRecord): void {
    if (this.#freeMoves <= 0) return;
    const { named, copies, declined } = group;
    const bad = copies
      .filter(
        (copy) =>
          this.#mustGo(copy) || (named.hosts.length === 0 && declined.includes(hostOf(copy.node))),
      )
      .sort((a, b) => Number(this.#runs(group, a)) - Number(this.#runs(group, b)));
    if (bad.length === 0 && copies.length >= named.copies) return;
    const spare = this.#hosts.filter((host) => copyOn(group, host) === undefined);
    const [to] = this.#sparesOf(group);
    for (const copy of bad) {
      const host = hostOf(copy.node);
      if (copy.state === "lost" && this.#canRun(group, host)) return this.#move(group, copy, host);
      if (to !== undefined) return this.#move(group, copy, to);
      const mayShrink = spare.length === 0 && this.#state.drains.get(host) === "leaving";
      if (mayShrink && this.#hasMajority(group, copy)) return this.#move(group, copy, none);
    }
    if (to !== undefined) this.#move(group, undefined, to);
  }

  /**
   * Moves one copy of `groups` off the fullest host that can give one away, and returns whether it did. It
   * prefers a group whose move spreads sibling shards, and then one whose move helps to balance the leaders.
   */
  #evenOutCopies(groups: readonly GroupRecord[]): boolean {
    const load = this.#copies;
    const hosts = this.#hosts.filter((host) => this.#given.isAlive(host));
    hosts.sort((a, b) => load.of(a) - load.of(b) || a - b);
    for (const from of hosts.toReversed()) {
      const emptier = hosts.filter((host) => load.of(from) - load.of(host) >= 2);
      if (emptier.length === 0) return false;
      const own = groups.filter((g) => copyOn(g, from) !== undefined && !this.#changes.has(g.id));
      for (const to of emptier) {
        const givesLeader = this.#leaders.of(from) - this.#leaders.of(to) >= 2;
        const gain = (group: GroupRecord): number =>
          2 * (load.ofShards(group, from) - load.ofShards(group, to)) +
          Number((group.leader === from) === givesLeader);
        const fitting = own.filter((g) => copyOn(g, to) === undefined && this.#canRun(g, to));
        if (fitting.length === 0) continue;
        const group = fitting.reduce((best, next) => (gain(next) > gain(best) ? next : best));
        this.#move(group, copyOn(group, from), to);
        return true;
      }
    }
    return false;
  }

  /**
   * Chooses another host to lead if the preferred one has no copy that can stay. A host that is only down
   * stays the preferred one, and takes the leadership back when it returns.
   */
  #replaceUnfitLeader(group: GroupRecord): void {
    const copy = copyOn(group, group.leader);
    if (copy !== undefined && !this.#mustGo(copy) && !group.declined.includes(group.leader)) return;
    const [host] = this.#leaders.sorted(group, this.#mayLead(group));
    if (host !== undefined) this.#lead(group, host);
  }

  /** Whether no host leads two groups more than another. */
  #areLeadersEven(): boolean {
    const counts = [...this.#given.hosts, ...this.#copies.hosts].map((host) =>
      this.#leaders.of(host),
    );
    return Math.max(...counts) - Math.min(...counts) < 2;
  }

  /** Prefers another host if it leads at least two groups fewer, and `shardsMargin` fewer sibling shards. */
  #evenOutLeader(group: GroupRecord, shardsMargin: number): void {
    const load = this.#leaders;
    const { leader } = group;
    const fewer = this.#mayLead(group).filter(
      (host) =>
        load.of(leader) - load.of(host) >= 2 &&
        load.ofShards(group, leader) - load.ofShards(group, host) >= shardsMargin,
    );
    const [host] = load.sorted(group, fewer);
    if (host !== undefined) this.#lead(group, host);
  }

  #mayLead(group: GroupRecord): NodeId[] {
    const running = group.copies.filter((copy) => this.#runs(group, copy) && !this.#mustGo(copy));
    return running.map(({ node }) => hostOf(node));
  }

  #lead(group: GroupRecord, host: NodeId): void {
    if (this.#changes.has(group.id)) return;
    this.#leaders.shift(group, group.leader, host);
    this.#add({ kind: "lead", group: group.id, host });
  }

  #move(group: GroupRecord, copy: CopyRecord | undefined, host: NodeId): void {
    const from = copy?.node ?? none;
    this.#copies.shift(group, hostOf(from), host);
    if (group.leader === hostOf(from)) this.#leaders.shift(group, group.leader, host);
    this.#freeMoves -= 1;
    this.#add({ kind: "move", group: group.id, generation: group.generation, from, host });
  }

  #add(change: GroupChange): void {
    this.#changes.set(change.group, change);
  }

  #count(group: GroupRecord, count: number): void {
    const hosts = stayingOf(group).map(({ node }) => hostOf(node));
    for (const host of hosts) this.#copies.add(group, host, count);
    const leader = hosts.includes(group.leader) ? group.leader : hosts.at(-1);
    if (leader !== undefined) this.#leaders.add(group, leader, count);
  }

  /** The hosts that could take another copy now, the best first. */
  #sparesOf(group: GroupRecord): NodeId[] {
    const hosts = this.#hosts.filter(
      (h) => copyOn(group, h) === undefined && this.#canRun(group, h),
    );
    return this.#copies.sorted(group, hosts);
  }

  #canRun({ declined }: GroupRecord, host: NodeId): boolean {
    return !this.#state.drains.has(host) && this.#given.isAlive(host) && !declined.includes(host);
  }

  #runs({ declined }: GroupRecord, { node, state }: CopyRecord): boolean {
    const host = hostOf(node);
    return state === "ready" && this.#given.isAlive(host) && !declined.includes(host);
  }

  #mustGo({ node, state }: CopyRecord): boolean {
    return state === "lost" || this.#state.drains.has(hostOf(node));
  }

  /** Whether `group` has as many copies as were asked for, and all of them run. */
  #isWhole(group: GroupRecord): boolean {
    const { copies, named } = group;
    return copies.length >= named.copies && copies.every((copy) => this.#runs(group, copy));
  }

  /** Whether a majority of the voters run, in the group without the copy `leaving`. */
  #hasMajority(group: GroupRecord, leaving?: CopyRecord): boolean {
    const voters = group.copies.filter((copy) => copy !== leaving && copy.node !== group.move?.to);
    return voters.filter((copy) => this.#runs(group, copy)).length >= quorum(voters.length);
  }
}

/** Counts copies or leaders for each host: in all, and for each set of shards. */
class Load {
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

  /** The hosts for which anything was counted. */
  get hosts(): Iterable<NodeId> {
    return this.#all.keys();
  }

  of(host: NodeId): number {
    return this.#all.get(host) ?? 0;
  }

  /** How many `host` has of the shards that `group` is one of. */
  ofShards({ named }: GroupRecord, host: NodeId): number {
    return this.#shards.get(named)?.get(host) ?? 0;
  }

  /**
   * Sorts `hosts` so that the first should get the next copy or leader of `group`. Sibling shards tend to be
   * busy at the same time, so spreading them comes first.
   */
  sorted(group: GroupRecord, hosts: readonly NodeId[]): NodeId[] {
    return hosts.toSorted(
      (a, b) =>
        this.ofShards(group, a) - this.ofShards(group, b) || this.of(a) - this.of(b) || a - b,
    );
  }
}
