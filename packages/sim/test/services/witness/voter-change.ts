import { at, isJoint, isMember, type LogIndex, type NodeId } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { type ChangeKind, type ChangeStep, changeSteps } from "./change-plan.ts";
import type { Stage } from "./stage.ts";
import { siteOf } from "./world.ts";

/** A change of the voters that one leader is asked for. It follows the steps of that change in the statuses. */
export class VoterChange {
  readonly proposer: NodeId;
  readonly leaving: readonly NodeId[];
  readonly newcomers: readonly NodeId[];
  /** The voters after the change. */
  readonly voters: readonly NodeId[];
  readonly #stage: Stage;
  readonly #formerVoters: readonly NodeId[];
  #index: LogIndex | undefined;
  #wasJoint = false;
  #step: ChangeStep = "asked";

  constructor(
    stage: Stage,
    proposer: NodeId,
    leaving: readonly NodeId[],
    newcomers: readonly NodeId[],
  ) {
    [this.#stage, this.proposer, this.leaving, this.newcomers] = [
      stage,
      proposer,
      leaving,
      newcomers,
    ];
    this.#formerVoters = stage.world.group.newest.voters;
    this.voters = [...this.#formerVoters.filter((id) => !leaving.includes(id)), ...newcomers];
  }

  /** The entry that changes the voters, once `hasReached` has seen it. */
  get index(): LogIndex | undefined {
    return this.#index;
  }

  /** The latest step that `hasReached` has seen. */
  get step(): ChangeStep {
    return this.#step;
  }

  /** Asks for the change, unless it was proposed or the last request is still open. */
  ask(): void {
    const { world, operator } = this.#stage;
    if (this.#index === undefined && world.operators.pending.length === 0) {
      operator.ask(this.#wish());
    }
  }

  /** Whether the change has come as far as `step`. Call this after every event, or a step may go unseen. */
  hasReached(step: ChangeStep): boolean {
    const status = this.#statusOf(this.proposer);
    const seen = status === undefined ? "asked" : this.#stepIn(status);
    if (changeSteps.indexOf(seen) > changeSteps.indexOf(this.#step)) this.#step = seen;
    return changeSteps.indexOf(this.#step) >= changeSteps.indexOf(step);
  }

  #stepIn({ memberChange, confState, confIndex, commitIndex }: ReplicaStatus): ChangeStep {
    const waiting = memberChange?.waiting;
    const proposedIndex = waiting?.kind === "applied" ? waiting.index : undefined;
    if (this.#index === undefined) {
      // An earlier entry adds the newcomers as learners.
      if (!this.newcomers.every((id) => isMember(confState, id))) return "asked";
      if (proposedIndex === undefined || proposedIndex <= confIndex) {
        return waiting?.kind === "turn" ? "waiting" : "asked";
      }
      this.#index = proposedIndex;
    }
    const index = this.#index;
    this.#wasJoint ||= isJoint(confState);
    if (waiting === undefined) return "done";
    const isClosing = proposedIndex !== undefined && proposedIndex > index;
    if (isClosing && this.#isReplicated(proposedIndex)) return "closing";
    if (this.#wasJoint && !isJoint(confState)) {
      return waiting.kind === "retired" && this.#isApplied(confIndex) ? "closing" : "end-committed";
    }
    if (this.#isApplied(index)) {
      return this.#wasJoint && this.#isReplicated(index + 1) ? "end-replicated" : "applied";
    }
    if (commitIndex >= index) return "committed";
    return this.#isReplicated(index) ? "replicated" : "appended";
  }

  #isReplicated(index: LogIndex): boolean {
    return this.#others().some(({ persistedIndex }) => persistedIndex >= index);
  }

  #isApplied(index: LogIndex): boolean {
    return this.#others().some(({ confIndex }) => confIndex >= index);
  }

  #others(): ReplicaStatus[] {
    return [...this.#formerVoters, ...this.newcomers].flatMap((id) =>
      id === this.proposer ? [] : (this.#statusOf(id) ?? []),
    );
  }

  /** The world's copy of a status is renewed only with the replica's next event, by when a step may be over. */
  #statusOf(id: NodeId): ReplicaStatus | undefined {
    return this.#stage.world.host(id).replica?.status();
  }

  #wish(): string {
    const { leaving, newcomers, voters } = this;
    if (leaving.length === 0) return `add:${at(newcomers, 0)}`;
    if (leaving.length === 1) {
      const old = at(leaving, 0);
      return newcomers.length === 0 ? `remove:${old}` : `replace:${old}:${at(newcomers, 0)}`;
    }
    const learners = this.#stage.world.group.newest.learners.filter((id) => !voters.includes(id));
    return `set:${voters.join()}/${learners.join()}`;
  }
}

/** Draws whom a change of `kind` concerns, and starts its new nodes. A new member is at the site of the old one. */
export function drawVoterChange(stage: Stage, proposer: NodeId, kind: ChangeKind): VoterChange {
  const { operator, draw } = stage;
  const [members, witnesses] = [operator.voters(false), operator.voters(true)];
  const oneOfEachSite = (): NodeId[] =>
    [0, 1].map((site) => draw.pick(members.filter((id) => siteOf(id) === site)));
  const change = (leaving: readonly NodeId[], newcomers: readonly NodeId[] = []): VoterChange =>
    new VoterChange(stage, proposer, leaving, newcomers);
  const replace = (leaving: readonly NodeId[]): VoterChange =>
    change(
      leaving,
      leaving.map((id) => operator.recruitLike(id)),
    );
  switch (kind) {
    case "add":
      return change([], [operator.recruitLike(draw.pick(members))]);
    case "remove":
      return change([draw.pick(members.filter((id) => id !== proposer))]);
    case "remove-leader":
      return change([proposer]);
    case "replace-member":
      return replace([draw.pick(members)]);
    case "replace-witness":
      return replace(witnesses);
    case "first-witness":
      return change([], [operator.recruitLike(stage.world.plan.nodes)]);
    case "shrink":
      return change(oneOfEachSite());
    case "set":
      return replace(draw.chance(500) ? oneOfEachSite() : [draw.pick(members), ...witnesses]);
  }
}
