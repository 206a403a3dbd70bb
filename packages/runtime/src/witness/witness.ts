import {
  type EntryId,
  isUpToDate,
  type LogIndex,
  type Message,
  type NodeId,
  none,
  orElse,
  RaftError,
  type Term,
  type Ticks,
} from "@quorate/core";
import { contentShare } from "@quorate/wal";
import type { Call } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { CoreOf } from "../api/core.ts";
import { decodeQuestion, encodeOfferedBytes } from "./messages.ts";

/**
 * A witness campaigns after this many election timeouts without a leader. By then, the randomized election timer of
 * every voter with state has fired.
 */
const leaderlessTimeouts = 2;

/**
 * For how many election timeouts a candidate's request is remembered. A voter without a leader asks for votes at
 * least every two election timeouts. One more allows for delays.
 */
const rivalTimeouts = 3;

/**
 * A witness steps down once no follower's match index has grown for this many election timeouts. The value is
 * empirical. `test/witness-leadership.test.ts` fails with four times this value.
 */
const noProgressTimeouts = 10;

/**
 * The share of the free disk space that the witness offers, and which a leader may fill before the next answer. The
 * rest allows for the headers of batches, and for the next segment. On a copy-on-write file system, one batch can
 * need all of the rest, since its segment is first filled and then overwritten.
 */
const offeredShare = 1 / 2;

type UsedComponents = ComponentsWith<"peers" | "snapshots", CoreOf<"witness">>;

/**
 * What a replica does differently because it is a *witness*: a member that stores the log and votes, but has no state
 * machine. To Raft it is an ordinary voter. Unlike a witness that keeps only indexes and terms, it stores whole
 * entries, so it can supply them to a lagging *voter with state* (any voter that is no witness).
 *
 * - Compaction. It has no snapshot to give, so it drops only the entries that its leader allows. That keeps it safe.
 * - Flow control. It answers each `askWitness` with an *offer*: how many more bytes it can store, like a TCP receive
 *   window.
 * - Elections. It cannot serve clients, so it leads only to give a voter with state the entries that this voter
 *   lacks, and then hands over. It campaigns only if another candidate's log is too short to win its vote, or if no
 *   leader has appeared for long. As the leader, it refuses commands and changes of members as `transferring`.
 *
 * Before it campaigns, it waits out any leader lease, also after a restart. An empty witness never campaigns. It
 * remembers another candidate's log for a while, so it may campaign against a voter that has just caught up, which
 * costs one handover.
 */
export class Witness {
  readonly #components: UsedComponents;
  #droppableIndex: LogIndex = none;
  /** Whether a leader has called `askWitness`. A leader whose release has no witnesses never does. */
  #isAdmitted = false;
  /** Whether an answer waits for the free disk space to be measured. Further calls get no answer meanwhile. */
  #isMeasuring = false;
  #leaderlessTicks: Ticks = 0;
  /**
   * The *rivals*: the nodes that have lately asked for a vote, with the ends of their logs. One that is cut off
   * from the leader asks while this node still follows, and then not again for up to two election timeouts.
   */
  readonly #rivals = new Map<NodeId, { readonly last: EntryId; ageTicks: Ticks }>();
  /** The latest term in which this node has heard from a leader. */
  #ledTerm: Term = none;
  /** Whether this node has yet to campaign, if it loses its leader and a rival has a shorter log. */
  #isCampaignDue = false;
  /** While this node leads: the sum of its followers' match indexes, and for how long that has not grown. */
  #progress = { sum: 0, idleTicks: 0 };

  constructor(components: UsedComponents) {
    this.#components = components;
  }

  /** The index up to which the log may be dropped. It is not stored, so a restart drops nothing. */
  get droppableIndex(): LogIndex {
    return this.#droppableIndex;
  }

  /** Whether this node takes entries and snapshots. An empty one waits for a leader that knows its rules. */
  get takesEntries(): boolean {
    return this.#isAdmitted || this.#components.node.lastIndex > none;
  }

  /** Whether `message`, which has arrived, must not reach the core. */
  ignores({ kind }: Message): boolean {
    return kind === "timeout-now" || (kind === "append-entries" && !this.takesEntries);
  }

  /** Whether `message` must not leave: it would begin a campaign that a voter with state should win. */
  withholds({ kind }: Message): boolean {
    if (kind !== "pre-vote") return false;
    const hasWaited =
      this.#leaderlessTicks >= leaderlessTimeouts * this.#components.options.electionTimeoutTicks;
    return this.#components.node.lastIndex === none || !(hasWaited || this.#outranksRival());
  }

