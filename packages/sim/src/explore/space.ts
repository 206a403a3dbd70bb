import { assert } from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import type { Bound } from "./bound.ts";
import { type Budget, Budgets } from "./budget.ts";
import { Catalogue, renamings } from "./catalogue.ts";
import { type GhostState, ghostStateText, isKnown, check } from "./ghost-state.ts";
import type { Fact } from "./fact.ts";
import { newHost } from "./host-state.ts";
import { type HostInput, type HostRules, stepHost } from "./host-step.ts";
import { HostTable, type Transition } from "./host-table.ts";
import type { GroupStep } from "./replay.ts";
import { type Hash, mix } from "./text-hash.ts";

/** The maximum number of integers that a state may consist of. */
export const stateLengthMax = 4096;

/** The positions of the parts of a state; the messages follow the hosts. */
const budgetOffset = 1;
const ghostStateOffset = 2;
const hostsOffset = 3;

/** Called with the hash of a state that a step leads to. */
export type Visit = (low: number, high: number) => void;

/**
 * All states of a bounded group, and the steps between them. A state is a list of numbers: its own, the
 * budget, the ghost state, a host for each node, and the messages in flight.
 *
 * The hash of a state is a sum over its parts, so updating it costs only as much as a step changes. There is
 * one sum for each renaming of the nodes, and the smallest one represents the state: groups that differ only
 * in the names of the nodes are the same state, if the search `isSymmetric`.
 *
 * These further reductions lose nothing:
 *
 * - A step depends on its machine alone, so it runs once, and is remembered under the node's
 *   `fingerprint()`. The core's tests check that nodes with equal fingerprints behave equally.
 * - The host's *turn*, in which it handles its node's Readys, is part of the step that caused it. No other
 *   machine can tell: a late send is a late message, and a crash before the turn is a crash before the step.
 * - An empty write completes with the write before it, since it has nothing to lose. A commit index alone is
 *   reported at once, and a crash may still lose it.
 * - A crash and its restart are one step. A machine that is down looks like one whose messages are delayed.
 * - A state has no clock, so a timer can expire at any moment: see timers.ts. timers.long.test.ts runs nodes
 *   on real ticks, and checks that the search can follow each step.
 * - All commands are the same. Index and term tell entries apart while each term has one leader and leaders
 *   only append, and both are checked.
 * - Loss is no step, since a lost message is one that is never delivered. A delivery that changes nothing is
 *   skipped, since the same things can happen with the message still there.
 * - With any number of duplicates, messages are a set that only grows: see `silentSteps`.
 * - Late answers are dropped if the receiver's disk has left their term, or its node has stopped asking,
 *   since no restart undoes that: see `HostTable.isStale`.
 *
 * A waiting state takes about 100 bytes and a known one 20 to 28, so 50 million take about 2.5 GB.
 */
export class Space {
  readonly #slots: readonly number[];
  readonly #budgets: Budgets;
  /** Whether messages are a set that only grows, since each of them may arrive again. */
  readonly #isSet: boolean;
  readonly #hostTable: HostTable;
  readonly #ghostStates: Catalogue<GhostState>;
  readonly #messagesOffset: number;
  /** The hashes of the state that is being expanded, without its budget; two halves for each renaming. */
  readonly #sums: Int32Array;
  #state: Int32Array = new Int32Array(0);
  #length = 0;
  // The current step, and what it changes.
  #slot = 0;
  #input: HostInput = { kind: "campaign" };
  #nextBudget: Budget = 0;
  #nextHost = 0;
  #nextGhostState = 0;
  /** The position in the state of the message that the step consumes, or 0. */
  #used = 0;
  /** The messages that the step adds, and the positions in the state of those that can be forgotten. */
  readonly #added = new Int32Array(stateLengthMax);
  #addedCount = 0;
  readonly #dropped = new Int32Array(stateLengthMax);
  #droppedCount = 0;
  /**
   * Steps that are taken immediately after the current one, since that loses nothing. Recorded only to
   * retrace a path.
   */
  readonly #silent: GroupStep[] = [];
  /** Whether `silentSteps` are recorded, which takes time. */
  keepsSilent = false;
  /** For each message, the last round in which it was found in a state; the current one is `#round`. */
  #rounds = new Int32Array(1024);
  #round = 0;

