import {
  at,
  type Entry,
  ignoreError,
  type LogIndex,
  type NodeId,
  none,
  RaftError,
  type Snapshot,
  type Term,
} from "@quorate/core";
import { markDiverged } from "@quorate/wal";
import { decodeDigests, encodeDigests, forwardTimeoutMsMax, type StateDigest } from "@quorate/wire";
import type { ComponentsWith } from "../base/components.ts";
import type { DigestStatus } from "../api/status.ts";
import { methods } from "../calls/calls.ts";
import { comparesByTime, digestEveryCountOf, nextDigestIndex } from "../options/digests.ts";
import { DigestTaker, type Occasion } from "./taker.ts";
import { DigestTimer } from "./timer.ts";
import { differing } from "./verdict.ts";
import { LazyMap } from "../time/lazy-collections.ts";

/**
 * How many of its own digests a replica keeps, and how many of each other member. Members that are this far
 * apart can still be compared.
 */
export const keptDigestCount = 16;

/** How many of those are reserved for agreed indexes, at which alone a member up to 0.11.0 takes digests. */
const keptAgreedCountMin = 8;

type UsedComponents = ComponentsWith<"state" | "peers" | "members">;

/** A digest in a form that can be compared. */
interface Told {
  readonly index: LogIndex;
  readonly term: Term;
  /** The digest, in hexadecimal. */
  readonly text: string;
}

/** A digest of this replica's own state. */
interface OwnDigest extends Told {
  readonly digest: Uint8Array;
}

/**
 * Compares this replica's state with the states that the others derived from the same log. At certain
 * indexes, which all replicas agree on, the state machine computes a digest of its state, and every member
 * sends it to all others. A member whose digests are slow leaves out some of these indexes. `DigestTimer`
 * adds indexes for a group that takes long to reach the next agreed one.
 *
 *     applied up to an agreed index ──► digest ──► kept, told ──► compared with what was told
 *                                                                       │
 *                              a majority of the voters has another ────┴──► mark on the disk, failed
 *
 * Each member gets one frame per index, with all digests that are kept, and another one after each new
 * connection, so the next frame makes up for a lost one. Nothing is sent once the last state is compared.
 *
 * A replica stops only if a majority agrees on a different digest. Without such a majority, nobody can say
 * which state is right, and stopping would end the service without correcting any answer: all replicas
 * continue, and report the difference.
 *
 * Digests travel in `call` frames, because a new type of frame would cost the connection to older versions.
 */
export class Digests {
  /** The interval of comparison: see `nextDigestIndex`; 0 for none. */
  readonly #everyCount: number;
  readonly #components: UsedComponents;
  readonly #taker: DigestTaker;
  readonly #timer: DigestTimer | undefined;
  /**
   * The latest digests of this replica, ascending. They are of its current state: after a restore, the list
   * starts again.
   */
  #own: OwnDigest[] = [];
  readonly #told = new Map<NodeId, readonly Told[]>();
  /** What was reported in events, by index: the digest, and which members differed. */
  readonly #reported = new LazyMap<LogIndex, string>();
  /** Settles when the disk is marked, or marking it has failed; never rejects. */
  #marking: Promise<void> = Promise.resolve();
  /** Whether a snapshot has replaced the state, so that others may hold digests of an earlier one. */
  #wasRestored = false;
  #isStopped = false;

