import { type NodeId, none, type Term } from "@quorate/core";
import type { Replica, ReplicaEvent, ReplicaStatus } from "@quorate/runtime";
import { decodeBatch, type Frame } from "@quorate/wire";
import { Violation } from "../../checking/checker.ts";
import { WholeLivenessFailure } from "../checks/liveness.ts";
import type { CrashKind } from "../decisions/decision.ts";
import { linksOf } from "../faults/partition.ts";
import { electionMsOf, isSpare } from "../plan/plan.ts";
import type { Link } from "../ports/network-deps.ts";
import type { DiskCall } from "../ports/timed-disk.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import type { Writer } from "../scripted/world.ts";
import { WholeWorld } from "../world/world.ts";
import { diskBytesOf, type WitnessMeans } from "./flood-plan.ts";
import { OfferMonitor } from "./offer-monitor.ts";
import { hasFloods, wholePlanOf, type WitnessCoverageKind, type WitnessPlan } from "./plan.ts";
import { ReachChecker } from "./reach-checker.ts";
import type { Registers } from "./registers.ts";

/** A disk call that has met the files of others is reported within this many election timeouts. */
const crowdedTimeouts = 2;

/**
 * A world of registers, in which the last founder and every third spare are witnesses. It checks at every
 * moment what a witness must never do.
 */
export class WitnessWorld extends WholeWorld<unknown, unknown> {
  readonly registers: Registers;
  readonly means: WitnessMeans;
  readonly counts: Map<WitnessCoverageKind, number> = new Map();
  /** Who has led in each term. */
  readonly leaderOfTerm: Map<Term, NodeId> = new Map();
  /** The terms whose leaders have refused to let a witness skip. */
  readonly refusedSkipTerms: Set<Term> = new Set();
  /** How many bytes all nodes have sent to witnesses. */
  bytesToWitnesses = 0;
  readonly #reach = new ReachChecker((id) => this.isWitness(id));
  readonly #offers = new OfferMonitor((id) => this.isWitness(id));
  readonly #seen = new Map<NodeId, ReplicaStatus>();
  readonly #replicas = new Map<NodeId, Pick<Replica<unknown, unknown>, "status"> | undefined>();
  /** When the files of others last took room on the disk of each witness. */
  readonly #crowdedAt = new Map<NodeId, Microseconds>();
  #checkedIndex = 0;
  #isCheckDue = false;

  constructor(plan: WitnessPlan, registers: Registers, writer?: Writer) {
    super(wholePlanOf(plan), registers.app, { writer });
    [this.registers, this.means] = [registers, plan];
    for (const host of this.hosts) {
      if (this.isWitness(host.id)) host.diskBytes = diskBytesOf(plan, this.plan);
    }
    if (!hasFloods(plan)) return;
    const near = { bytesPerSecond: Infinity, distanceUs: 0 };
    const far = {
      bytesPerSecond: plan.linkBytesPerSecond || Infinity,
      distanceUs: (plan.roundTripMs * usPerMs) / 2,
    };
    for (const link of linksOf(this.ids)) {
      this.network.setSpeed(
        link,
        this.isWitness(link.from) || this.isWitness(link.to) ? far : near,
      );
    }
  }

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

  /** Ends the process of a node, and keeps everything else from starting it again. */
  keepDown(id: NodeId, how: CrashKind = "power"): void {
    const host = this.host(id);
    this.tell(
      id,
      () => `n${id} ${how === "kill" ? "is killed" : "loses its power"}, and stays down`,
    );
    host.crash(how, 500);
    host.isRefused = true;
  }

  bringBack(id: NodeId): void {
    const host = this.host(id);
    host.isRefused = false;
    host.start();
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

  /** Returns the error for a witness whose disk commands have filled. */
  failureOfFull(id: NodeId): WholeLivenessFailure {
    const status = this.statuses.get(id);
    const count = status === undefined ? 0 : status.last.index + 1 - status.firstIndex;
    const isOld = status !== undefined && count > 0 && status.last.term < status.term;
    const log = `whose log has ${count} entries${isOld ? " of earlier terms" : ""}`;
    const what = `commands have filled the disk of node ${id}, the witness, ${log}`;
    return new WholeLivenessFailure("witness-full", `${what}; ${this.#offers.describe(id)}`);
  }

  override async advance(): Promise<void> {
    await super.advance();
    for (const [id, status] of this.statuses) {
      if (this.#seen.get(id) === status || this.host(id).hasLostLog) continue;
      this.#seen.set(id, status);
      this.#offers.onStatus(status);
      if (this.#reach.see(status)) this.#isCheckDue = true;
    }
    if (!this.#isCheckDue && this.group.newestIndex <= this.#checkedIndex) return;
    for (const { id, isPaused } of this.hosts) if (isPaused) this.#seeLastStep(id);
    [this.#checkedIndex, this.#isCheckDue] = [this.group.newestIndex, false];
    this.#reach.check(this.group.newest);
  }

  override started(node: NodeId, status: ReplicaStatus): void {
    super.started(node, status);
    this.#replicas.set(node, this.host(node).replica);
  }

  override ended(node: NodeId): void {
    super.ended(node);
    this.#seeLastStep(node);
    this.#replicas.delete(node);
  }

  /** `statuses` may lack a replica's latest step until its next event, and a stopped process has none. */
  #seeLastStep(node: NodeId): void {
    const status = this.#replicas.get(node)?.status();
    if (status === undefined || this.host(node).hasLostLog) return;
    if (this.#reach.see(status)) this.#isCheckDue = true;
  }

  override replicaEvent(node: NodeId, event: ReplicaEvent): void {
    super.replicaEvent(node, event);
    if (event.kind === "disk-full") this.#checkFull(node);
    if (event.kind === "snapshot-given-up" && event.error.message.includes("would skip")) {
      this.refusedSkipTerms.add(this.host(node).replica?.status().term ?? none);
    }
    if (event.kind !== "role-changed" || event.role !== "leader") return;
    this.leaderOfTerm.set(event.term, node);
    if (this.isWitness(node)) this.count("witness-led");
  }

  override diskCalled(node: NodeId, call: DiskCall, name: string): void {
    super.diskCalled(node, call, name);
    if (this.#isCrowded(node)) this.#crowdedAt.set(node, this.timeline.now);
  }

  /** Only the files of others may fill the disk of a witness. */
  #checkFull(node: NodeId): void {
    if (!this.isWitness(node) || this.host(node).diskBytes === Infinity) return;
    const agoUs = this.timeline.now - (this.#crowdedAt.get(node) ?? -Infinity);
    const isRecent = agoUs < crowdedTimeouts * electionMsOf(this.plan) * usPerMs;
    if (isRecent || this.#isCrowded(node)) return;
    this.broken(this.failureOfFull(node));
  }

  #isCrowded(node: NodeId): boolean {
    const { memory, diskBytes } = this.host(node);
    return memory.capacityBytes < diskBytes;
  }

  override arrived(link: Link, number: number): void {
    super.arrived(link, number);
    this.#offers.onArrived(link, number);
  }

  override sent(link: Link, frame: Frame, number: number): void {
    super.sent(link, frame, number);
    this.#offers.onSent(link, frame, number);
    if (this.isWitness(link.to)) this.bytesToWitnesses += frame.payload.length;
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
