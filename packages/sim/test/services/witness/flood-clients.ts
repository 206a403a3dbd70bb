import { at, type LogIndex, type NodeId, none, quorum } from "@quorate/core";
import { Violation } from "../../../src/checking/checker.ts";
import { type Microseconds, usPerMs } from "../../../src/whole/ports/timeline.ts";
import type { FloodPlan } from "./flood-plan.ts";
import { Flood } from "./flood.ts";
import type { Stage } from "./stage.ts";
import { isRefused, type Write } from "./traffic.ts";

/** Within this many election timeouts, a group must notice a fault, elect a leader, and count its witness. */
export const noticeTimeouts = 8;

/** Within this many more, it must have replaced a node. */
export const replaceTimeouts = 20;

/** How many committed bytes may have to cross the witness's link: a socket's buffer, and one message. */
const committedBytesMax = 512 * 1024;

/** Commands may be refused once those that the faulty members lack take this share of the witness's space. */
const refusalShare = 1 / 4;

/** The circumstances of a fault. */
export interface Aftermath {
  /** The nodes that the fault has struck just now. */
  readonly faulty: readonly NodeId[];
  /** For how long the flood goes on, before it dwindles. */
  readonly floodsOnMs?: number | undefined;
  /** Whether other files have kept the witness's disk full. Such a witness promises nothing about a flood. */
  readonly isKeptFull?: boolean;
  /** The voters after a change that is under way. */
  readonly nextVoters?: readonly NodeId[] | undefined;
  /** Ends the wait without service. */
  readonly isExempt?: () => boolean;
}

/** The clients that flood a group from their construction on, and what they may expect of it after a fault. */
export class FloodClients {
  readonly flood: Flood;
  /** The nodes that are faulty, or about to be replaced. Clients avoid them. */
  readonly unsound: Set<NodeId> = new Set();
  readonly #stage: Stage;
  /** Where clients write, while that node is sound. */
  readonly #preferred: NodeId;
  /** When service was first demanded. What was open then may still have to reach the witness in a second wait. */
  #faultAt: Microseconds | undefined;

  constructor(stage: Stage, plan: FloodPlan) {
    const { world, traffic, operator, draw } = stage;
    this.#stage = stage;
    this.#preferred = draw.pick(operator.voters(false));
    this.flood = new Flood(world, traffic, plan, () => this.entrance);
  }

  get soundMembers(): readonly NodeId[] {
    return this.#stage.operator.voters(false).filter((id) => !this.unsound.has(id));
  }

  /** Where clients write. If no voter with state is sound, their calls go to a faulty one. */
  get entrance(): NodeId {
    const sound = this.soundMembers;
    const ids = sound.length > 0 ? sound : this.#stage.operator.voters(false);
    return ids.includes(this.#preferred) ? this.#preferred : at(ids, 0);
  }

  /**
   * Waits until a write succeeds without the faulty nodes. If the flood has filled the witness's disk, a read
   * must succeed instead. Returns how many election timeouts that was allowed to take.
   */
  async demandService(aftermath: Aftermath): Promise<number> {
    const { world, traffic, operator } = this.#stage;
    const { faulty, floodsOnMs = 0, isKeptFull = false, nextVoters = [], isExempt } = aftermath;
    const faultAt = (this.#faultAt ??= world.timeline.now);
    const heldIndex = Math.min(
      ...faulty.map((id) => world.statuses.get(id)?.persistedIndex ?? none),
    );
    const isNeeded = (): boolean => this.#isWitnessNeeded(nextVoters);
    const isSpaceUsedUp = (): boolean => isNeeded() && this.#usesUpSpace(heldIndex);
    if (isKeptFull) this.flood.dwindle();
    await world.passMs(floodsOnMs);
    this.flood.dwindle();
    for (const id of operator.voters(true)) world.host(id).setFull(false);
    const bound = noticeTimeouts + (isNeeded() ? this.#crossingTimeouts(faultAt) : 0);
    const writes: Write[] = [];
    const reads: Write[] = [];
    let wasExempt = false;
    const serves = (): boolean => {
      if (writes.some(({ ending }) => ending.kind === "applied")) return true;
      const isRead = reads.some(({ ending }) => ending.kind === "answered");
      if (isRead && writes.some(isRefused) && isSpaceUsedUp()) return true;
      wasExempt = isExempt?.() === true;
      if (wasExempt) return true;
      writes.push(traffic.write(this.entrance));
      reads.push(traffic.read(this.entrance));
      return false;
    };
    await operator.until("not-serving", `service without node ${faulty.join()}`, serves, bound);
    const refused = [...this.flood.writes, ...writes].find(isRefused);
    const wasFull = isKeptFull || world.overfilled.size > 0;
    if (refused === undefined || wasFull || wasExempt) return bound;
    world.count("flood-refused");
    if (isSpaceUsedUp()) return bound;
    const what = `write ${refused.number} is refused as disk_full`;
    if (!isNeeded()) throw new Violation("contract", `${what}, although the witness is not needed`);
    const why = `node ${faulty.join()} lacks only ${this.#bytesAfter(heldIndex)} bytes of commands`;
    throw operator.failure("not-serving", `${what}, although ${why}`);
  }

  /** Whether the sound voters with state are no majority, in a half of the configuration or of `nextVoters`. */
  #isWitnessNeeded(nextVoters: readonly NodeId[]): boolean {
    const { world } = this.#stage;
    const { voters, votersOutgoing } = world.group.newest;
    const isSound = (id: NodeId): boolean => !world.isWitness(id) && !this.unsound.has(id);
    // If only a lost leader has applied the end of a change, the others still count the outgoing voters.
    const [known] = [...world.statuses.values()]
      .filter(({ id }) => isSound(id))
      .sort((one, other) => other.confIndex - one.confIndex);
    return [voters, votersOutgoing, known?.confState.votersOutgoing ?? [], nextVoters].some(
      (half) => half.length > 0 && half.filter(isSound).length < quorum(half.length),
    );
  }

  /** How long the witness's link needs for what the members could not commit alone, in election timeouts. */
  #crossingTimeouts(faultAt: Microseconds): number {
    const { means, plan, timeoutUs } = this.#stage.world;
    if (means.linkBytesPerSecond === 0) return 0;
    // A follower learns of a commit with the next heartbeat.
    const knownAt = faultAt - plan.tickMs * usPerMs;
    const open = this.flood.writes.filter(
      ({ ending, endAt = Infinity }) => ending.kind !== "failed" && endAt >= knownAt,
    );
    const bytes = committedBytesMax + open.length * this.flood.plan.commandBytes;
    return (1e6 * bytes) / means.linkBytesPerSecond / timeoutUs;
  }

  /** Whether the witness must keep so much after `heldIndex` that its free space may be used up. */
  #usesUpSpace(heldIndex: LogIndex): boolean {
    const { world, operator } = this.#stage;
    const isSmall = operator.voters(true).some((id) => world.host(id).diskBytes < Infinity);
    return isSmall && this.#bytesAfter(heldIndex) >= refusalShare * world.means.roomBytes;
  }

  #bytesAfter(index: LogIndex): number {
    const later = this.#stage.world.log.commands.filter((each) => each.index > index);
    return later.reduce((bytes, { command }) => bytes + command.length, 0);
  }
}
