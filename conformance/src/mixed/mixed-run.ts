import { at } from "@quorate/scripts/at";
import {
  type ConfChange,
  describeMessage,
  leaveJoint,
  type MemberChange,
  newConfChange,
  type NodeId,
  SeededRandom,
  type Transition,
} from "quorate/core";
import { decodeMessage } from "quorate/wire";
import type { EtcdProcess } from "./etcd-members.ts";
import type { Applied, FinishedRead, InitialState, Member, Outcome, Request } from "./member.ts";
import { nameOf, QuorateMember } from "./quorate-member.ts";

/** What one run saw. */
export interface MixedRun {
  /** How many entries were applied, by all members together. */
  readonly appliedCount: number;
  /** How many configurations followed one another. */
  readonly changeCount: number;
  readonly readCount: number;
  /** How many commit notices, and how many requests with their sender's term, etcd's nodes were given. */
  readonly noticeCount: number;
  readonly termRequestCount: number;
  /** How many answers arrived for reads that had no round of heartbeats. */
  readonly directAnswerCount: number;
}

const founders: readonly NodeId[] = [1, 2, 3];
const idMax = 6;
const stepsUnderFaults = 1500;
const roundsUntilCalm = 400;

/** Requests that came at a bad moment; anything else that is refused shows a misunderstanding. */
const untimely = new RegExp(
  `^(${[
    ...["not_leader", "transferring", "busy", "stranger", "invalid_change", "change_pending"],
    ...["leader_not_ready", "invalid_argument", "snapshot_failed"],
    ...["raft proposal dropped", "raft: cannot step as peer not found"],
    "requested index is unavailable",
  ].join("|")})`,
);

/**
 * One group of nodes of both kinds, or of Quorate alone without `etcd`. Everything is drawn from the seed:
 * who is of which kind, what they are asked to do, and what the network does to their messages. Throws at
 * the first disagreement.
 */
export async function runMixed(
  seed: number,
  etcd: EtcdProcess | undefined,
  log?: Log,
): Promise<MixedRun> {
  await etcd?.reset(seed);
  const run = new Run(seed, etcd, log);
  await run.found();
  for (let step = 0; step < stepsUnderFaults; step++) await run.step();
  await run.calm();
  return run;
}

/** Receives every event of a run. */
export type Log = (line: string) => void;

class Run implements MixedRun {
  appliedCount = 0;
  readCount = 0;
  changeCount = 0;
  noticeCount = 0;
  termRequestCount = 0;
  directAnswerCount = 0;
  readonly #random: SeededRandom;
  readonly #seed: number;
  readonly #etcd: EtcdProcess | undefined;
  readonly #log: Log | undefined;
  readonly #members = new Map<NodeId, Member>();
  readonly #network: Uint8Array[] = [];
  /** What the first member that applied an entry said about it. */
  readonly #history = new Map<number, Applied>();
  /** What was committed somewhere when each read began. */
  readonly #reads = new Map<string, number>();
  #commandCount = 0;

  constructor(seed: number, etcd: EtcdProcess | undefined, log: Log | undefined) {
    this.#random = new SeededRandom(seed, 0);
    this.#seed = seed;
    this.#etcd = etcd;
    this.#log = log;
  }

  /** Starts the first members. If they are in the log, the majority must be etcd's, which writes them. */
  async found(): Promise<void> {
    const from = this.#etcd !== undefined && this.#random.below(3) === 0 ? "log" : "snapshot";
    for (const id of founders) await this.#start(id, { voters: founders, from });
  }

