import { isJoint, isMember, type NodeId } from "@quorate/core";
import { Draw } from "../../../src/engine/draw.ts";
import { checkExplanations } from "../../../src/whole/checks/explanations.ts";
import { checkDisks } from "../../../src/whole/checks/power-loss.ts";
import { drawOperation } from "../../../src/whole/faults/draw-operation.ts";
import { Flood } from "./flood.ts";
import { ForcedSkip } from "./forced-skip.ts";
import { playInterruption } from "./interruption.ts";
import { playObstacle } from "./obstacle.ts";
import { OneFault } from "./one-fault.ts";
import { Operator } from "./operator.ts";
import type { WitnessEpisode, WitnessPlan } from "./plan.ts";
import { ReportedWait } from "./reported-wait.ts";
import { isRefused, type Traffic, type Write } from "./traffic.ts";
import { earlierNode, type WitnessWorld } from "./world.ts";

/** The free space of a witness whose own log is to fill its disk, in bytes. */
const smallFreeBytes = 40_000;

/** What may strike while a configuration is joint. */
const jointFaults = [
  "power-failure-of-leader",
  "power-failure",
  "partition-leader",
  "partition-random",
  "pause-leader",
] as const;

/** Takes a group with a witness through the episodes of a plan. */
export class WitnessEpisodes {
  readonly #world: WitnessWorld;
  readonly #traffic: Traffic;
  readonly #plan: WitnessPlan;
  readonly #operator: Operator;
  readonly #draw: Draw;
  /** The nodes that lag in this episode. */
  #lagging: readonly NodeId[] = [];

  constructor(world: WitnessWorld, traffic: Traffic, plan: WitnessPlan) {
    this.#world = world;
    this.#traffic = traffic;
    this.#plan = plan;
    this.#operator = new Operator(world, traffic);
    this.#draw = new Draw(plan.seed, 114);
  }