  constructor(components: UsedComponents) {
    this.#everyCount = digestEveryCountOf(components.options);
    this.#components = components;
    this.#taker = new DigestTaker(components, (digest) => this.#onTaken(digest));
    this.#timer = comparesByTime(this.#everyCount)
      ? new DigestTimer(components, this.#taker, (index) => this.#isWanted(index))
      : undefined;
  }

  start(): void {
    this.#timer?.start();
  }

  /** Which members are known to agree; undefined as long as this replica has no digest. */
  get status(): DigestStatus | undefined {
    const newest = this.#own.at(-1);
    if (newest === undefined) return undefined;
    const { index, term, text } = newest;
    const others = this.#others();
    const newestOf = new Map(others.map((id) => [id, this.#agreementOf(id)]));
    const those = (wanted: boolean | undefined): readonly NodeId[] =>
      others.filter((id) => newestOf.get(id) === wanted);
    const agree = those(true);
    return {
      index,
      term,
      digest: text,
      agree,
      differ: those(false),
      unknown: those(undefined),
    };
  }

  /**
   * A batch was applied. If it ends at an index to compare, the state stays as it is until the next apply
   * starts.
   */
  onEntriesApplied(entries: readonly Entry[]): void {
    if (this.#everyCount === 0) return;
    const { index, term } = at(entries, entries.length - 1);
    const isChosen = this.#timer?.onApplied(index, term) === true;
    if (this.#isAgreed(index)) this.#takeSoon(index, term, "agreed");
    else if (isChosen) this.#takeSoon(index, term, "in-passing");
  }

  /** Apart from its caller, which would otherwise allocate the scope of these closures for every batch. */
  #takeSoon(index: LogIndex, term: Term, occasion: Occasion): void {
    this.#components.state.interrupt({
      run: () => this.#taker.take(index, term, occasion),
      onStopped: () => {},
    });
  }

  /**
   * The state was replaced with another one, of which there is no digest yet. The others are sent the empty
   * list, or they would go on reporting a difference from a state that no longer exists.
   */
  onRestored({ index, term }: Pick<Snapshot, "index" | "term">): void {
    this.#own = [];
    this.#reported.clear();
    if (this.#everyCount === 0) return;
    this.#wasRestored = true;
    this.#timer?.onApplied(index, term);
    this.#tell(this.#others());
  }

  /** `from` sent its digests. Throws `malformed`. Ignored if it is not a member. */
  onTold(from: NodeId, payload: Uint8Array): void {
    const digests = decodeDigests(payload);
    if (this.#everyCount === 0 || !this.#others().includes(from)) return;
    const told = digests.map(({ index, term, digest }) => ({ index, term, text: digest.toHex() }));
    this.#told.set(from, told.slice(-keptDigestCount));
    const others = new Set(this.#others());
    for (const id of this.#told.keys()) if (!others.has(id)) this.#told.delete(id);
    for (const own of this.#own) this.#check(own);
  }

  /** A connection to `peer` was made. It may have missed earlier digests. */
  onConnected(peer: NodeId): void {
    if (this.#own.length > 0 || this.#wasRestored) this.#tell([peer]);
  }

  /** Stops comparing. Resolves when nothing is left running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    await Promise.all([this.#marking, this.#taker.stop()]);
  }

  /** A witness has no state, so nobody sends it digests or waits for its own. */
  #others(): readonly NodeId[] {
    const { node, members } = this.#components;
    return members.withState().filter((id) => id !== node.id);
  }

  #isAgreed(index: LogIndex): boolean {
    return nextDigestIndex(index, this.#everyCount) === index;
  }

  #isWanted(index: LogIndex): boolean {
    return index > (this.#own.at(-1)?.index ?? none) && this.#others().length > 0;
  }

  #onTaken(taken: StateDigest): void {
    if (this.#isStopped) return;
    const own = { text: taken.digest.toHex(), ...taken };
    this.#own.push(own);
    if (this.#own.length > keptDigestCount) this.#forgetOne();
    this.#timer?.onTaken(own.index);
    this.#tell(this.#others());
    this.#check(own);
  }

  #forgetOne(): void {
    const timed = this.#own.filter(({ index }) => !this.#isAgreed(index));
    const forgotten = at(
      this.#own.length - timed.length > keptAgreedCountMin ? this.#own : timed,
      0,
    );
    this.#own = this.#own.filter((own) => own !== forgotten);
    this.#reported.delete(forgotten.index);
  }

  #tell(members: readonly NodeId[]): void {
    const payload = encodeDigests(this.#own);
    const call = { method: methods.tellDigests, payload, timeoutMs: forwardTimeoutMsMax };
    // If it is lost, the next one makes up for it.
    for (const member of members) this.#components.peers.requests.tell(member, call);
  }

  #check(own: OwnDigest): void {
    if (this.#isStopped) return;
    const { node, events } = this.#components;
    const { index, term } = own;
    const known = new Map([[node.id, own.text]]);
    for (const id of this.#others()) {
      const told = this.#told.get(id)?.find((each) => isOf(each, own));
      if (told !== undefined) known.set(id, told.text);
    }
    if (new Set(known.values()).size < 2) return;
    const wrong = differing(node.confState, known);
    const digests = [...known].map(([id, digest]) => ({ id, digest }));
    const report = JSON.stringify([digests, wrong]);
    if (this.#reported.get(index) !== report) {
      this.#reported.set(index, report);
      events.emit({ kind: "diverged", index, term, digests, wrong });
    }
    if (wrong.includes(node.id)) this.#stopServing(own, known);
  }

  /** This replica's state differs from the group's: none of its answers can be trusted from now on. */
  #stopServing({ index, term }: StateDigest, known: ReadonlyMap<NodeId, string>): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const { node, loop } = this.#components;
    const others = [...known].filter(([id]) => id !== node.id);
    const theirs = others.map(([id, digest]) => `node ${id} has ${digest}`).join(", ");
    const detail =
      `after entry ${index} of term ${term} the state of node ${node.id} has the digest ` +
      `${known.get(node.id) ?? ""}, and ${theirs}`;
    // If the disk cannot be marked, the node can start again, and will then detect the difference again.
    this.#marking = markDiverged(this.#components.options.disk, detail).catch(ignoreError);
    loop.fail(new RaftError("diverged", detail));
  }

  /** Whether the latest state of which both have a digest is the same; undefined if there is none. */
  #agreementOf(id: NodeId): boolean | undefined {
    const told = this.#told.get(id) ?? [];
    for (const own of this.#own.toReversed()) {
      const same = told.find((each) => isOf(each, own));
      if (same !== undefined) return same.text === own.text;
    }
    return undefined;
  }
}

/** Whether `told` is of the same entry as `own`, so that both states should be equal. */
function isOf(told: Told, own: StateDigest): boolean {
  return told.index === own.index && told.term === own.term;
}
