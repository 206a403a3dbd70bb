import {
  at,
  checkStep,
  type Entry,
  fingerprintMessage,
  isError,
  type MemberChange,
  type Message,
  type NodeId,
  none,
  type Ready,
  type Status,
  type Term,
} from "@quorate/core";
import { Violation } from "../checking/checker.ts";
import type { Fact } from "./fact.ts";
import {
  type Disk,
  type HostState,
  logOf,
  type Promised,
  storageOf,
  type Write,
  written,
} from "./host-state.ts";
import { checkCampaign, checkChanges, tryChange } from "./members.ts";
import {
  altered,
  type CreateNode,
  type ModelNode,
  realNode,
  withoutRepeats,
} from "./model-node.ts";
import {
  afterHeartbeat,
  afterIgnoring,
  afterLostQuorum,
  afterTimeout,
  challengesLeader,
} from "./timers.ts";

/** What can happen to one host. */
export type HostInput =
  | { readonly kind: "deliver"; readonly message: Message }
  | { readonly kind: "campaign" | "propose" | "heartbeat" | "persist" }
  /** The election timer expires, a leader's quorum check fails, or the host calls `forgetLeader`. */
  | { readonly kind: "timeout" | "lose-quorum" | "forget-leader" }
  /** The host proposes a change of members, which the leader may refuse. */
  | { readonly kind: "change"; readonly changes: readonly MemberChange[] }
  /** A read begins with `readIndex` or with `readIndexInTerm`, or a leader sends its `commitNotices`. */
  | { readonly kind: "read" | "read-in-term" | "notify" }
  /** The host asks its node for a Ready before the maximum number of inputs has accumulated. */
  | { readonly kind: "turn" }
  /** The power fails and comes back; the first `keep` of the uncertain writes survive. */
  | { readonly kind: "crash"; readonly keep: number };

/**
 * A deliberate defect in every host, to show that the invariants can fail.
 *
 * - `forgets-vote`: a crash loses the vote.
 * - `sends-early`: promises are sent before the disk holds what they promise.
 * - `lying-disk`: writes are reported as done, but may not survive.
 * - `acknowledges-early`: a client is told that its command is committed when it is merely proposed.
 */
export type HostFlaw = "forgets-vote" | "sends-early" | "lying-disk" | "acknowledges-early";

/** How hosts behave, the same for all. */
export interface HostRules {
  /** The voters that found the group. */
  readonly voters: readonly NodeId[];
  readonly create: CreateNode;
  /** How many inputs may accumulate before the host asks its node for a Ready. At least 1. */
  readonly gatherMax: number;
  /** How many writes may be in progress; with more, the oldest complete immediately. At least 0. */
  readonly writesMax: number;
  readonly flaw: HostFlaw | undefined;
  /** Whether every message may arrive any number of times, so that sending it twice is the same as once. */
  readonly isSet: boolean;
  /** Whether the nodes have check-quorum, and steps set their timers. See `Bound.timeouts`. */
  readonly hasTimers: boolean;
}

/** The result of a step. */
export interface HostOutcome {
  readonly host: HostState;
  readonly sent: readonly Message[];
  readonly facts: readonly Fact[];
}

/** The only command that clients propose: the content of commands does not matter to the protocol. */
const command = new Uint8Array([0x78]);

/** Applies `input` to `host`, which is not changed. Throws a `Violation` if that violates an invariant. */
export function stepHost(host: HostState, input: HostInput, rules: HostRules): HostOutcome {
  const mutable = new MutableHost(host, rules);
  try {
    mutable.take(input);
  } catch (error) {
    if (error instanceof Violation) throw error;
    // Any other error means that the node broke its contract; most likely an assertion failed.
    throw new Violation("contract", `node ${host.raft.id}: ${String(error)}`);
  }
  return mutable.outcome;
}

/** The mutable copy of a host during a step. */
class MutableHost {
  readonly #rules: HostRules;
  #raft: ModelNode;
  #log: readonly Entry[];
  #disk: Disk;
  #writes: readonly Write[];
  #reportedCount: number;
  #promised: Promised;
  #gatheredCount: number;
  #readCount: number;
  readonly #sent: Message[] = [];
  readonly #facts: Fact[] = [];

