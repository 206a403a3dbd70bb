import { assert } from "./assert.ts";
import { tickBackoff } from "./backoff.ts";
import type { ConfChange } from "./conf-change.ts";
import type { ConfState } from "./conf-state.ts";
import { Continuation } from "./continuation.ts";
import { copyState } from "./copy-state.ts";
import { dispatch } from "./dispatch.ts";
import { campaign, forgetLeader, owesLease, tickCheckQuorum, tickElection } from "./election.ts";
import type { Entry } from "./entry.ts";
import { RaftError } from "./errors.ts";
import { type FingerprintOptions, fingerprintOf } from "./fingerprint.ts";
import { shownWithType } from "./given.ts";
import { ReadyTracker } from "./ready-tracker.ts";
import { sendHeartbeats, tickHeartbeat } from "./heartbeat.ts";
import { isSafe, type LogIndex, type NodeId, none, type ReadId, type Term } from "./ids.ts";
import { imageOf, type NodeImage } from "./image.ts";
import { checkState } from "./invariants.ts";
import { beginTransfer, endTransfer, tickTransfer } from "./leadership-transfer.ts";
import { proposeConfChange } from "./membership.ts";
import type { Message } from "./message.ts";
import { newState } from "./new-state.ts";
import type { RaftOptions } from "./options.ts";
import { startRead, tickReads } from "./reads.ts";
import type { Ready } from "./ready.ts";
import { announceCommit, appendCommands, commitNotices, onUnreachable } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { Snapshot } from "./snapshot.ts";
import { compact, snapshotPoint } from "./snapshot-transfer.ts";
import { leaderOf, type RaftState } from "./state.ts";
import { type RoleKind, type Status, statusOf } from "./status.ts";
import { validateMessage } from "./validate-message.ts";

/**
 * One member of a Raft group, as a state machine without I/O, clock or randomness: `tick`, `propose`,
 * `step` and `readIndex` go in, a `Ready` comes out, and the notices `advance` (or `accept`, `persisted`,
 * `applied`) say what became of it. Two nodes that get the same calls are equal, bit for bit.
 *
 * The driver calls `ready()` after other calls and does what it says, in the order it says. No
 * method may be called from within another.
 *
 * Users get a subclass, whose reads have random ids. This class, which replicas and the simulator run, needs
 * a new `seed` at every start, ignores unknown options, and has `holdMessages` off by default.
 */
export class RaftNode {
  readonly #state: RaftState;
  readonly #tracker: ReadyTracker;

  /**
   * Starts node `id` of a group whose other voters are `peers` (naming `id` among them is
   * harmless). Without any, it is a group of one, which elects itself. A node that is to join a group
   * needs `options.join` instead. For a node that has run before, `options.storage` is what it stored;
   * a stored snapshot determines the configuration, whatever `peers` says. Throws `invalid_options`.
   */
  constructor(id: NodeId, peers: readonly NodeId[], options: RaftOptions = {}) {
    const isCopy = options instanceof Continuation;
    this.#state = isCopy ? options.state : newState(id, peers, options);
    this.#tracker = isCopy ? options.tracker.copy(options.state) : new ReadyTracker(this.#state);
  }

  get id(): NodeId {
    return this.#state.id;
  }

  get term(): Term {
    return this.#state.term;
  }

  get role(): RoleKind {
    return this.#state.role.kind;
  }