  constructor(bound: Bound, rules: HostRules) {
    const names = renamings(bound.nodes).slice(0, isSymmetric(bound, rules) ? undefined : 1);
    this.#slots = Array.from({ length: bound.nodes }, (_, slot) => slot);
    this.#budgets = new Budgets(bound);
    this.#isSet = rules.isSet;
    this.#hostTable = new HostTable(rules, names, bound);
    this.#ghostStates = new Catalogue(names, ghostStateText);
    this.#messagesOffset = hostsOffset + bound.nodes;
    this.#sums = new Int32Array(2 * names.length);
  }

  /** The hosts and messages that states consist of. */
  get hostTable(): HostTable {
    return this.#hostTable;
  }

  /** The current step, or the one that just violated an invariant. */
  get step(): GroupStep {
    return { slot: this.#slot, input: this.#input };
  }

  /**
   * The silent steps after `step`: if all messages may arrive any number of times, these are the steps that
   * change no host and only add messages. Additional messages only make more things possible, so these steps
   * are taken immediately, and the states without them need not be explored.
   */
  get silentSteps(): readonly GroupStep[] {
    return this.#silent;
  }

  /** Writes the first state, with number 0, to `state`, and returns its length. */
  writeFirst(state: Int32Array): number {
    const row = [
      0,
      this.#budgets.whole,
      this.#ghostStates.idOf(this.#hostTable.start.ghostState),
      ...this.#hostTable.first(),
    ];
    state.set(row);
    return row.length;
  }

  /** The hash of the state in `state`. */
  hashOf(state: Int32Array, length: number): Hash {
    this.#load(state, length);
    this.#nextBudget = state[budgetOffset] ?? 0;
    let hash: Hash = { low: 0, high: 0 };
    this.#visitLeast((low, high) => {
      hash = { low, high };
    });
    return hash;
  }

  /**
   * Calls `visit` for each state that is one step away from `state`. During the call, `writeNext` writes that
   * state, and `step` is the step. Throws a `Violation` if a step violates an invariant.
   */
  expand(state: Int32Array, length: number, visit: Visit): void {
    this.#load(state, length);
    const budget = (state[budgetOffset] ?? 0) >>> 0;
    for (let slot = 0; slot < this.#slots.length; slot++) {
      this.#slot = slot;
      this.#used = 0;
      const host = this.#hostAt(slot);
      for (const move of this.#hostTable.movesOf(host)) {
        const left = this.#budgets.spend(budget, move.cost);
        if (left === undefined) continue;
        this.#input = move.input;
        this.#nextBudget = left;
        this.#look(this.#hostTable.follow(host, move), visit);
      }
    }
    for (let offset = this.#messagesOffset; offset < length; offset++) {
      this.#expandDelivery(offset, budget, visit);
    }
  }

  /** Writes the state that is being visited to `next`, with number `number`, and returns its length. */
  writeNext(next: Int32Array, number: number): number {
    next[0] = number;
    next[budgetOffset] = this.#nextBudget;
    next[ghostStateOffset] = this.#nextGhostState;
    for (let slot = 0; slot < this.#slots.length; slot++) {
      next[hostsOffset + slot] = this.#hostAt(slot);
    }
    next[hostsOffset + this.#slot] = this.#nextHost;
    let length = this.#messagesOffset;
    for (let offset = this.#messagesOffset; offset < this.#length; offset++) {
      if (offset === this.#used || this.#isDropped(offset)) continue;
      next[length] = this.#messageAt(offset);
      length += 1;
    }
    for (let offset = 0; offset < this.#addedCount; offset++) {
      next[length] = this.#added[offset] ?? 0;
      length += 1;
    }
    assert(length <= stateLengthMax, "a state has room for its messages");
    return length;
  }

  #hostAt(slot: number): number {
    return this.#state[hostsOffset + slot] ?? 0;
  }

  #messageAt(offset: number): number {
    return this.#state[offset] ?? 0;
  }

  #load(state: Int32Array, length: number): void {
    this.#state = state;
    this.#length = length;
    this.#sums.fill(0);
    this.#add(this.#ghostStates.hashes, state[ghostStateOffset] ?? 0, 1);
    const { hosts, messages } = this.#hostTable;
    for (let slot = 0; slot < this.#slots.length; slot++) {
      this.#add(hosts.hashes, this.#hostAt(slot), 1);
    }
    this.#round += 1;
    if (messages.count > this.#rounds.length) this.#rounds = new Int32Array(2 * messages.count);
    for (let offset = this.#messagesOffset; offset < length; offset++) {
      const id = this.#messageAt(offset);
      this.#add(messages.hashes, id, 1);
      this.#rounds[id] = this.#round;
    }
  }

  #expandDelivery(offset: number, budget: Budget, visit: Visit): void {
    const id = this.#messageAt(offset);
    // If two messages are equal, it is enough to try one of them.
    if (!this.#isSet && this.#isAmong(id, offset)) return;
    const { to, input, message } = this.#hostTable.messageInfoOf(id);
    this.#slot = to;
    this.#input = input;
    const transition = this.#hostTable.deliver(this.#hostAt(to), id);
    // A message without any effect may as well stay: additional messages only make more things possible.
    if (transition.isIdle) return;
    this.#nextBudget = budget;
    // Each repetition of such a request would start another round, so there would be no end of states.
    const startsRound = message.kind === "read-index" && transition.host !== this.#hostAt(to);
    this.#used = this.#isSet && !startsRound ? 0 : offset;
    this.#look(transition, visit);
    const left = this.#isSet ? undefined : this.#budgets.spend(budget, "duplicates");
    if (left === undefined) return;
    this.#nextBudget = left;
    this.#used = 0;
    this.#look(transition, visit);
  }

  /** Visits the result of `transition` in the state that is being expanded. */
  #look(transition: Transition, visit: Visit): void {
    this.#nextHost = transition.host;
    this.#nextGhostState = this.#check(transition);
    this.#sort(transition);
    const isNothing = this.#addedCount === 0 && this.#droppedCount === 0 && this.#used === 0;
    if (isNothing && transition.host === this.#hostAt(this.#slot)) {
      // Mostly repeated heartbeats. A proposal or a crash always changes the host.
      if (this.#nextGhostState === this.#state[ghostStateOffset]) return;
    }
    this.#change(1);
    this.#visitLeast(visit);
    this.#change(-1);
  }

  /** Updates the sums from this state to the next one, or back if `sign` is -1. */
  #change(sign: 1 | -1): void {
    const { hosts, messages } = this.#hostTable;
    const host = this.#hostAt(this.#slot);
    if (host !== this.#nextHost) {
      this.#add(hosts.hashes, host, -sign);
      this.#add(hosts.hashes, this.#nextHost, sign);
    }
    const ghostState = this.#state[ghostStateOffset] ?? 0;
    if (ghostState !== this.#nextGhostState) {
      this.#add(this.#ghostStates.hashes, ghostState, -sign);
      this.#add(this.#ghostStates.hashes, this.#nextGhostState, sign);
    }
    for (let offset = 0; offset < this.#addedCount; offset++) {
      this.#add(messages.hashes, this.#added[offset] ?? 0, sign);
    }
    for (let offset = 0; offset < this.#droppedCount; offset++) {
      this.#add(messages.hashes, this.#messageAt(this.#dropped[offset] ?? 0), -sign);
    }
    if (this.#used > 0) this.#add(messages.hashes, this.#messageAt(this.#used), -sign);
  }

  #add(hashes: Int32Array, item: number, sign: number): void {
    const sums = this.#sums;
    const start = item * sums.length;
    // Sums in an Int32Array wrap around, as sums of hashes should.
    for (let offset = 0; offset < sums.length; offset++) {
      sums[offset] = (sums[offset] ?? 0) + sign * (hashes[start + offset] ?? 0);
    }
  }

  #visitLeast(visit: Visit): void {
    const sums = this.#sums;
    let low = sums[0] ?? 0;
    let high = sums[1] ?? 0;
    for (let offset = 2; offset < sums.length; offset += 2) {
      const otherLow = sums[offset] ?? 0;
      const otherHigh = sums[offset + 1] ?? 0;
      if (otherHigh > high || (otherHigh === high && otherLow >= low)) continue;
      low = otherLow;
      high = otherHigh;
    }
    const salt = mix(this.#nextBudget + 0x51ed270b);
    visit((low + salt) | 0, (high + mix(salt)) | 0);
  }

  #check({ facts }: Transition): number {
    const number = this.#state[ghostStateOffset] ?? 0;
    if (facts.length === 0 || this.#areKnown(number, this.#slot, facts)) return number;
    const { hosts } = this.#hostTable;
    const after = this.#slots.map((slot) => hosts.at(this.#nextHostAt(slot)));
    const ghostState = this.#ghostStates.at(number);
    const next = check(ghostState, this.#slot + 1, facts, after);
    return next === ghostState ? number : this.#ghostStates.idOf(next);
  }

  /** Determines which messages a step adds to those in flight, and which can be forgotten. */
  #sort({ host, sent }: Transition): void {
    const hostTable = this.#hostTable;
    this.#addedCount = 0;
    this.#droppedCount = 0;
    if (this.keepsSilent) this.#silent.length = 0;
    this.#addSent(sent);
    if (host !== this.#hostAt(this.#slot)) {
      for (let offset = this.#messagesOffset; offset < this.#length; offset++) {
        const id = this.#messageAt(offset);
        if (offset === this.#used || hostTable.messageInfoOf(id).to !== this.#slot) continue;
        if (hostTable.isStale(host, id)) {
          this.#dropped[this.#droppedCount] = offset;
          this.#droppedCount += 1;
        } else if (this.#isSet) this.#deliverSilently(id);
      }
      if (this.#isSet) this.#moveSilently();
    }
    if (!this.#isSet) return;
    // This includes messages that are added in the loop.
    for (let offset = 0; offset < this.#addedCount; offset++) {
      this.#deliverSilently(this.#added[offset] ?? 0);
    }
  }

  #addSent(sent: readonly number[]): void {
    for (const id of sent) {
      if (this.#isSet && (this.#rounds[id] === this.#round || this.#isAdded(id))) continue;
      const { to } = this.#hostTable.messageInfoOf(id);
      if (this.#hostTable.isStale(this.#nextHostAt(to), id)) continue;
      this.#added[this.#addedCount] = id;
      this.#addedCount += 1;
    }
  }

  #deliverSilently(id: number): void {
    const { to, input } = this.#hostTable.messageInfoOf(id);
    let transition: Transition;
    try {
      transition = this.#hostTable.deliver(this.#nextHostAt(to), id);
    } catch (error) {
      // The violation will be found when the message is delivered in a step of its own.
      if (error instanceof Violation) return;
      throw error;
    }
    this.#takeSilently(to, input, transition);
  }

  /** Sends heartbeats and notices, if their number is unlimited. */
  #moveSilently(): void {
    if (this.#budgets.spend(this.#nextBudget, "heartbeats") !== this.#nextBudget) return;
    for (const move of this.#hostTable.movesOf(this.#nextHost)) {
      if (move.cost !== "heartbeats") continue;
      this.#takeSilently(this.#slot, move.input, this.#hostTable.follow(this.#nextHost, move));
    }
  }

  #takeSilently(slot: number, input: HostInput, { host, sent, facts }: Transition): void {
    if (host !== this.#nextHostAt(slot) || sent.length === 0) return;
    if (facts.length > 0 && !this.#areKnown(this.#nextGhostState, slot, facts)) return;
    const count = this.#addedCount;
    this.#addSent(sent);
    if (this.keepsSilent && this.#addedCount > count) this.#silent.push({ slot, input });
  }

  /** Whether all `facts` about a host neither add to the ghost state nor contradict it. */
  #areKnown(number: number, slot: number, facts: readonly Fact[]): boolean {
    const ghostState = this.#ghostStates.at(number);
    for (const fact of facts) if (!isKnown(ghostState, slot + 1, fact)) return false;
    return true;
  }

  #nextHostAt(slot: number): number {
    return slot === this.#slot ? this.#nextHost : this.#hostAt(slot);
  }

  #isAmong(id: number, end: number): boolean {
    for (let offset = this.#messagesOffset; offset < end; offset++) {
      if (this.#state[offset] === id) return true;
    }
    return false;
  }

  #isAdded(id: number): boolean {
    for (let offset = 0; offset < this.#addedCount; offset++) {
      if (this.#added[offset] === id) return true;
    }
    return false;
  }

  #isDropped(offset: number): boolean {
    for (let other = 0; other < this.#droppedCount; other++) {
      if (this.#dropped[other] === offset) return true;
    }
    return false;
  }
}

/**
 * Whether nodes behave alike under any names. With pre-vote they do not, since the lower id wins a tie
 * between two nodes that ask at once. Nor do they if the bound gives a node a part of its own.
 */
function isSymmetric({ nodes, changes, isLed }: Bound, rules: HostRules): boolean {
  const { voters, create } = rules;
  if (changes !== undefined || isLed === true || voters.length < nodes) return false;
  try {
    const { host } = stepHost(newHost(1, voters, create), { kind: "campaign" }, rules);
    return host.raft.role !== "pre-candidate";
  } catch (error) {
    // The search takes the same step, and reports the violation with its schedule.
    if (error instanceof Violation) return false;
    throw error;
  }
}