  constructor(host: HostState, rules: HostRules) {
    this.#rules = rules;
    this.#raft = host.raft.copy();
    this.#log = host.log;
    this.#disk = host.disk;
    this.#writes = host.writes;
    this.#reportedCount = host.reportedCount;
    this.#promised = host.promised;
    this.#gatheredCount = host.gatheredCount;
    this.#readCount = host.readCount;
  }

  get outcome(): HostOutcome {
    const host: HostState = {
      raft: this.#raft,
      log: this.#log,
      disk: this.#disk,
      writes: this.#writes,
      reportedCount: this.#reportedCount,
      promised: this.#promised,
      gatheredCount: this.#gatheredCount,
      readCount: this.#readCount,
    };
    return { host, sent: this.#sent, facts: this.#facts };
  }

  take(input: HostInput): void {
    if (input.kind === "crash") this.#crash(input.keep);
    else if (input.kind !== "turn") this.#watch(() => this.#do(input));
    this.#gatheredCount += 1;
    const { gatherMax, writesMax, isSet, hasTimers } = this.#rules;
    const hasTurn = input.kind === "turn" || this.#gatheredCount >= gatherMax;
    while (hasTurn && this.#raft.hasReady) {
      this.#watch(() => this.#turn());
      while (this.#writes.length - this.#reportedCount > writesMax) {
        this.#watch(() => this.#persist());
      }
    }
    if (!this.#raft.hasReady) this.#gatheredCount = 0;
    if (isSet && hasTimers) this.#raft = withoutRepeats(this.#raft);
  }

  #do(input: Exclude<HostInput, { readonly kind: "crash" | "turn" }>): void {
    const raft = this.#raft;
    switch (input.kind) {
      case "deliver":
        this.#deliver(input.message);
        break;
      case "campaign":
        raft.campaign();
        break;
      case "heartbeat":
        if (this.#rules.hasTimers) this.#raft = afterHeartbeat(raft);
        else raft.tick();
        break;
      case "timeout":
        this.#raft = afterTimeout(raft);
        break;
      case "lose-quorum":
        this.#raft = afterLostQuorum(raft);
        break;
      case "forget-leader":
        realNode(raft).forgetLeader();
        break;
      case "change":
        tryChange(realNode(raft), input.changes);
        break;
      case "propose": {
        const index = raft.propose(command);
        if (this.#rules.flaw !== "acknowledges-early") break;
        this.#facts.push({ kind: "acknowledged", id: { term: raft.term, index } });
        break;
      }
      case "persist":
        this.#persist();
        break;
      case "read":
      case "read-in-term":
        this.#read(input.kind === "read-in-term");
        break;
      case "notify":
        this.#send(realNode(raft).commitNotices());
        break;
    }
  }

  /**
   * Begins a read. The host numbers its reads from 1, also across crashes: random ids would tell nodes apart
   * that differ only in their names.
   */
  #read(namesTerm: boolean): void {
    this.#readCount += 1;
    const raft = altered(this.#raft, () => ({ nextReadId: this.#readCount }));
    this.#raft = raft;
    const readId = namesTerm ? raft.readIndexInTerm() : raft.readIndex();
    this.#facts.push({ kind: "read-began", readId });
  }

  #deliver(message: Message): void {
    try {
      if (this.#rules.hasTimers && challengesLeader(this.#raft.status(), message)) {
        this.#raft = afterIgnoring(this.#raft, message);
      }
      this.#raft.step(message);
    } catch (error) {
      if (!isError(error) || error.name !== "RaftError") throw error;
      const { id } = this.#raft;
      throw new Violation("contract", `node ${id} refuses a correct message: ${error.message}`);
    }
  }

  /** The host asks for a Ready, and does everything that it says, except for writing. */
  #turn(): void {
    const ready = this.#raft.ready();
    this.#raft.accept(ready);
    this.#send(ready.messages);
    const { number, hardState, entries, mustSync } = ready;
    let promises = ready.messagesAfterPersist;
    if (this.#rules.flaw === "sends-early") {
      this.#send(promises);
      promises = [];
    }
    this.#submit({ number, hardState, entries, mustSync, promises });
    this.#reportLazy();
    this.#apply(ready);
    for (const read of ready.reads) this.#facts.push({ kind: "read-ended", ...read });
  }

  /**
   * Hands a write to the disk. An empty write joins the one before it, and completes together with it;
   * messages that are repeated meanwhile are then sent only once.
   */
  #submit(write: Write): void {
    const last = this.#writes.at(-1);
    const isEmpty = write.hardState === undefined && write.entries.length === 0;
    if (!isEmpty || last === undefined || this.#writes.length === this.#reportedCount) {
      this.#writes = [...this.#writes, write];
      return;
    }
    const isNew = (promise: Message): boolean => {
      return this.#rules.isSet ? !last.promises.some((known) => isSame(known, promise)) : true;
    };
    const promises = [...last.promises, ...write.promises.filter(isNew)];
    this.#writes = [...this.#writes.slice(0, -1), { ...last, number: write.number, promises }];
  }

