import { type NodeId, RaftError, type Term } from "@quorate/core";
import type { CallOptions, MembersView, Replica } from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import type { Operation } from "../decisions/operation.ts";
import type { FrameChecker } from "../checkers/frame-checker.ts";
import type { GroupShadow } from "../checkers/group-shadow.ts";
import type { Host } from "../computers/host.ts";
import { refusalDefect } from "../checkers/settlement.ts";
import type { Life, Timeline } from "../ports/timeline.ts";
import type { WholeCoverage } from "../plan/coverage.ts";
import type { WholePlan } from "../plan/plan.ts";
import { missingIn, wishIn } from "../plan/wish-text.ts";

/** One operation, and how it ended. */
export interface OperationRecord {
  readonly operation: Operation;
  ending:
    | { readonly kind: "pending" | "done" }
    /** Nothing happened, and nothing will, except that a new member may remain a learner. */
    | { readonly kind: "failed"; readonly code: string }
    | { readonly kind: "unknown"; readonly code: string };
}

/** What operators need from their world. */
export interface OperatorsWorld<Query, Answer> {
  readonly timeline: Timeline;
  readonly coverage: WholeCoverage;
  readonly group: GroupShadow;
  readonly frameChecker: FrameChecker;
  readonly plan: WholePlan;
  host(node: NodeId): Host<Query, Answer>;
  operationEnded(record: OperationRecord): void;
  broken(error: unknown): void;
}

/** Changes members, transfers leadership and takes snapshots, and records the outcomes. */
export class Operators<Query, Answer> {
  readonly #world: OperatorsWorld<Query, Answer>;
  readonly #records: OperationRecord[] = [];
  readonly #pending = new Set<OperationRecord>();

  constructor(world: OperatorsWorld<Query, Answer>) {
    this.#world = world;
  }

  /** All operations, in the order in which they were started. */
  get records(): readonly OperationRecord[] {
    return this.#records;
  }

  /** The operations that have not ended. */
  get pending(): readonly OperationRecord[] {
    return [...this.#pending];
  }

  /** Whether a change of members was ever requested. */
  get hasChanged(): boolean {
    return this.#records.some(({ operation }) => operation.kind === "change");
  }

  /** Sends the request to the node, if it is running. */
  begin(operation: Operation): void {
    const { replica, life } = this.#world.host(operation.node);
    if (replica === undefined || life === undefined) return;
    const record: OperationRecord = { operation, ending: { kind: "pending" } };
    this.#records.push(record);
    this.#pending.add(record);
    this.#world.timeline.reach(life, "call", () => this.#hand(record, replica, life));
  }

  /** A process ended, and with it all operations that it was asked for. */
  lose(node: NodeId): void {
    for (const record of this.pending) {
      if (record.operation.node !== node) continue;
      this.#end(record, { kind: "unknown", code: "connection-lost" });
    }
  }

  #hand(record: OperationRecord, replica: Replica<Query, Answer>, life: Life): void {
    const { operation } = record;
    this.#start(operation, replica).then(
      () => {
        if (life.isAlive) this.#end(record, { kind: "done" });
      },
      (error: unknown) => {
        if (life.isAlive) this.#fail(record, error);
      },
    );
  }

  async #start(operation: Operation, replica: Replica<Query, Answer>): Promise<void> {
    const { timeoutMs } = operation;
    const options: CallOptions = timeoutMs === 0 ? {} : { timeoutMs };
    switch (operation.kind) {
      case "change": {
        const condition = operation.ifNow === 1 && { ifIndex: replica.members.list().index };
        const wish = wishIn(operation.wish);
        this.#checkView(
          await replica.members.change(wish, { ...options, ...condition }),
          operation.wish,
        );
        break;
      }
      case "transfer": {
        const { to } = operation;
        const { term } = replica.status();
        const leader = await replica.transferLeadership(to === 0 ? undefined : to, options);
        this.#checkSuccessor(replica, leader, term);
        break;
      }
      case "snapshot": {
        const { appliedIndex } = replica.status();
        const { index } = await replica.snapshot(options);
        // A durable state machine counts as applied only up to its last sync.
        if (this.#world.plan.durableMachine === 0 && index < appliedIndex) {
          throw new Violation(
            "I14",
            `a snapshot of node ${replica.id} is up to ${index}, and ${appliedIndex} was applied`,
          );
        }
        break;
      }
    }
  }

  /**
   * A change that is reported as done must be among the log's configurations, and must be what was requested.
   */
  #checkView(view: MembersView, wish: string): void {
    const { index, confState } = view;
    this.#world.group.report(0, index, confState);
    const missing = missingIn(view, wishIn(wish));
    if (missing === undefined) return;
    throw new Violation("contract", `${wish} is said to be done as of ${index}, but ${missing}`);
  }

  /** Leadership can only go to a node that has led since the request, which was made in `term`. */
  #checkSuccessor(replica: Replica<Query, Answer>, leader: NodeId, term: Term): void {
    // It may be any node, since another may have been quicker, and one that was elected at this moment.
    const isNew = leader === replica.id && replica.status().role === "leader";
    if (isNew || this.#world.frameChecker.leaderTerms.hasLedSince(term, leader)) return;
    const what = `leadership is said to have gone to node ${leader}`;
    throw new Violation("contract", `${what}, which has not led since term ${term}`);
  }

  #fail(record: OperationRecord, error: unknown): void {
    if (error instanceof Violation) {
      this.#world.broken(error);
    } else if (error instanceof RaftError) {
      const defect = refusalDefect(record.operation.kind, error);
      if (defect !== undefined) this.#world.broken(defect);
      const kind = error.outcome === "unknown" ? "unknown" : "failed";
      this.#end(record, { kind, code: error.code });
    } else {
      const what = `a ${record.operation.kind} is rejected with ${String(error)}`;
      this.#world.broken(new Violation("contract", what));
    }
  }

  #end(record: OperationRecord, ending: OperationRecord["ending"]): void {
    if (!this.#pending.delete(record)) return;
    record.ending = ending;
    const { kind } = record.operation;
    this.#world.coverage.countKnown(`${kind}-${ending.kind}`);
    if ("code" in ending) this.#world.coverage.countKnown(`${kind}-${ending.code}`);
    this.#world.operationEnded(record);
  }
}
