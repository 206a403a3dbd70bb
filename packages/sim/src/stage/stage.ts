import {
  at,
  type EntryId,
  type LogIndex,
  type Message,
  type NodeId,
  type RaftOptions,
  type Term,
} from "@quorate/core";
import type { Answer } from "./answer.ts";
import type { Cast } from "./cast.ts";
import { newCommand } from "./command.ts";
import { Answers } from "../behaviour/answers.ts";
import { Campaigns } from "../behaviour/campaigns.ts";
import { Coverage } from "../plan/coverage.ts";
import type { Flaw } from "../plan/flaw.ts";
import { type Disks, type Observer, Violation } from "../checking/checker.ts";
import { newCheckers } from "../checkers/all.ts";
import { Checkers } from "../checking/checkers.ts";
import { LeasePromise } from "../behaviour/lease-promise.ts";
import { messageKinds } from "../engine/message-kind.ts";
import type { HostEnvironment } from "./host.ts";
import { SimNode } from "./node.ts";
import { QuorumCheck } from "../behaviour/quorum-check.ts";
import { describeStep, type Step, stepKinds } from "./step.ts";
import { Transfers } from "../behaviour/transfers.ts";
import { Trace } from "../engine/trace.ts";

/** The maximum number of tasks of a host at once: after a start, it applies the log entry by entry. */
const workCountMax = 100_000;

/** The callbacks and observers that watch a stage, in addition to its checkers. */
export interface Audience {
  /** Receives every line of the trace. */
  readonly writer?: ((line: string) => void) | undefined;
  /** Observers that are told everything that the checkers are told. */
  readonly observers?: readonly Observer[] | undefined;
  /** Receives every step that is taken, and the stage as it is before that step. */
  readonly recorder?: ((step: Step, stage: Stage) => void) | undefined;
}

/**
 * Nodes, with their hosts and disks, which take the steps that they are told to, while all checkers are
 * watching. Something else decides what happens next, and what happens to messages: a world drawn from a
 * seed, or a script.
 */
export class Stage implements HostEnvironment, Disks {
  readonly cast: Cast;
  readonly raft: RaftOptions;
  readonly flaw: Flaw;
  readonly coverage: Coverage;
  readonly jury: Checkers;
  readonly trace: Trace;
  readonly nodes: readonly SimNode[];
  readonly ids: readonly NodeId[];
  /** Receives every message that is sent. */
  onSent: (message: Message) => void = () => {};
  readonly #recorder: Audience["recorder"];
  #readCount = 0;

  constructor(cast: Cast, { writer, observers = [], recorder }: Audience = {}) {
    this.cast = cast;
    this.raft = cast.raft;
    this.flaw = cast.flaw;
    this.trace = new Trace(writer);
    this.#recorder = recorder;
    this.coverage = new Coverage((node, entry) => this.node(node).disk.isWriting(entry));
    const checkers = newCheckers(this, cast.raft);
    const behaviour = [
      new Answers(),
      new Campaigns(),
      new QuorumCheck(cast.raft),
      new Transfers(cast.raft),
      new LeasePromise(cast.raft),
    ];
    this.jury = new Checkers([...checkers, ...behaviour, this.coverage, ...observers]);
    this.nodes = cast.hosts.map((host, offset) => new SimNode(offset + 1, host, this));
    this.ids = this.nodes.map(({ id }) => id);
  }

  node(id: NodeId): SimNode {
    return at(this.nodes, id - 1);
  }

  /** The nodes that are members from the start. A node that joins later has no peers of its own. */
  get founders(): readonly NodeId[] {
    return this.nodes.filter(({ host }) => !host.joins).map(({ id }) => id);
  }

  /** Takes a step, which must be possible. Returns the answer if the step is a client's call. */
  take(step: Step): Answer | undefined {
    this.#recorder?.(step, this);
    this.trace.mix(stepKinds.indexOf(step.kind) + 32 * step.node);
    this.trace.line(() => describeStep(step));
    const node = this.node(step.node);
    switch (step.kind) {
      case "start":
        node.start(this.founders, step.seed, step.appliedIndex, step.isSeedless);
        break;
      case "crash":
        node.crash(step.kept);
        break;
      case "tick":
        node.tick();
        break;
      case "campaign":
        node.call((raft) => raft.campaign());
        break;
      case "unreachable":
        node.call((raft) => raft.reportUnreachable(step.peer));
        break;
      case "deliver": {
        const { kind, from, term } = step.message;
        this.trace.mix(messageKinds.indexOf(kind) + 16 * from + 1024 * term);
        node.receive(step.message);
        break;
      }
      case "propose":
        return node.propose(newCommand(step.command, step.bytes));
      case "read":
        return node.read(step.namesTerm);
      case "ready":
        node.ready(step.notifies);
        break;
      case "discard":
        node.discard();
        break;
      case "persist":
        node.persist(step.count, step.each, false);
        break;
      case "lie":
        node.persist(step.count, false, true);
        break;
      case "apply":
        node.apply(step.count);
        break;
      case "compact":
        node.compact(step.kept);
        break;
      case "report":
        node.call((raft) => raft.reportSnapshot(step.peer, step.ok));
        break;
      case "change":
        return node.attempt((raft) => raft.proposeChange(step.change));
      case "transfer":
        return node.attempt((raft) => raft.transferLeadership(step.to));
      case "step-down":
        node.call((raft) => raft.stepDown());
        break;
      case "forget-leader":
        return node.attempt((raft) => raft.forgetLeader());
    }
    return undefined;
  }

  /** Takes the steps in which a node's host does all its pending work. */
  settle(id: NodeId): void {
    const node = this.node(id);
    let count = 0;
    while (node.isUp && (node.writingCount > 0 || node.applyingCount > 0 || node.hasReady)) {
      count += 1;
      if (count > workCountMax) throw new Violation("contract", `node ${id} never comes to rest`);
      if (node.writingCount > 0) {
        this.take({ kind: "persist", node: id, count: node.writingCount, each: false });
      } else if (node.applyingCount > 0) {
        this.take({ kind: "apply", node: id, count: node.applyingCount });
      } else {
        this.take({ kind: "ready", node: id });
      }
    }
  }

  send(message: Message): void {
    this.jury.sent(message);
    this.onSent(message);
  }

  nextRead(): number {
    this.#readCount += 1;
    return this.#readCount;
  }

  holds(node: NodeId, id: EntryId): boolean {
    return this.node(node).disk.holds(id);
  }

  termOf(node: NodeId): Term {
    return this.node(node).disk.hardState.term;
  }

  commitOf(node: NodeId): LogIndex {
    const { hardState, snapshotIndex } = this.node(node).disk;
    return Math.max(hardState.commitIndex, snapshotIndex);
  }
}
