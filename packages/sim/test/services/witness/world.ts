import { isJoint, isMember, type NodeId, type Term } from "@quorate/core";
import type { Replica, ReplicaEvent, ReplicaStatus } from "@quorate/runtime";
import { decodeBatch, type Frame } from "@quorate/wire";
import { putOff } from "../../../src/engine/patience.ts";
import { Violation } from "../../../src/checking/checker.ts";
import { isQuorum } from "../../../src/whole/checkers/group-shadow.ts";
import { WholeLivenessFailure } from "../../../src/whole/checks/liveness.ts";
import type { OpenReplica } from "../../../src/whole/computers/world.ts";
import type { CrashKind } from "../../../src/whole/decisions/decision.ts";
import { linksOf } from "../../../src/whole/faults/partition.ts";
import { electionMsOf, isSpare } from "../../../src/whole/plan/plan.ts";
import type { FrameFate, Link } from "../../../src/whole/ports/network-deps.ts";
import type { LinkSpeed } from "../../../src/whole/ports/send-queue.ts";
import type { DiskCall } from "../../../src/whole/ports/timed-disk.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { Writer } from "../../../src/whole/scripted/report.ts";
import { WholeWorld } from "../../../src/whole/world/world.ts";
import { diskBytesOf, type WitnessMeans } from "./flood-plan.ts";
import { OfferMonitor } from "./offer-monitor.ts";
import { hasFloods, wholePlanOf, type WitnessCoverageKind, type WitnessPlan } from "./plan.ts";
import { ReachChecker } from "./reach-checker.ts";
import type { Registers } from "./registers.ts";

/** A disk call that has met the files of others is reported within this many election timeouts. */
const crowdedTimeouts = 2;

/** The member that can run an earlier release. */
export const earlierNode: NodeId = 1;

/** What a run takes besides its plan. */
export interface WitnessRunOptions {
  readonly writer?: Writer | undefined;
  /** The `openReplica` of an earlier release, which `earlierNode` then runs until its first restart. */
  readonly earlierRelease?: OpenReplica | undefined;
}

/** At which of two sites a member is. */
export function siteOf(id: NodeId): number {
  return id % 2;
}