  async #start(id: NodeId, beginning: InitialState): Promise<void> {
    const isTheirs =
      id === 2 || (id > 2 && this.#random.below(2) === 0) || (id === 3 && beginning.from === "log");
    const etcd = isTheirs ? this.#etcd : undefined;
    const member =
      (await etcd?.start(id, beginning)) ?? new QuorateMember(id, beginning, 1000 * this.#seed);
    this.#log?.(`n${id} is of ${member.kind}, ${JSON.stringify(beginning)}`);
    this.#members.set(id, member);
  }

  /** Lets one thing happen. */
  async step(): Promise<void> {
    const chance = this.#random.below(1000);
    const member = this.#anyone();
    if (chance < 600) return this.#deliverAny();
    if (chance < 870) return this.#ask(member, { kind: "tick" });
    if (chance < 910) return this.#ask(member, this.#command());
    if (chance < 960) return this.#read(member);
    if (chance < 985) return this.#change(this.#random.below(2) === 0 ? member : this.#leader());
    if (chance < 990) return this.#ask(member, { kind: "transfer", to: this.#anyone().id });
    if (chance < 995) return this.#ask(member, { kind: "restart" });
    return this.#ask(member, { kind: "compact" });
  }

  /** Ends all faults. Soon, every member must have applied a new command. */
  async calm(): Promise<void> {
    for (let round = 0; round < roundsUntilCalm; round++) {
      for (const member of this.#members.values()) await this.#ask(member, { kind: "tick" });
      for (let hop = 0; hop < 10 && this.#network.length > 0; hop++) {
        for (const bytes of this.#network.splice(0)) await this.#deliver(bytes);
      }
      // A snapshot that does not name a member does not help it, so the next one must.
      if (round % 20 === 5) {
        for (const member of this.#members.values()) await this.#ask(member, { kind: "compact" });
      }
      if (round % 20 === 10) await this.#ask(this.#leader() ?? this.#anyone(), this.#command());
      if (round % 20 === 19 && this.#agrees()) return;
    }
    const states = Array.from(this.#members.values(), ({ id, kind, status }) => {
      return `n${id} (${kind}) ${JSON.stringify(status)}`;
    });
    throw new Error(`the group does not come to rest:\n${states.join("\n")}`);
  }

  #leader(): Member | undefined {
    const leaders = [...this.#members.values()].filter(({ status }) => status.isLeader);
    return leaders.sort((a, b) => b.status.term - a.status.term)[0];
  }

  /** Whether all current members have applied everything that the leader has. */
  #agrees(): boolean {
    const leader = this.#leader();
    if (leader === undefined) return false;
    const { appliedIndex, commitIndex, term } = leader.status;
    const last = this.#history.get(appliedIndex);
    if (appliedIndex < commitIndex || last?.term !== term) return false;
    const present = [...this.#members.values()].filter(({ id }) => {
      return new RegExp(`\\b${id}\\b`).test(last.configuration);
    });
    return present.every(({ status }) => status.appliedIndex === appliedIndex);
  }

  #anyone(): Member {
    const members = [...this.#members.values()];
    return at(members, this.#random.below(members.length));
  }

  #command(): Request {
    this.#commandCount += 1;
    return { kind: "propose", bytes: Buffer.from(`command ${this.#commandCount}`) };
  }

  async #read(member: Member): Promise<void> {
    // etcd's users choose the name, of any length; it travels in messages in place of a read id.
    this.#commandCount += 1;
    const bytes = Buffer.from(`${this.#commandCount}`.padEnd(1 + this.#random.below(12), "."));
    const committed = [...this.#members.values()].map(({ status }) => status.commitIndex);
    this.#reads.set(nameOf(bytes), Math.max(...committed));
    await this.#ask(member, { kind: "read", bytes });
  }

  async #change(member = this.#anyone()): Promise<void> {
    const change = this.#drawChange();
    for (const { kind, id } of change.changes) {
      if (kind === "remove" || this.#members.has(id)) continue;
      await this.#start(id, { voters: [], from: "log" });
    }
    await this.#ask(member, { kind: "change", change });
  }

  #drawChange(): ConfChange {
    const count = this.#random.below(4);
    if (count === 0) return leaveJoint;
    const kinds: readonly MemberChange["kind"][] = ["add-voter", "add-learner", "remove"];
    const transitions: readonly Transition[] = ["auto", "auto", "implicit", "explicit"];
    const ids = new Set(Array.from({ length: count }, () => 3 + this.#random.below(idMax - 2)));
    const changes = Array.from(ids, (id) => ({ kind: at(kinds, this.#random.below(3)), id }));
    return newConfChange(changes, at(transitions, this.#random.below(4)));
  }

  async #deliverAny(): Promise<void> {
    if (this.#network.length === 0) return;
    const offset = this.#random.below(Math.min(this.#network.length, 8));
    const bytes = at(this.#network, offset);
    const fate = this.#random.below(20);
    if (fate > 0) this.#network.splice(offset, 1);
    if (fate > 1) await this.#deliver(bytes);
  }

  async #deliver(bytes: Uint8Array): Promise<void> {
    const message = decodeMessage(bytes);
    const member = this.#members.get(message.to);
    if (member === undefined) return;
    this.#log?.(describeMessage(message));
    if (member.kind === "etcd" && "isNotice" in message) this.noticeCount += 1;
    if (member.kind === "etcd" && "senderTerm" in message) this.termRequestCount += 1;
    if ("indexTerm" in message) this.directAnswerCount += 1;
    await this.#ask(member, { kind: "step", bytes });
  }

  async #ask(member: Member, request: Request): Promise<void> {
    if (request.kind !== "step" && request.kind !== "tick") {
      this.#log?.(`n${member.id} ${JSON.stringify(request)}`);
    }
    const outcome = await member.ask(request);
    this.#network.push(...outcome.messages);
    this.#check(member, outcome);
  }

  #check({ id }: Member, { applied, reads, refusal }: Outcome): void {
    if (refusal !== undefined && !untimely.test(refusal)) {
      throw new Error(`node ${id} refuses: ${refusal}`);
    }
    for (const entry of applied) {
      // Who joins meets the first members one by one, if they are in the log; the others know them all.
      const isKnown = entry.index >= founders.length;
      this.#checkApplied(id, isKnown ? entry : { ...entry, configuration: "" });
    }
    for (const read of reads) this.#checkRead(id, read);
  }

  #checkApplied(id: NodeId, entry: Applied): void {
    this.appliedCount += 1;
    this.#log?.(`  n${id} applies ${JSON.stringify(entry)}`);
    const first = this.#history.get(entry.index);
    if (first === undefined) {
      const before = this.#history.get(entry.index - 1);
      if (before?.configuration !== entry.configuration) this.changeCount += 1;
      this.#history.set(entry.index, entry);
    } else if (JSON.stringify(first) !== JSON.stringify(entry)) {
      throw new Error(
        `node ${id} applies ${JSON.stringify(entry)}, another ${JSON.stringify(first)}`,
      );
    }
  }

  #checkRead(id: NodeId, { name, index }: FinishedRead): void {
    this.readCount += 1;
    const least = this.#reads.get(name) ?? 0;
    if (index < least) {
      throw new Error(`node ${id} may read at ${index}, though ${least} was committed before`);
    }
  }
}