  /** The leader of the current term as far as this node knows, or `none`. */
  get leader(): NodeId {
    return leaderOf(this.#state);
  }

  /** A value that stays the same object only as long as `role`, `term` and `leader` stay the same. @internal */
  get roleMark(): object {
    return this.#state.role;
  }

  get commitIndex(): LogIndex {
    return this.#state.commitIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#state.appliedIndex;
  }

  /** The index of the first entry that the log holds, or would hold if it were not empty. */
  get firstIndex(): LogIndex {
    return this.#state.log.firstIndex;
  }

  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  /** Lets one unit of time pass: for elections, heartbeats, the quorum check and waiting reads. */
  tick(): void {
    const state = this.#state;
    state.ticks += 1;
    tickBackoff(state);
    if (state.role.kind === "leader") {
      tickCheckQuorum(state);
      tickTransfer(state);
      tickHeartbeat(state);
    } else {
      tickReads(state);
      tickElection(state);
    }
    this.#changed();
  }

  /**
   * Appends `data` to the leader's log and returns its index. The entry is committed once a Ready
   * hands out that index with the term of this call; with another term, it never will be. The node
   * takes ownership of `data`: never modify it.
   *
   * On a follower with `forwardProposals`, sends it to the leader and returns `none`. Throws `not_leader`,
   * `transferring`, `busy`, `too_large` or `invalid_argument`, in which case nothing has happened.
   */
  propose(data: Uint8Array): LogIndex {
    if (!(data instanceof Uint8Array)) {
      throw new RaftError(
        "invalid_argument",
        `a command must be a Uint8Array: got ${shownWithType(data)}. Encode it, as with TextEncoder`,
      );
    }
    const state = this.#state;
    const { role, options, id: from } = state;
    const leader = options.forwardProposals && role.kind === "follower" ? role.leader : none;
    if (leader === none) {
      const index = appendCommands(state, [data]);
      this.#changed();
      return index;
    }
    if (data.length > options.commandBytesMax) {
      const most = options.commandBytesMax;
      throw new RaftError("too_large", `a command of ${data.length} bytes exceeds ${most}`);
    }
    this.#changed();
    state.outbox.messages.push({ kind: "propose", from, to: leader, term: 0, commands: [data] });
    return none;
  }

  /**
   * Handles a message from another node. Messages may be lost, repeated, delayed and reordered.
   *
   * Throws `invalid_message`, `unknown_message`, `wrong_recipient` or `stranger` for one that no correct
   * peer can have sent, and `not_leader`, `transferring`, `busy` or `too_large` for forwarded commands that
   * cannot be accepted. After `log_lost` or `diverged`, this node's log cannot be trusted: stop the node, and
   * replace it. Whenever it throws, nothing has changed.
   */
  step(message: Message): void {
    validateMessage(this.#state, message);
    dispatch(this.#state, message);
    this.#changed();
  }

  /**
   * Starts a linearizable read (thesis §6.4) and returns its id. A later Ready says how the read
   * ended. With an index, the state may be read once that index is applied. With `none`, the read
   * has failed and may be tried again. This method also works on a follower, which asks the leader;
   * there the read ends after at most `electionTimeoutTicks`.
   *
   * Throws `not_leader` if no leader is known, `leader_not_ready` before the leader has committed
   * an entry in its term, and `busy` beyond `pendingReadCountMax`.
   */
  readIndex(): ReadId {
    return this.#startRead(false);
  }

  /**
   * Like `readIndex`, but a follower names its term in the request. If the follower and its leader are a
   * majority, the read then takes one round trip instead of two.
   *
   * @internal
   */
  readIndexInTerm(): ReadId {
    return this.#startRead(true);
  }

  #startRead(namesTerm: boolean): ReadId {
    const { readId, newRound } = startRead(this.#state, namesTerm);
    this.#changed();
    const { role } = this.#state;
    if (newRound && role.kind === "leader") sendHeartbeats(this.#state, role);
    return readId;
  }

  /**
   * Appends a configuration change to the leader's log and returns its index (§6). It takes effect
   * on each node once that node has applied it. Only one can be under way at a time.
   *
   * Throws `not_leader`, `transferring`, `leader_not_ready` before the leader has committed in its
   * term, `change_pending` before the previous change is applied on this node, `invalid_change`, or
   * `too_large` for a context of more than 1 MiB, in which case nothing has happened.
   */
  proposeChange(change: ConfChange): LogIndex {
    const index = proposeConfChange(this.#state, change);
    this.#changed();
    return index;
  }

  /** The configuration as of `appliedIndex`. */
  get confState(): ConfState {
    return this.#state.confState;
  }

  /**
   * The index of the entry or snapshot that the configuration comes from, or `none` if the group
   * began with this configuration.
   */
  get confIndex(): LogIndex {
    return this.#state.confIndex;
  }

  /**
   * Hands over leadership to the voter `to`, or to the most up-to-date one if that is `none`, and
   * returns its id (thesis §3.10). Until that node leads, proposals throw `transferring`; if it
   * does not take over within an election timeout, this leader carries on.
   *
   * Throws `not_leader`, `transferring` if a transfer is under way, `invalid_argument` if `to` cannot lead.
   */
  transferLeadership(to: NodeId = none): NodeId {
    const target = beginTransfer(this.#state, to);
    this.#changed();
    return target;
  }

  /**
   * Ends a transfer as its timeout would, so that another can begin. Its target may still take over.
   *
   * @internal
   */
  abandonTransfer(): void {
    if (this.#state.role.kind !== "leader") return;
    this.#changed();
    endTransfer(this.#state.role);
  }

  /** Steps down if this node leads. Nobody is asked to take over. */
  stepDown(): void {
    if (this.#state.role.kind !== "leader") return;
    this.#changed();
    becomeFollower(this.#state, this.#state.term, none, "asked");
  }

  /**
   * Makes a follower forget its leader, so that it is free to vote for others, and returns that
   * leader's id, or `none` if it knew none. For drivers that know that the leader is gone.
   *
   * Throws `is_leader` if this node leads, and `lease_promised` with `leaseReads`, since the leader
   * may count on this node, in which case nothing has happened.
   */
  forgetLeader(): NodeId {
    const forgotten = forgetLeader(this.#state);
    this.#changed();
    return forgotten;
  }

  /**
   * Campaigns now, as if the election timer had fired. Does nothing on a leader, nor, with
   * `leaseReads`, on a node that has heard from a leader within an election timeout.
   */
  campaign(): void {
    if (this.#state.role.kind === "leader" || owesLease(this.#state)) return;
    campaign(this.#state);
    this.#changed();
  }

  /** Makes a leader tell its followers what is committed now, not with its next entry or heartbeat. */
  announceCommit(): void {
    this.#changed();
    announceCommit(this.#state);
  }

  /**
   * Returns messages that do what `announceCommit` does, but are not acknowledged. The call changes nothing,
   * so the driver needs no Ready for them. It sends them after the appends of the Readys that it has
   * accepted.
   *
   * @internal
   */
  commitNotices(): readonly Message[] {
    return commitNotices(this.#state);
  }

  /** Reports that the connection to `peer` was lost, and perhaps everything in flight with it. */
  reportUnreachable(peer: NodeId): void {
    this.#changed();
    onUnreachable(this.#state, peer);
  }

  /**
   * Reports what became of an `install-snapshot` in a Ready: `peer` has installed it (`ok`), or the
   * transfer was given up. Until this call or its own answer, `peer` is sent no entries and no other
   * snapshot. So give each transfer a deadline. A report that follows the peer's answer is ignored.
   *
   * One timer for each peer is therefore enough. A wrong `ok` can delay the next attempt by an election
   * timeout.
   */
  reportSnapshot(peer: NodeId, ok: boolean): void {
    this.#tracker.snapshotReported(peer, ok);
  }

  /**
   * Returns what a snapshot of the state machine covers if it is taken now, at `appliedIndex`.
   * Throws `snapshot_failed` while the state machine is being restored from another one, and on a
   * joining node that has no configuration yet.
   */
  snapshotPoint(): Snapshot {
    return snapshotPoint(this.#state);
  }

  /** The newest snapshot, for followers that need entries which the log no longer has. */
  get snapshot(): Snapshot | undefined {
    return this.#state.snapshot;
  }

  /**
   * Reports that `snapshot`, which `snapshotPoint` described, is durable, and drops the entries up
   * to `index` (§7). Later entries stay, for followers that are not far behind. A driver that also
   * removes entries from its disk must remove only those that its stored hard state shows to be
   * committed: writes that replace others may still be under way.
   *
   * Throws `invalid_argument` if `snapshot` covers more than is applied, or if `index` lies beyond
   * it.
   */
  compact(snapshot: Snapshot, index: LogIndex = snapshot.index): void {
    compact(this.#state, snapshot, index);
    this.#changed();
  }

  /**
   * Lets go of the commands up to `index`, which must be applied. The node goes on to decide exactly as if it
   * had them, but wherever it hands them out they are hollow (see `isHollow`), and the driver must put those
   * of its stored log in their place.
   *
   * @internal
   */
  evict(index: LogIndex): void {
    assert(index <= this.#state.appliedIndex, "only applied entries are evicted");
    this.#state.log.evict(index);
  }

  /** The index up to which commands are hollow, or `none` if none are. @internal */
  get evictedIndex(): LogIndex {
    return this.#state.log.evictedIndex;
  }

  /** The last index that all followers of this node are known to have. Only a leader has followers. @internal */
  get replicatedIndex(): LogIndex {
    const { role, log } = this.#state;
    let index = log.lastIndex;
    if (role.kind !== "leader") return index;
    for (const { progress } of role.peers.values()) index = Math.min(index, progress.matchIndex);
    return index;
  }

  /** Whether this node leads, and has yet to find out where the log of `peer` matches. @internal */
  isProbing(peer: NodeId): boolean {
    const { role } = this.#state;
    return role.kind === "leader" && role.peers.get(peer)?.progress.kind === "probe";
  }

  /** Whether `ready()` would have anything to do. Cheaper than asking for it. */
  get hasReady(): boolean {
    return this.#tracker.hasReady;
  }

  /**
   * Returns what must be done now. See `Ready` for the order. The call has no effect: it returns
   * the same Ready until something changes, and nothing is lost if the result is thrown away.
   */
  ready(): Ready {
    return this.#tracker.ready();
  }

  /**
   * Reports that all of `ready` was done: sent, persisted, applied. This is the same as `accept`,
   * `persisted` and `applied` together. Throws `stale_ready` unless it is the newest Ready, and was
   * not advanced before. The report covers all that was handed out, even if the caller has since
   * changed the Ready's arrays.
   */
  advance(ready: Ready): void {
    const { number, committedIndex, snapshot } = this.#tracker.offerOf(ready);
    this.accept(ready);
    this.persisted(number);
    if (committedIndex !== none) this.applied(committedIndex);
    else if (snapshot !== undefined) this.applied(snapshot.index);
  }

  /**
   * Marks the newest Ready as handed over: the next holds only newer work. `persisted` and `applied` must
   * follow. Throws `stale_ready` unless it is the newest Ready, and was not accepted before.
   */
  accept(ready: Ready): void {
    this.#tracker.accept(ready);
  }

  /**
   * Reports that the hard states, snapshots and entries of all accepted Readys up to `number` are
   * durable, including those with nothing to write. Throws `stale_ready` for a number that was
   * reported before, or that belongs to no accepted Ready.
   */
  persisted(number: number): void {
    this.#tracker.persisted(number);
  }

  /**
   * Reports that the state machine has applied everything up to `index`, which an accepted Ready
   * handed out, as entries or as a snapshot. Configuration changes up to there take effect. Throws
   * `stale_ready` for an index that was not handed out, or that is lower than one reported before;
   * `invalid_change` for a change that does not fit the configuration: this node was then started
   * with other voters than the group began with, and is of no further use.
   */
  applied(index: LogIndex): void {
    this.#tracker.applied(index);
  }

  /** The current status of this node. */
  status(): Status {
    return statusOf(this.#state);
  }

  /**
   * Returns the entries from `from` up to and including `to`, for tools and tests. Throws
   * `invalid_argument` if the log does not hold them all.
   */
  entries(from: LogIndex, to: LogIndex): readonly Entry[] {
    const { firstIndex, lastIndex } = this.#state.log;
    if (!isSafe(from) || !isSafe(to) || from < firstIndex || to > lastIndex) {
      const message = `the log holds entries ${firstIndex} to ${lastIndex}`;
      throw new RaftError("invalid_argument", message);
    }
    return this.#state.log.slice(from, to);
  }

  /**
   * An independent copy, which behaves exactly like this node from now on; calls on one never
   * affect the other. Cheap: entries and messages are shared, and only lists are copied. A Ready
   * that this node handed out may be accepted by both.
   *
   * For model checkers, and to find out what would happen. Never run a copy beside the original in
   * a real group: two nodes with the same id break every promise.
   */
  copy(): RaftNode {
    return new RaftNode(this.id, [], this.continuation());
  }

  /** What the constructor makes a copy of this node from. @internal */
  continuation(): RaftOptions {
    return new Continuation(copyState(this.#state), this.#tracker);
  }

  /**
   * Everything that determines what this node does from now on, as one line of text: two nodes with the
   * same options and equal fingerprints will always respond alike to the same calls. They may still differ
   * in the numbers of their Readys, in how many Readys under way have nothing to write, and in why they
   * last stopped leading. The text is not a stable format: only compare it, within one process.
   */
  fingerprint(options: FingerprintOptions = {}): string {
    return fingerprintOf(this.#state, this.#tracker.handed, options);
  }

  /**
   * This node as a value that can be stored, with the log's entries from `from` on: see
   * `NodeImage`. A Ready that was handed out but not accepted is left out.
   */
  image(from: LogIndex = 1): NodeImage {
    return imageOf(this.#state, this.#tracker.image, from);
  }

  /** A node that continues from `image`, which must hold the whole log. For tools, like `copy`. */
  static fromImage(image: NodeImage): RaftNode {
    return new RaftNode(image.id, [], Continuation.fromImage(image));
  }

  /** Checks the invariants of this node's state, and throws an `AssertionError` if one is broken. */
  check(): void {
    checkState(this.#state);
    this.#tracker.check();
  }

  #changed(): void {
    this.#tracker.changed();
  }
}