  async play(): Promise<void> {
    const world = this.#world;
    await this.#operator.demandRest();
    if (world.hasEarlierRelease) await this.#operator.transfer(earlierNode);
    if (this.#plan.hasLearner) await this.#add("learn", false);
    for (const episode of this.#plan.episodes) {
      // The demands on an episode with one fault do not hold beside those of an earlier episode.
      if (episode.fault !== undefined) while (this.#traffic.hasFaults) await world.pass(1);
      await this.#complete();
      world.tell(0, () => `episode ${JSON.stringify(episode)}`);
      await this.#playEpisode(episode);
      await this.#operator.demandRest();
      await this.#operator.demandShortLogs();
    }
  }

  async #playEpisode(episode: WitnessEpisode): Promise<void> {
    const { flood, fault, interruption, obstacle, forcedSkip, fillsLog = false } = episode;
    const operator = this.#operator;
    const stage = { world: this.#world, traffic: this.#traffic, operator, draw: this.#draw };
    if (flood !== undefined && fault !== undefined) await new OneFault(stage, flood, fault).play();
    else if (flood !== undefined && interruption !== undefined) {
      await playInterruption(stage, flood, interruption);
    } else if (obstacle !== undefined) await playObstacle(stage, obstacle);
    else if (forcedSkip !== undefined) {
      await new ForcedSkip(stage, await operator.awaitLeader()).play(forcedSkip);
    } else await (fillsLog ? this.#fillLog() : this.#play(episode));
  }

  /** Gives the group back what an earlier episode has removed: two voters with state, and a witness. */
  async #complete(): Promise<void> {
    const operator = this.#operator;
    if (operator.voters(false).length < 2) await this.#add("add", false);
    if (operator.voters(true).length === 0) await this.#add("add", true);
    await operator.demandRest();
  }

  async #add(how: "add" | "learn", isWitness: boolean): Promise<void> {
    const id = this.#operator.recruit(isWitness);
    if (id === undefined) return;
    const role = how === "add" ? "voters" : "learners";
    await this.#operator.insist(`${how}:${id}`, () => this.#world.group.newest[role].includes(id));
  }

  async #play(episode: WitnessEpisode): Promise<void> {
    const { isRough = false, lag, change, loss } = episode;
    const [world, traffic] = [this.#world, this.#traffic];
    [traffic.isOn, traffic.isRough] = [true, isRough];
    const flood = episode.flood && new Flood(world, traffic, episode.flood, () => this.#entrance);
    await world.pass(this.#draw.between(0, 3));
    const endLag = this.#beginLag(lag);
    await world.pass(this.#draw.between(2, 10));
    if (change !== undefined) await this.#change(change);
    await checkDisks(world);
    checkExplanations(world);
    traffic.isRough = false;
    for (const host of world.hosts) host.traps.length = 0;
    const lost = loss === undefined ? undefined : this.#lose(loss);
    endLag();
    await world.pass(3);
    traffic.isOn = false;
    flood?.end();
    if (flood !== undefined) world.count("flood-amid-faults");
    if (lost === undefined) return;
    // While a witness is away or its disk is full, the leader may append more than fits on its disk.
    if (isRough || lag?.startsWith("witness") === true) {
      for (const host of world.hosts) {
        if (host.hasRun && host.diskBytes < Infinity) host.diskBytes = Infinity;
      }
    }
    if (await this.#survive(lost)) world.count(`loss-of-${loss ?? "leader"}`);
  }

  /** Where a flood writes: at the leader, or at a member that will pass the writes on. */
  get #entrance(): NodeId | undefined {
    const members = this.#operator.voters(false);
    return members.find((id) => id === this.#world.leader?.id) ?? members[0];
  }

  /** Keeps as many followers from getting entries as the group can bear, or fewer. Returns what ends that. */
  #beginLag(lag: WitnessEpisode["lag"]): () => void {
    const world = this.#world;
    this.#lagging = [];
    if (lag === undefined) return () => {};
    world.count(`lag-${lag}`);
    const countMax = Math.max(1, Math.floor((world.group.newest.voters.length - 1) / 2));
    const followers = this.#operator.voters(false).filter((id) => id !== world.leader?.id);
    const witnesses = lag.startsWith("witness") ? this.#operator.voters(true) : [];
    const count = this.#draw.between(1, countMax) - witnesses.length;
    const ids = [...witnesses, ...this.#draw.some(followers, count)];
    this.#lagging = ids;
    if (lag === "member-cut") return world.isolate(ids);
    const isFull = lag.endsWith("full");
    for (const id of ids) {
      if (isFull) world.host(id).setFull(true);
      else this.#world.keepDown(id);
    }
    return () => {
      for (const id of ids) {
        if (isFull) world.host(id).setFull(false);
        else this.#world.bringBack(id);
      }
    };
  }

  /** Asks for a change without waiting for its end, and often lets a fault strike in the middle of it. */
  async #change(change: NonNullable<WitnessEpisode["change"]>): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    world.count(`change-${change}`);
    for (let count = change === "random" ? 4 : 1; count > 0; count--) {
      if (change === "random") this.#operateAtRandom();
      else this.#ask(change);
      const isInJoint = await world.pass(draw.between(2, 8), () => isJoint(world.group.newest));
      if (!isInJoint || draw.chance(300)) continue;
      world.count("fault-in-joint");
      this.#traffic.strike(draw.pick(jointFaults));
    }
    await world.pass(draw.pick([0, 0.1, 1, 5]));
  }

  #ask(change: Exclude<WitnessEpisode["change"], "random" | undefined>): void {
    const [world, operator] = [this.#world, this.#operator];
    const isOfWitness = change === "replace-witness";
    const old = this.#draw.pick([
      ...operator.voters(isOfWitness),
      ...(change === "remove" ? operator.voters(true) : []),
    ]);
    if (change === "remove") return operator.ask(`remove:${old}`);
    if (change === "remove-leader") return operator.ask(`remove:${world.leader?.id ?? old}`);
    const id = operator.recruit(isOfWitness);
    if (id !== undefined) operator.ask(change === "add" ? `add:${id}` : `replace:${old}:${id}`);
  }

  #operateAtRandom(): void {
    const name = this.#draw.pick([
      "grow",
      "shrink",
      "replace",
      "set",
      "prefer",
      "transfer",
    ] as const);
    for (const what of drawOperation(this.#world, this.#draw, name)) this.#world.perform(what);
  }

  #lose(loss: NonNullable<WitnessEpisode["loss"]>): NodeId | undefined {
    const leader = this.#world.leader?.id;
    const ids = this.#operator
      .voters(loss === "witness")
      .filter((id) => loss === "witness" || (id === leader) === (loss === "leader"))
      .filter((id) => !this.#lagging.includes(id));
    const [lost] = this.#draw.some(ids, 1);
    if (lost !== undefined) this.#world.keepDown(lost);
    return lost;
  }

  /**
   * The others must serve without `lost`, which is then wiped and replaced. It comes back instead, and the
   * result is false, if a change has left them without a majority, or their leader rightly says that it awaits `lost`.
   */
  async #survive(lost: NodeId): Promise<boolean> {
    const world = this.#world;
    const wait = new ReportedWait(world);
    const isAwaited = (): boolean => wait.awaited().includes(lost);
    const isNeeded = (): boolean => !world.hasMajorityWithout([lost]) || isAwaited();
    // What was written during the lag and since the loss may have used up the free space of a small witness.
    const isSmall = this.#operator.voters(true).some((id) => world.host(id).diskBytes < Infinity);
    await this.#operator.demandService(
      (write) => isNeeded() || (isSmall && write !== undefined && isRefused(write)),
    );
    if (isAwaited()) world.count("wait-reported");
    if (isNeeded()) {
      this.#world.bringBack(lost);
      return false;
    }
    world.host(lost).wipe();
    if (isMember(world.group.newest, lost)) await this.#operator.replace(lost);
    return true;
  }

  /** Members die until nothing is committed without the witness. They must stay removable. */
  async #fillLog(): Promise<void> {
    const [world, operator] = [this.#world, this.#operator];
    const [witness] = operator.voters(true);
    if (witness === undefined) return;
    const { length } = world.group.newest.voters;
    const followers = operator.voters(false).filter((id) => id !== world.leader?.id);
    const dead = this.#draw.some(followers, Math.floor((length - 1) / 2));
    world.host(witness).setFull(true, smallFreeBytes);
    await world.pass(this.#draw.between(2, 4));
    for (const id of dead) this.#world.keepDown(id);
    // The witness needs free space for what is written until the leader notices, so the large writes come later.
    this.#traffic.isOn = true;
    await world.pass(2);
    this.#traffic.isOn = false;
    await this.#writeUntilRefused(witness);
    if (this.#draw.chance(500)) {
      this.#world.keepDown(witness);
      for (let round = this.#draw.between(4, 16); round > 0; round--) {
        this.#writeSome();
        await world.pass(1 / 4);
      }
      this.#world.bringBack(witness);
      await this.#writeUntilRefused(witness);
    }
    world.count("witness-log-filled");
    for (const id of dead) {
      world.host(id).wipe();
      if (this.#draw.chance(500)) await operator.replace(id);
      else await operator.remove(id);
    }
    await operator.demandService();
    world.host(witness).setFull(false);
  }

  async #writeUntilRefused(witness: NodeId): Promise<void> {
    let writes: readonly Write[] = [];
    let refusedCount = 0;
    // Among four voters, the witness may drop what two members have, so its log does not grow while one is down.
    let leftRounds = this.#world.group.newest.voters.length % 2 === 0 ? 60 : Infinity;
    await this.#operator.until("not-reported", "writes to be refused", () => {
      if (this.#world.statuses.get(witness)?.state === "full") {
        throw this.#world.failureOfFull(witness);
      }
      if (writes.some(({ ending }) => ending.kind === "pending")) return false;
      if (writes.some(isRefused)) refusedCount += 1;
      writes = this.#writeSome();
      return refusedCount > 20 || --leftRounds === 0;
    });
  }

  /** Makes a few large writes at the leader, if there is one. */
  #writeSome(): readonly Write[] {
    const { leader } = this.#world;
    if (leader === undefined) return [];
    return Array.from({ length: 4 }, () => this.#traffic.write(leader.id, 1000));
  }
}