/** The speed of a link that carries any load, and whose frames travel for `distanceMs`. */
export function speedAt(distanceMs: number): LinkSpeed {
  return { bytesPerSecond: Infinity, distanceUs: distanceMs * usPerMs };
}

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
  /** The witnesses whose disks were filled by a backlog that they were rightly kept from skipping. */
  readonly overfilled: Set<NodeId> = new Set();
  /** How many bytes all nodes have sent to witnesses. */
  bytesToWitnesses = 0;
  readonly hasEarlierRelease: boolean;
  /** Whether all members have restarted without a leader, and so no longer know which leaders pause. */
  hasForgottenPauses = false;
  /** An election timeout. */
  readonly timeoutUs: Microseconds;
  /** Says which frames are lost, in addition to those of random faults. */
  losesFrame: ((link: Link, frame: Frame) => boolean) | undefined;
  readonly #siteRoundTripMs: number;
  /** Whether the frame that was sent last is lost. */
  #isFrameLost = false;
  readonly #reach = new ReachChecker((id) => this.isWitness(id));
  readonly #offers = new OfferMonitor((id) => this.isWitness(id));
  readonly #seen = new Map<NodeId, ReplicaStatus>();
  readonly #replicas = new Map<NodeId, Pick<Replica<unknown, unknown>, "status"> | undefined>();
  /** When the files of others last took space on the disk of each witness. */
  readonly #crowdedAt = new Map<NodeId, Microseconds>();
  #checkedIndex = 0;
  #isCheckDue = false;

  constructor(
    plan: WitnessPlan,
    registers: Registers,
    { writer, earlierRelease }: WitnessRunOptions,
  ) {
    const releaseOf = (node: NodeId, run: number): OpenReplica | undefined =>
      node === earlierNode && run === 1 ? earlierRelease : undefined;
    super(wholePlanOf(plan), registers.app, { writer, releaseOf });
    this.hasEarlierRelease = earlierRelease !== undefined;
    this.timeoutUs = electionMsOf(this.plan) * usPerMs;
    this.#siteRoundTripMs = plan.siteRoundTripMs;
    [this.registers, this.means] = [registers, plan];
    for (const host of this.hosts) {
      if (this.isWitness(host.id)) host.diskBytes = diskBytesOf(plan, this.plan);
    }
    if (!hasFloods(plan)) return;
    for (const link of linksOf(this.ids)) this.network.setSpeed(link, this.#speedOf(link));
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

  /** Kills the process of a node, and starts another at once. */
  restart(id: NodeId): void {
    this.keepDown(id, "kill");
    this.bringBack(id);
  }

  /** Cuts all links of the nodes `ids`. Returns what heals them. */
  isolate(ids: readonly NodeId[]): () => void {
    const links = this.#linksOf(ids);
    this.network.cut(links);
    return () => this.network.uncut(links);
  }

  /** Gives all links of node `id` a speed, or by default their usual ones. */
  setSpeedOf(id: NodeId, speed?: LinkSpeed): void {
    for (const link of this.#linksOf([id])) {
      this.network.setSpeed(link, speed ?? this.#speedOf(link));
    }
  }

  /** Whether the others are a majority of the newest configuration, and of each that a member of it still uses. */
  hasMajorityWithout(lost: readonly NodeId[]): boolean {
    const left = new Set(this.born.filter((id) => !lost.includes(id)));
    const { newest } = this.group;
    const believed = [...left].flatMap((id) => {
      return isMember(newest, id) ? (this.statuses.get(id)?.confState ?? []) : [];
    });
    return [newest, ...believed].every((confState) => isQuorum(confState, left));
  }

  /**
   * Whether `leader` has a right to keep the witness from skipping until other nodes answer. That takes an applied
   * joint configuration, or a predecessor that is not known to pause commands for each change.
   */
  mayBlockSkip(leader: ReplicaStatus): boolean {
    return isJoint(leader.confState) || this.hasForgottenPauses || this.hasEarlierRelease;
  }

  passMs(ms: number, isDone?: () => boolean): Promise<boolean> {
    return this.pass((ms * usPerMs) / this.timeoutUs, isDone);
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
    if (event.kind !== "role-changed" || event.role !== "leader") return;
    this.leaderOfTerm.set(event.term, node);
    if (this.isWitness(node)) this.count("witness-led");
  }

  override diskCalled(node: NodeId, call: DiskCall, name: string): void {
    super.diskCalled(node, call, name);
    if (this.#isCrowded(node)) this.#crowdedAt.set(node, this.timeline.now);
  }

  /** Only the files of others may fill the disk of a witness, or a backlog that it must not skip. */
  #checkFull(node: NodeId): void {
    if (!this.isWitness(node) || this.host(node).diskBytes === Infinity) return;
    const agoUs = this.timeline.now - (this.#crowdedAt.get(node) ?? -Infinity);
    const isRecent = agoUs < crowdedTimeouts * this.timeoutUs;
    const { leader } = this;
    const trouble =
      leader !== undefined && this.mayBlockSkip(leader) ? leader.witnessTrouble : undefined;
    if (trouble?.id === node && trouble.blockedSkip !== undefined) this.overfilled.add(node);
    if (isRecent || this.#isCrowded(node) || this.overfilled.has(node)) return;
    try {
      putOff(this.failureOfFull(node));
      this.overfilled.add(node);
    } catch (error) {
      this.broken(error);
    }
  }

  #linksOf(ids: readonly NodeId[]): Link[] {
    return linksOf(this.ids).filter(({ from, to }) => ids.includes(from) || ids.includes(to));
  }

  #speedOf({ from, to }: Link): LinkSpeed {
    const { linkBytesPerSecond, roundTripMs } = this.means;
    if (this.isWitness(from) || this.isWitness(to)) {
      return {
        bytesPerSecond: linkBytesPerSecond || Infinity,
        distanceUs: (roundTripMs * usPerMs) / 2,
      };
    }
    return speedAt(siteOf(from) === siteOf(to) ? 0 : this.#siteRoundTripMs / 2);
  }

  #isCrowded(node: NodeId): boolean {
    const { memory, diskBytes } = this.host(node);
    return memory.capacityBytes < diskBytes;
  }

  override arrived(link: Link, number: number): void {
    super.arrived(link, number);
    this.#offers.onArrived(link, number);
  }

  override fate(link: Link, number: number): FrameFate | undefined {
    return this.#isFrameLost ? { kind: "lost" } : super.fate(link, number);
  }

  override sent(link: Link, frame: Frame, number: number): void {
    super.sent(link, frame, number);
    this.#isFrameLost = this.losesFrame?.(link, frame) === true;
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
