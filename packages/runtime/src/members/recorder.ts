import { membersOf, type NodeId } from "@quorate/core";
import type { Member, MemberTable, Origin } from "@quorate/wire";
import { setLatest } from "../base/latest.ts";
import { applyMembersDelta, type Membership, memberOf, newMember } from "./table.ts";
import type { Introduction } from "../api/ports.ts";

/** How many nodes with something new to say are remembered. The oldest are forgotten. */
export const newsCountMax = 128;

/** The minimum time between two attempts to record news, in milliseconds. */
export const recordIntervalMs = 1000;

/**
 * What nodes have said about themselves that their group does not know yet: the log of a new member, and the
 * new address of a member that has moved. A leader records this, in a single change for all, and not too
 * often; in the same way, it dismisses nodes that were removed. Once a log is recorded, it is final: a
 * member that returns with another one is refused. So it is recorded at once, but only if this node is also
 * connected to the member: whoever calls under the id of another is not where that one is expected.
 */
export class MemberRecorder {
  readonly #news = new Map<NodeId, Introduction>();
  readonly #isConnected: (id: NodeId) => boolean;
  #nextAt = Number.NEGATIVE_INFINITY;

  /** `isConnected` says whether this node can send to another one; it can send to itself. */
  constructor(isConnected: (id: NodeId) => boolean = () => true) {
    this.#isConnected = isConnected;
  }

  /**
   * A connection to node `id` was made: there may be more to record. If it answered with another
   * `incarnation` than was said under its id, somebody else said that.
   */
  onConnected(id: NodeId, incarnation?: Uint8Array): void {
    const said = this.incarnationOf(id);
    const isOther = incarnation?.some((byte, offset) => byte !== said?.[offset]) === true;
    if (isOther) this.#news.delete(id);
    if (this.#news.has(id)) this.#nextAt = Number.NEGATIVE_INFINITY;
  }

  /** A node said this about itself, possibly before becoming a member. */
  onSeen(node: Introduction): void {
    setLatest(this.#news, node.id, node, newsCountMax);
  }

  /** The log that node `id` came with, if it is news. */
  incarnationOf(id: NodeId): Uint8Array | undefined {
    return this.#news.get(id)?.incarnation;
  }

  /**
   * The group's knowledge changed from `before` to `after`: forgets what the group now knows, or knows
   * better.
   */
  onChanged(before: Membership, after: Membership): void {
    for (const [id, said] of this.#news) {
      const known = memberOf(after.table, id);
      if (known === undefined) continue;
      const had = memberOf(before.table, id)?.address ?? known.address;
      // An address that has been replaced meanwhile must not come back.
      const isOld = had !== known.address && said.address === had;
      const rest = isOld ? { ...said, address: "" } : said;
      if (updated(known, rest) === known) this.#news.delete(id);
      else this.#news.set(id, rest);
    }
  }

  /** Whether there may be something to record, at some time. */
  hasNews({ leaving, origin }: MemberTable): boolean {
    return this.#news.size > 0 || leaving.length > 0 || origin === undefined;
  }

  /** Whether there may be something to record at `now`, judging by the time and by what was seen. */
  isDue(table: MemberTable, now: number): boolean {
    if (!this.hasNews(table)) return false;
    return now >= this.#nextAt || table.members.some((member) => this.#isUnguarded(member));
  }

  /** Whether `member` takes part, and nobody would notice if it came back with an empty disk. */
  #isUnguarded({ id, incarnation }: Member): boolean {
    return incarnation === undefined && this.#news.has(id) && this.#isConnected(id);
  }

  /** There was an attempt to record something at `now`. */
  onTried(now: number): void {
    this.#nextAt = now + recordIntervalMs;
  }

  /**
   * The table that the group should know; undefined if it already does. If so, the next check can wait.
   * `origin` is where the group began, if its log does not say so yet.
   */
  take(membership: Membership, now: number, origin?: Origin): MemberTable | undefined {
    const { table } = membership;
    const told = this.informed(membership, origin);
    if (told === table && table.leaving.length === 0) {
      this.onTried(now);
      return undefined;
    }
    return told;
  }

  /** The table with all news in it; `table` itself if there is none. */
  informed({ confState, table }: Membership, origin?: Origin): MemberTable {
    const set: Member[] = [];
    for (const id of membersOf(confState)) {
      const said = this.#news.get(id);
      if (said === undefined) continue;
      const known = memberOf(table, id) ?? newMember(id, "");
      if (known.incarnation === undefined && !this.#isConnected(id)) continue;
      const member = updated(known, said);
      if (member !== known) set.push(member);
    }
    const isOriginNews = table.origin === undefined && origin !== undefined;
    if (set.length === 0 && !isOriginNews) return table;
    return applyMembersDelta(table, { set, removed: [], origin: table.origin ?? origin });
  }
}

/** What is known about a member after it `said` this about itself; `known` itself if nothing is new. */
function updated(known: Member, said: Introduction): Member {
  const address = said.address === "" ? known.address : said.address;
  if (known.incarnation !== undefined && address === known.address) return known;
  return { ...known, address, incarnation: known.incarnation ?? said.incarnation };
}