  /** The core has processed `message`. */
  onMessage(message: Message): void {
    const { node } = this.#components;
    if (message.kind === "pre-vote" || message.kind === "request-vote") {
      this.#rivals.set(message.from, { last: message.last, ageTicks: 0 });
      // A rival that can get this node's vote is left to win.
      this.#isCampaignDue = !isUpToDate(message.last, node.status().last);
      this.campaignIfDue();
    } else if (message.from === node.leader) {
      // The rivals in an earlier election may well follow the winner.
      if (node.term !== this.#ledTerm) this.#rivals.clear();
      this.#ledTerm = node.term;
      this.#leaderlessTicks = 0;
      this.#isCampaignDue = true;
    }
  }

  /**
   * Campaigns if this node has lost its leader, and a rival cannot win its vote. Call this after the core's
   * ticks too: the core does not campaign while a leader's lease may still rely on this node, so the campaign stays
   * due until then.
   */
  campaignIfDue(): void {
    const { node, options } = this.#components;
    const hasLeader = node.leader !== none && this.#leaderlessTicks < options.electionTimeoutTicks;
    // Another campaign would cut short the one that waits for its votes.
    if (!this.#isCampaignDue || hasLeader || node.role === "candidate") return;
    if (!this.#outranksRival()) return;
    node.campaign();
    this.#isCampaignDue = node.role === "follower";
  }

  /**
   * Whether the log of some rival, when it asked for a vote, was less up-to-date (§5.4.1) than this node's is now.
   */
  #outranksRival(): boolean {
    if (this.#rivals.size === 0) return false;
    const own = this.#components.node.status().last;
    return [...this.#rivals.values()].some(({ last }) => !isUpToDate(last, own));
  }

  onTicks(count: Ticks): void {
    const { node, options } = this.#components;
    for (const [id, rival] of this.#rivals) {
      rival.ageTicks += count;
      if (rival.ageTicks >= rivalTimeouts * options.electionTimeoutTicks) this.#rivals.delete(id);
    }
    if (node.role !== "leader") {
      this.#leaderlessTicks += count;
      this.#progress = { sum: 0, idleTicks: 0 };
      return;
    }
    this.#leaderlessTicks = 0;
    this.#rivals.clear();
    const sum = node.status().progress.reduce((total, peer) => total + peer.matchIndex, 0);
    const idleTicks = sum > this.#progress.sum ? 0 : this.#progress.idleTicks + count;
    this.#progress = { sum, idleTicks };
    if (idleTicks >= noProgressTimeouts * options.electionTimeoutTicks) node.stepDown();
  }

  /** Why a command or a change of members that another member has sent here is not taken. */
  refusal(): RaftError {
    const { id, role, leader } = this.#components.node;
    if (role !== "leader") {
      return new RaftError("not_leader", `node ${id} is not the leader`, { leader });
    }
    const reason = `node ${id} is a witness, and leads only until a voter with state has caught up`;
    return new RaftError("transferring", reason);
  }

  /**
   * Handles `askWitness`, by which the leader says how far the log may be dropped, and asks for an offer. Throws
   * `malformed`.
   */
  onCall(from: NodeId, { requestId, payload, term }: Call): void {
    const components = this.#components;
    if (from !== components.node.leader || term !== components.node.term) return;
    this.#isAdmitted = true;
    const index = decodeQuestion(payload).droppableIndex;
    const freesMore =
      this.#droppableIndex < Math.min(index, components.node.snapshot?.index ?? none);
    this.#droppableIndex = Math.max(this.#droppableIndex, index);
    if (freesMore) components.snapshots.compactor.compact();
    if (!this.#isMeasuring) void this.#answer(from, requestId);
  }

  async #answer(leader: NodeId, requestId: number): Promise<void> {
    const components = this.#components;
    const { disk, reserveBytes, segmentBytes = 0 } = this.#components.options;
    this.#isMeasuring = true;
    const measure = async (): Promise<number> =>
      (await disk.freeBytes?.().catch(orElse(Infinity))) ?? Infinity;
    let freeBytes = await measure();
    // Space is freed here, because no snapshot would become due while the leader refuses commands.
    if (offeredShare * freeBytes - reserveBytes < components.log.bytes) {
      await components.snapshots.snapshotter.freeSpace("all");
      freeBytes = await measure();
    }
    this.#isMeasuring = false;
    components.loop.resume(() => {
      // Space that is too small for a segment of a fixed length takes no entries.
      const usableBytes = Math.min(offeredShare * freeBytes, freeBytes - segmentBytes);
      // The leader counts the bytes of entries, to which the log file adds a few bytes in each sector.
      const entryBytes = Math.floor(contentShare * (usableBytes - reserveBytes));
      const offered = components.loop.isDiskFull() ? 0 : entryBytes;
      const bytes = Math.min(Math.max(0, offered), Number.MAX_SAFE_INTEGER);
      components.peers.requests.answer(leader, requestId, encodeOfferedBytes(bytes));
    });
  }
}
