import type { NodeId, Term } from "@quorate/core";
import type { ReplicaEvent, ReplicaStatus } from "@quorate/runtime";
import { decodeBatch, type Frame } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import type { KvQuery } from "../apps/kv-app.ts";
import { electionMsOf, isSpare } from "../plan/plan.ts";
import type { Link } from "../ports/network-deps.ts";
import { usPerMs } from "../ports/timeline.ts";
import { WholeWorld } from "../world/world.ts";
import type { WitnessCoverageKind } from "./plan.ts";
import { ReachChecker } from "./reach-checker.ts";

/**
 * A world of registers, in which the last founder and every third spare are witnesses. It checks at every
 * moment what a witness must never do.
 */
export class WitnessWorld extends WholeWorld<KvQuery, number> {
  readonly counts: Map<WitnessCoverageKind, number> = new Map();
  /** Who has led in each term. */
  readonly leaderOfTerm: Map<Term, NodeId> = new Map();
  readonly #reach = new ReachChecker((id) => this.isWitness(id));
  readonly #seen = new Map<NodeId, ReplicaStatus>();
  #checkedIndex = 0;

  override isWitness(id: NodeId): boolean {
    return isSpare(id) ? id % 3 === 0 : id === this.plan.nodes;
  }

  /** The status of the running leader with the highest term. */
  get leader(): ReplicaStatus | undefined {
    const statuses = this.leaders.flatMap((id) => this.statuses.get(id) ?? []);
    return statuses.sort((a, b) => b.term - a.term)[0];
  }

  count(kind: WitnessCoverageKind): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  /** Goes on for `timeouts` election timeouts, or until something `isDone`. Returns whether it is. */
  async pass(timeouts: number, isDone = (): boolean => false): Promise<boolean> {
    const delayUs = Math.ceil(timeouts * electionMsOf(this.plan) * usPerMs);
    const endUs = this.timeline.now + delayUs;
    this.timeline.add(delayUs, "world", () => {});
    while (this.timeline.now < endUs) {
      if (isDone()) return true;
      await this.advance();
    }
    return isDone();
  }

  override async advance(): Promise<void> {
    await super.advance();
    let isDue = this.group.newestIndex > this.#checkedIndex;
    for (const [id, status] of this.statuses) {
      if (this.#seen.get(id) === status || this.host(id).hasLostLog) continue;
      this.#seen.set(id, status);
      if (this.#reach.see(status)) isDue = true;
    }
    this.#checkedIndex = this.group.newestIndex;
    if (isDue) this.#reach.check(this.group.newest);
  }

  override replicaEvent(node: NodeId, event: ReplicaEvent): void {
    super.replicaEvent(node, event);
    if (event.kind !== "role-changed" || event.role !== "leader") return;
    this.leaderOfTerm.set(event.term, node);
    if (this.isWitness(node)) this.count("witness-led");
  }

  override sent(link: Link, frame: Frame, number: number): void {
    super.sent(link, frame, number);
    const offence = this.isWitness(link.from) ? offenceIn(frame) : undefined;
    if (offence === undefined) return;
    this.broken(new Violation("contract", `node ${link.from} is a witness, and ${offence}`));
  }
}

/** What is wrong with `frame`, if a witness has sent it. */
function offenceIn({ type, payload }: Frame): string | undefined {
  if (type === "snapshot-offer") return "offers a snapshot";
  if (type !== "raft") return undefined;
  const hasOwnCommand = decodeBatch(payload).some(
    (message) =>
      message.kind === "append-entries" &&
      message.entries.some(({ kind, term }) => kind === "command" && term === message.term),
  );
  return hasOwnCommand ? "has appended a command" : undefined;
}