  /** Reports writes that need no sync, unless one that does comes before them. */
  #reportLazy(): void {
    let write = this.#writes[this.#reportedCount];
    while (write !== undefined && !write.mustSync) {
      const isEmpty = write.hardState === undefined;
      // Messages are not sent twice, and an empty write leaves nothing to lose.
      const left = isEmpty ? [] : [{ ...write, promises: [] }];
      this.#writes = this.#writes.toSpliced(this.#reportedCount, 1, ...left);
      if (!isEmpty) this.#reportedCount += 1;
      this.#raft.persisted(write.number);
      this.#send(write.promises);
      write = this.#writes[this.#reportedCount];
    }
  }

  #apply({ committed }: Ready): void {
    const last = committed.at(-1);
    if (last === undefined) return;
    this.#facts.push({ kind: "applied", entries: committed });
    this.#raft.applied(last.index);
    if (this.#raft.role !== "leader") return;
    for (const { kind, term, index } of committed) {
      if (kind !== "command" || term !== this.#raft.term) continue;
      this.#facts.push({ kind: "acknowledged", id: { term, index } });
    }
  }

  /** The disk reports the oldest write that must be synced, and with it all earlier ones. */
  #persist(): void {
    const write = at(this.#writes, this.#reportedCount);
    const count = this.#reportedCount + 1;
    if (this.#rules.flaw !== "lying-disk") this.#disk = written(this.#disk, this.#writes, count);
    this.#writes = this.#writes.slice(count);
    this.#reportedCount = 0;
    this.#raft.persisted(write.number);
    this.#send(write.promises);
    this.#reportLazy();
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) {
      this.#sent.push(message);
      this.#promise(message);
    }
  }

  #promise(message: Message): void {
    const { kind, from, to, term } = message;
    switch (kind) {
      case "append-entries":
      case "heartbeat":
        this.#speakAsLeader(term);
        this.#promiseVote(term, none);
        break;
      case "append-entries-response":
        this.#promiseVote(term, none);
        break;
      case "request-vote":
        this.#promiseVote(term, from);
        break;
      case "request-vote-response":
        if (message.granted) this.#promiseVote(term, to);
        break;
      default:
        break;
    }
  }

  #speakAsLeader(term: Term): void {
    const last = this.#facts.at(-1);
    if (last?.kind !== "leads" || last.term !== term) this.#facts.push({ kind: "leads", term });
  }

  /**
   * I7: a node votes once in the newest term in which it sent anything; a vote request is a vote for itself.
   */
  #promiseVote(term: number, vote: NodeId): void {
    const known = this.#promised;
    if (term > known.term) this.#promised = { term, vote };
    else if (term === known.term && vote !== none && vote !== known.vote) {
      if (known.vote !== none) {
        const { id } = this.#raft;
        throw new Violation(
          "I7",
          `node ${id} voted for ${known.vote} and for ${vote} in term ${term}`,
        );
      }
      this.#promised = { term, vote };
    }
  }

  #crash(keep: number): void {
    const { create, voters, flaw } = this.#rules;
    this.#disk = written(this.#disk, this.#writes, keep);
    if (flaw === "forgets-vote") {
      const { hardState, entries } = this.#disk;
      this.#disk = { hardState: { ...hardState, vote: none }, entries };
    }
    this.#writes = [];
    this.#reportedCount = 0;
    this.#gatheredCount = 0;
    const { id } = this.#raft;
    this.#raft = create(id, voters, storageOf(id, voters, this.#disk));
    this.#log = logOf(this.#raft);
    this.#checkStart(this.#raft.status());
    this.#facts.push({ kind: "appended", log: this.#log });
  }

  /** I6 and I7 across a crash. */
  #checkStart({ id, term, vote }: Status): void {
    const promised = this.#promised;
    if (term < promised.term) {
      throw new Violation(
        "I6",
        `node ${id} starts in term ${term} after promises in ${promised.term}`,
      );
    }
    if (term === promised.term && promised.vote !== none && vote !== promised.vote) {
      throw new Violation(
        "I7",
        `node ${id} starts with vote ${vote} after it voted for ${promised.vote} in term ${term}`,
      );
    }
  }

  /** Calls `act`, and records what it changed. */
  #watch(act: () => void): void {
    const before = this.#raft.status();
    act();
    this.#raft.check();
    const after = this.#raft.status();
    if (after.term < before.term) {
      throw new Violation("I6", `node ${after.id} went from term ${before.term} to ${after.term}`);
    }
    if (after.commitIndex < before.commitIndex) {
      throw new Violation(
        "I8",
        `node ${after.id} went from commit ${before.commitIndex} back to ${after.commitIndex}`,
      );
    }
    this.#noteLog(before, after);
    checkStep(before, after);
    checkChanges(after, this.#log, this.#disk);
    checkCampaign(before, after);
    if (before.role === "leader" && after.role !== "leader" && after.stepDownReason === "removed") {
      this.#facts.push({ kind: "retired", index: after.confIndex, confState: after.confState });
    }
    if (after.role === "leader" && (before.role !== "leader" || before.term !== after.term)) {
      this.#facts.push({ kind: "elected", term: after.term, log: this.#log });
      this.#facts.push({ kind: "counted", term: after.term, confState: after.confState });
    }
    if (after.commitIndex > before.commitIndex) this.#noteCommit(before, after);
  }

  #noteLog(before: Status, after: Status): void {
    const old = this.#log;
    const log = logOf(this.#raft);
    let kept = Math.min(old.length, log.length);
    while (kept > 0 && old[kept - 1] !== log[kept - 1]) kept -= 1;
    this.#log = log;
    const { id, term } = after;
    if (kept < old.length) {
      const entries = old.slice(kept);
      if (before.role === "leader" && after.role === "leader" && before.term === term) {
        throw new Violation("I2", `node ${id} leads term ${term} and removed entry ${kept + 1}`);
      }
      if (kept < before.commitIndex) {
        throw new Violation("I8", `node ${id} removed entry ${kept + 1}: it is committed`);
      }
      this.#facts.push({ kind: "removed", term, entries });
    }
    if (kept < log.length) this.#facts.push({ kind: "appended", log });
  }

  #noteCommit(before: Status, after: Status): void {
    const { id, term, commitIndex, role, confState } = after;
    const log = this.#log.slice(0, commitIndex);
    const last = at(log, commitIndex - 1);
    if (role === "leader" && last.term !== term) {
      throw new Violation(
        "I4",
        `node ${id} leads term ${term} and commits ${last.term}/${last.index} by counting (§5.4.2)`,
      );
    }
    this.#facts.push({ kind: "committed", term, after: before.commitIndex, log, confState });
  }
}

function isSame(a: Message, b: Message): boolean {
  return fingerprintMessage(a) === fingerprintMessage(b);
}
