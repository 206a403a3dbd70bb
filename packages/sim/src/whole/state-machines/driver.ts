import { asError, describeStatus, isJoint, membersOf, type NodeId, type Term } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { missBound } from "../../engine/patience.ts";
import { WholeLivenessFailure, type WholeStall } from "../checks/liveness.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { Clients } from "./clients.ts";
import { callTimeoutMs } from "./plan.ts";
import type { Testbed } from "./testbed.ts";

/** How often the group is looked at. A replica that has failed stays open for longer than this. */
const stepMs = 50;

/** How long anything may take that must happen in the end. */
const boundMs = 180_000;

/** Lets time pass while clients call a group, and says what state the group is in. */
export class Driver<Callers extends Pick<Clients, "act"> = Clients> {
  readonly testbed: Testbed;
  readonly clients: Callers;
  /** Whether an earlier fault may have displaced a leader that is still to get its leadership back. */
  mayLeaderReturn = false;
  /** Why the leader of each term has handed over, as far as `noteHandover` has seen that. */
  readonly handovers: Map<Term, string> = new Map();
  /** Called after every step. */
  onStep: (() => void) | undefined;

  constructor(testbed: Testbed, clients: Callers) {
    this.testbed = testbed;
    this.clients = clients;
  }

  get nowMs(): number {
    return this.testbed.world.timeline.now / usPerMs;
  }

  /** The statuses of all open replicas. */
  get statuses(): readonly ReplicaStatus[] {
    const { testbed } = this;
    return testbed.world.born.flatMap((node) => testbed.replicaOn(node)?.status() ?? []);
  }

  /** The status of the leader with the highest term. */
  get leader(): ReplicaStatus | undefined {
    const leaders = this.statuses.filter(
      ({ role, state }) => role === "leader" && state === "running",
    );
    return leaders.sort((a, b) => b.term - a.term)[0];
  }

  /** The highest term of any replica. */
  get term(): Term {
    return Math.max(0, ...this.statuses.map(({ term }) => term));
  }

  /** The computers of the voters that `leader` knows, beginning with its own. */
  votersOf({ id, confState }: ReplicaStatus): readonly NodeId[] {
    const others = confState.voters.filter((voter) => voter !== id);
    return [id, ...others].map((voter) => this.testbed.computerOf(voter));
  }

  /** Notes the handover by which the present leader has come to lead, if there was one. */
  noteHandover(): void {
    const { term, lastHandover } = this.leader ?? {};
    if (lastHandover === undefined || lastHandover.term === term) return;
    this.handovers.set(lastHandover.term, lastHandover.reason);
  }

  /** Runs for `ms`, or until something `isDone`. */
  async run(ms: number, isDone = (): boolean => false): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs && !isDone();) {
      this.clients.act(this.nowMs);
      await this.testbed.pass(stepMs);
      this.onStep?.();
    }
  }

  /** Runs until `find` returns something. Throws `stall` with the text `what` if that takes too long. */
  async until<T>(
    stall: WholeStall,
    what: string,
    find: () => T | undefined,
    withinMs: number = boundMs,
  ): Promise<T> {
    for (const startMs = this.nowMs; ; await this.run(stepMs)) {
      const ms = this.nowMs - startMs;
      if (ms >= withinMs) missBound(() => this.failure(stall, what), ms, withinMs);
      const found = find();
      if (found !== undefined) return found;
    }
  }

  /** Runs until `request` has succeeded. Throws a failure with the text `what` if it does not. */
  async untilDone(what: string, request: Promise<unknown>): Promise<void> {
    let end: "done" | Error | undefined;
    request.then(
      () => (end = "done"),
      (error: unknown) => (end = asError(error)),
    );
    const outcome = await this.until("call-not-settled", what, () => end);
    if (outcome !== "done") throw this.failure("not-serving", `${what}: ${outcome.message}`);
  }

  /** Runs until the calls have ended that are in `calls` now. */
  async untilEnded(
    calls: readonly { readonly ending: { readonly kind: string } }[],
  ): Promise<void> {
    const pending = calls.filter(({ ending }) => ending.kind === "pending");
    await this.until(
      "call-not-settled",
      `a call outlasts ${callTimeoutMs} ms`,
      () => pending.every(({ ending }) => ending.kind !== "pending") || undefined,
    );
  }

  /** Runs until all members have applied what is in the leader's log now. Returns the leader's status. */
  async converge(): Promise<ReplicaStatus> {
    const { last } = await this.until(
      "no-leader",
      "all faults and loads have ended",
      () => this.leader,
    );
    return this.until("not-converged", "all faults and loads have ended", () => {
      const { leader, statuses } = this;
      if (leader === undefined || isJoint(leader.confState)) return undefined;
      const index = Math.min(last.index, leader.last.index);
      const isCurrent = (member: NodeId): boolean =>
        statuses.some(
          ({ id, term, appliedIndex }) =>
            id === member && term === leader.term && appliedIndex >= index,
        );
      return membersOf(leader.confState).every(isCurrent) ? leader : undefined;
    });
  }

  /** Returns the error for a lack of progress, with the state of each replica. */
  failure(stall: WholeStall, what: string): WholeLivenessFailure {
    const states = this.statuses.map((status) => describeStatus(status));
    return new WholeLivenessFailure(stall, [what, ...states].join("\n"));
  }
}
