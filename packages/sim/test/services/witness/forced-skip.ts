// Presses a leader to let the witness skip entries that a voter of the next configuration lacks. That voter is
// a new member, or one that stays when five voters shrink to three. It gets as few entries as the change allows,
// and the witness gets none, so that only a skip helps it on. Once the change has ended, these two are a majority,
// and reach-checker.ts finds any entry that neither of them has.
//
// - `joint`: the leader has applied the joint configuration.
// - `hidden`: the leader has appended a write and the change, of which only the write is replicated and committed.
//   It is lost, and its successor is pressed. That one is lost too, and the first leader completes its change.
import { at, isJoint, isMember, type LogIndex, type NodeId, none } from "@quorate/core";
import type { Frame } from "@quorate/wire";
import type { SkipMoment } from "./change-plan.ts";
import { noticeTimeouts } from "./flood-clients.ts";
import { steadyWrites } from "./flood-plan.ts";
import { Flood } from "./flood.ts";
import { extendsLog, hasChangeAfter } from "./lost-frames.ts";
import type { Stage } from "./stage.ts";
import { VoterChange } from "./voter-change.ts";
import { speedAt } from "./world.ts";

/** Within this many election timeouts, a leader lets a witness skip that gets no entries, if it may. */
const skipTimeouts = 4;

/** The distances of the members. The voter that is to lag answers the leader twice before the others have acknowledged a write. */
const [nearMs, farMs] = [20, 100];

/** One run of the episode that the head of this file describes. */
export class ForcedSkip {
  readonly #stage: Stage;
  readonly #leader: NodeId;
  readonly #witness: NodeId;
  /** The voter with state that is to lack entries, and the members that the change removes. */
  readonly #lagging: NodeId;
  readonly #leaving: readonly NodeId[];
  /** The nodes that get no entries, and those that get no change after `#hiddenIndex`. */
  readonly #starved = new Set<NodeId>();
  #unaware: readonly NodeId[] = [];
  #hiddenIndex: LogIndex = none;

  constructor(stage: Stage, leader: NodeId) {
    const { operator, draw } = stage;
    const followers = operator.voters(false).filter((id) => id !== leader);
    [this.#stage, this.#leader, this.#witness] = [stage, leader, at(operator.voters(true), 0)];
    this.#lagging = followers.length > 1 ? draw.pick(followers) : operator.recruitLike(leader);
    this.#leaving = followers.filter((id) => id !== this.#lagging);
  }

  async play(moment: SkipMoment): Promise<void> {
    const { world, traffic, draw } = this.#stage;
    const change = await this.#prepare();
    const reconnect = world.isolate([this.#witness]);
    const flood = new Flood(world, traffic, steadyWrites, () => this.#leader);
    // A witness that has only just fallen silent would be awaited.
    await world.pass(draw.between(10, 25) / 10);
    flood.end();
    // While an append is under way, the leader would send the next write and the change together.
    await world.pass(1 / 2);
    this.#hiddenIndex = world.group.newestIndex;
    this.#unaware = moment === "hidden" ? world.ids : [this.#lagging];
    world.losesFrame = ({ to }, frame) => this.#loses(to, frame);
    await this.#propose(change, moment);
    if (moment === "hidden") await this.#loseLeader(change);
    else await world.pass(1, () => isJoint(world.group.newest));
    this.#starved.add(this.#witness);
    reconnect();
    const hasSkipped = await this.#awaitSkip(moment === "hidden" ? noticeTimeouts : skipTimeouts);
    world.count(hasSkipped ? "skip-allowed" : "skip-refused");
    if (moment === "hidden") await this.#loseSuccessor();
    this.#starved.delete(this.#witness);
    this.#unaware = [];
    await world.pass(
      skipTimeouts,
      () => !this.#leaving.some((id) => isMember(world.group.newest, id)),
    );
    world.losesFrame = undefined;
  }

  async #prepare(): Promise<VoterChange> {
    const { world, operator } = this.#stage;
    const isNew = !operator.voters(false).includes(this.#lagging);
    if (isNew) await operator.addLearner(this.#lagging);
    await operator.demandRest();
    for (const id of this.#leaving) world.setSpeedOf(id, speedAt(farMs));
    world.setSpeedOf(this.#lagging, speedAt(nearMs));
    return new VoterChange(this.#stage, this.#leader, this.#leaving, isNew ? [this.#lagging] : []);
  }

  /** Ends once the change is appended. */
  async #propose(change: VoterChange, moment: SkipMoment): Promise<void> {
    const { world, operator } = this.#stage;
    if (moment === "hidden") await this.#askBehindWrite(change);
    change.ask();
    if (!(await world.pass(noticeTimeouts, () => change.hasReached("appended")))) {
      throw operator.failure(
        "change-not-finished",
        "the change waits for a witness that is cut off",
      );
    }
    this.#starved.add(this.#lagging);
  }

  /** Tempts the leader to append the change behind an uncommitted write that the lagging voter will not get. */
  async #askBehindWrite(change: VoterChange): Promise<void> {
    const { world, traffic } = this.#stage;
    // A learner must catch up first. The last write is made while the acknowledgement of this one is on its way.
    if (change.newcomers.length > 0) {
      change.ask();
      await world.passMs(nearMs);
      traffic.write(this.#leader);
      await world.passMs(1.25 * nearMs);
    }
    this.#starved.add(this.#lagging);
    traffic.write(this.#leader);
    await world.passMs(nearMs / 2);
    change.ask();
    await world.pass(1 / 2, () => change.hasReached("appended"));
    this.#starved.delete(this.#lagging);
  }

  /** The leader goes down once its disk has the change, and its followers know that all before is committed. */
  async #loseLeader({ index = none }: VoterChange): Promise<void> {
    const { world } = this.#stage;
    const isKnown = (id: NodeId): boolean =>
      (world.statuses.get(id)?.commitIndex ?? none) >= index - 1;
    const isStored = (): boolean =>
      (world.statuses.get(this.#leader)?.persistedIndex ?? none) >= index;
    await world.pass(1 / 2, () => isStored() && this.#leaving.every(isKnown));
    world.keepDown(this.#leader);
  }

  /** The successor has appended to no log but those of the leaving members, so the first leader can win without them. */
  async #loseSuccessor(): Promise<void> {
    const { world } = this.#stage;
    for (const id of this.#leaving) world.keepDown(id);
    world.bringBack(this.#leader);
    await world.pass(noticeTimeouts, () => world.leader !== undefined);
    for (const id of this.#leaving) world.bringBack(id);
  }

  /** Returns whether the log of the witness has grown, as it can only by a skip. */
  #awaitSkip(timeouts: number): Promise<boolean> {
    const fromIndex = this.#lastIndexOf(this.#witness);
    const { world } = this.#stage;
    return world.pass(
      timeouts,
      () => (world.statuses.get(this.#witness)?.snapshotIndex ?? none) > fromIndex,
    );
  }

  #loses(to: NodeId, frame: Frame): boolean {
    if (this.#unaware.includes(to) && hasChangeAfter(frame, this.#hiddenIndex)) return true;
    if (!this.#starved.has(to)) return false;
    if (to !== this.#witness) return frame.type === "snapshot-offer" || extendsLog(frame, Infinity);
    return extendsLog(frame, this.#lastIndexOf(to));
  }

  #lastIndexOf(id: NodeId): LogIndex {
    return this.#stage.world.statuses.get(id)?.last.index ?? none;
  }
}
