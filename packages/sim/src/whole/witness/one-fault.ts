import { at, isMember, type LogIndex, type NodeId, none, quorum } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { Violation } from "../../checking/checker.ts";
import type { Draw } from "../../engine/draw.ts";
import { checkExplanations } from "../checks/explanations.ts";
import { checkDisks } from "../checks/power-loss.ts";
import { linksOf } from "../faults/partition.ts";
import { electionMsOf } from "../plan/plan.ts";
import { type Microseconds, usPerMs } from "../ports/timeline.ts";
import type { FaultPlan, FloodPlan } from "./flood-plan.ts";
import { Flood } from "./flood.ts";
import type { Operator } from "./operator.ts";
import { isRefused, type Traffic, type Write } from "./traffic.ts";
import type { WitnessWorld } from "./world.ts";

// At a random moment of the flood, a follower, the leader or the witness freezes, is cut off, has a stuck
// disk, is killed, or loses its power. Before that, the leadership may move, a node may be replaced, the
// witness may restart or have its disk filled by others, or one of four members may be down. The demands
// are these:
//
// - While the members are sound, they take the whole flood, and each write succeeds within an election
//   timeout.
// - Once the witness's disk has been full for four election timeouts, or its link far too slow for five,
//   the leader has the finding `witness_behind`.
// - After the fault, once the flood has dwindled to one write a second, a write succeeds within eight
//   election timeouts. If the witness is needed, its link also gets the time for 512 KiB, and for the
//   writes that were not committed before the fault.
// - A write may be refused as `disk_full` only if the witness is needed, and the commands that the faulty
//   member lacks take at least a quarter of its room. A read must then succeed instead.
// - A node that is lost for good is replaced within the same time, plus 20 election timeouts.

/** Within this many election timeouts, a group must notice a fault, elect a leader, and count its witness. */
const noticeTimeouts = 8;

/** Within this many more, it must have replaced a node. */
const replaceTimeouts = 20;

/** How many committed bytes may have to cross the witness's link: a socket's buffer, and one message. */
const committedBytesMax = 512 * 1024;

/** Within this many election timeouts, a leader must know that its witness is back, or has room again. */
const returnTimeouts = 4;

/** Commands may be refused once those that the faulty member lacks take this share of the witness's room. */
const refusalShare = 1 / 4;

/** A stuck disk stays so for this long. */
const stuckUs = 3_600_000 * usPerMs;

/** What an episode works with. */
export interface Stage {
  readonly world: WitnessWorld;
  readonly traffic: Traffic;
  readonly operator: Operator;
  readonly draw: Draw;
}

/**
 * One fault in the middle of a flood. Before it, the members must take the whole flood, whatever their witness
 * can take. After it, the others must serve in a time that does not depend on how much was committed before.
 */
export class OneFault {
  readonly #stage: Stage;
  readonly #plan: FaultPlan;
  readonly #flood: Flood;
  /** The nodes that are faulty, or about to be replaced. Clients avoid them. */
  readonly #unsound = new Set<NodeId>();
  /** Where clients write, while that node is sound. */
  readonly #preferred: NodeId;

  constructor(stage: Stage, flood: FloodPlan, plan: FaultPlan) {
    const { world, traffic, operator, draw } = stage;
    [this.#stage, this.#plan] = [stage, plan];
    this.#preferred = draw.pick(operator.voters(false));
    this.#flood = new Flood(world, traffic, flood, () => this.#entrance);
  }

  async play(): Promise<void> {
    const { world, operator, draw } = this.#stage;
    const { victim, harm, afterMs, prelude, returns = false } = this.#plan;
    const spared = prelude === "spare-member" ? this.#spareMember() : undefined;
    await this.#passMs(afterMs);
    await this.#prelude();
    const isOfWitness = victim === "witness";
    const id = isOfWitness ? this.#witness : this.#pick(victim === "leader");
    const undo = this.#strike(id);
    if (isOfWitness) await world.pass(draw.between(3, 6));
    const bound = isOfWitness ? this.#endWithoutWitness() : await this.#demandService(id);
    await checkDisks(world);
    checkExplanations(world);
    world.count(`flood-${victim}`);
    world.count(`flood-${harm}`);
    if (!returns) world.keepDown(id);
    undo();
    if (!returns) {
      world.host(id).wipe();
      await operator.replace(id, replaceTimeouts + bound);
    }
    if (spared !== undefined) world.bringBack(spared);
    this.#flood.end();
  }

  get #witness(): NodeId {
    return at(this.#stage.operator.voters(true), 0);
  }

  get #soundMembers(): readonly NodeId[] {
    return this.#stage.operator.voters(false).filter((id) => !this.#unsound.has(id));
  }

  get #entrance(): NodeId {
    const sound = this.#soundMembers;
    return sound.includes(this.#preferred) ? this.#preferred : at(sound, 0);
  }

  get #timeoutUs(): Microseconds {
    return electionMsOf(this.#stage.world.plan) * usPerMs;
  }

  /** The leader or a sound follower with state. */
  #pick(isLeader: boolean): NodeId {
    const { world, draw } = this.#stage;
    const sound = this.#soundMembers;
    const fitting = sound.filter((id) => (id === world.leader?.id) === isLeader);
    return draw.pick(fitting.length > 0 ? fitting : sound);
  }

  #spareMember(): NodeId | undefined {
    const { world } = this.#stage;
    if (this.#soundMembers.length < 4) return undefined;
    const others = this.#soundMembers.filter((id) => id !== this.#entrance);
    const id = this.#stage.draw.pick(others.filter((each) => each !== world.leader?.id));
    this.#unsound.add(id);
    world.keepDown(id);
    world.count("flood-spare-member");
    return id;
  }

  async #prelude(): Promise<void> {
    const { world, draw } = this.#stage;
    const { prelude } = this.#plan;
    const witness = this.#witness;
    if (prelude === "restart-witness") {
      world.keepDown(witness);
      await this.#passMs(draw.between(0, 3000));
      world.bringBack(witness);
      await world.pass(returnTimeouts);
    } else if (prelude === "fill-witness" || prelude === "keep-witness-full") {
      world.host(witness).setFull(true, draw.pick([0, 0, 3000, 100_000]));
      await world.pass(returnTimeouts);
      this.#checkReported("room");
      if (prelude === "fill-witness") {
        world.host(witness).setFull(false);
        await world.pass(returnTimeouts);
      }
    }
    this.#checkUnhindered();
    if (prelude === undefined && this.#outrunsLink) this.#checkReported("rate");
    if (prelude === "transfer") await this.#transfer();
    if (prelude === "replace-follower") await this.#replace(this.#pick(false));
    if (prelude === "replace-witness") await this.#replace(witness);
    if (prelude !== undefined && prelude !== "spare-member") world.count(`flood-${prelude}`);
  }

  /** Whether the flood has been too fast for the witness's link for long enough to be noticed. */
  get #outrunsLink(): boolean {
    const { means, timeline } = this.#stage.world;
    const { plan, beganAt } = this.#flood;
    const isLong = timeline.now - beganAt > (returnTimeouts + 1) * this.#timeoutUs;
    return isLong && plan.bytesPerSecond >= 4 * (means.linkBytesPerSecond || Infinity);
  }

  /** Throws unless the leader says that it cannot count on its witness, which lacks `what`. */
  #checkReported(what: "rate" | "room"): void {
    const { world, operator } = this.#stage;
    const { leader } = world;
    const codes = leader === undefined ? [] : explain(leader).map(({ code }) => code);
    // A witness that skips because of its link also exceeds its offers.
    const isTrue = what === "rate" || leader?.witnessTrouble?.behind?.cause === what;
    if (!codes.includes("witness_behind") || !isTrue) {
      throw operator.failure("not-reported", `the witness lacks ${what}: [${codes.join(" ")}]`);
    }
    world.count("witness-behind");
  }

  /** The fault strikes a leader that has just begun, and knows little of its witness. */
  async #transfer(): Promise<void> {
    const { world, operator, draw } = this.#stage;
    const to = this.#pick(false);
    const hasMoved = (): boolean => world.leader?.id === to;
    await operator.until("leader-not-chosen", `node ${to} to lead`, () => {
      const node = world.leader?.id;
      if (node !== undefined && !hasMoved() && world.operators.pending.length === 0) {
        world.perform({ kind: "transfer", node, to, timeoutMs: 0 });
      }
      return hasMoved();
    });
    await this.#passMs(draw.pick([0, 100, 1000]));
  }

  /** A new witness may be unable to catch up with a flood, so that dwindles if the change takes long. */
  async #replace(id: NodeId): Promise<void> {
    const { world, operator, draw } = this.#stage;
    this.#unsound.add(id);
    world.later(noticeTimeouts * electionMsOf(world.plan), () => {
      if (isMember(world.group.newest, id)) this.#flood.dwindle();
    });
    await operator.replace(id);
    await this.#passMs(draw.pick([0, 100, 2000]));
  }

  /** Does the harm to node `id`. Returns what ends it. */
  #strike(id: NodeId): () => void {
    const { world } = this.#stage;
    const { harm } = this.#plan;
    const host = world.host(id);
    this.#unsound.add(id);
    world.tell(id, () => `n${id} ${harm}`);
    switch (harm) {
      case "freezes":
        host.pause();
        return () => host.resume();
      case "is-cut": {
        const links = linksOf(world.ids).filter(({ from, to }) => from === id || to === id);
        world.network.cut(links);
        return () => world.network.uncut(links);
      }
      case "disk-sticks":
        host.diskStuckUntil = world.timeline.now + stuckUs;
        // The calls that the disk has taken stay stuck, so only a new process can use it.
        return () => {
          host.diskStuckUntil = 0;
          host.crash("power", 500);
          host.start();
        };
      case "is-killed":
      case "loses-power":
        world.keepDown(id, harm === "is-killed" ? "kill" : "power");
        return () => {
          if (this.#plan.returns === true) world.bringBack(id);
        };
    }
  }

  /** Sound members must not have noticed that they lost their witness. They need no time to serve again. */
  #endWithoutWitness(): number {
    const { prelude } = this.#plan;
    // A change of leader or of members may fail any call.
    const isCalm = prelude !== "transfer" && prelude?.startsWith("replace") !== true;
    if (isCalm) this.#checkUnhindered();
    this.#flood.dwindle();
    this.#stage.world.host(this.#witness).setFull(false);
    return 0;
  }

  /** Throws unless the members have taken the whole flood so far, and each write within an election timeout. */
  #checkUnhindered(): void {
    const { world, operator } = this.#stage;
    const { writes, plan, beganAt } = this.#flood;
    const { now } = world.timeline;
    for (const { number, ending, at: madeAt, endAt = now } of writes) {
      if (!("code" in ending) && endAt - madeAt <= this.#timeoutUs) continue;
      const end = "code" in ending ? `has failed with ${ending.code}` : "has not succeeded";
      const what = `write ${number} ${end} after ${(endAt - madeAt) / usPerMs} ms`;
      throw operator.failure("slowed-by-minority", `${what}, although the members are sound`);
    }
    const dueBytes = Math.floor((plan.bytesPerSecond * (now - beganAt - this.#timeoutUs)) / 1e6);
    const bytes = writes.length * plan.commandBytes;
    if (bytes >= dueBytes) return;
    throw operator.failure(
      "slowed-by-minority",
      `sound members took ${bytes} of ${dueBytes} bytes`,
    );
  }

  /**
   * Waits until a write succeeds without the member `id`. If the flood has used up the witness's room, a read
   * must succeed instead. Returns how many election timeouts that was allowed to take.
   */
  async #demandService(id: NodeId): Promise<number> {
    const { world, traffic, operator } = this.#stage;
    const faultAt = world.timeline.now;
    const heldIndex = world.statuses.get(id)?.persistedIndex ?? none;
    const witness = world.host(this.#witness);
    // A witness that has no room promises nothing about a flood.
    const isKeptFull = this.#plan.prelude === "keep-witness-full";
    if (isKeptFull) this.#flood.dwindle();
    await this.#passMs(this.#plan.floodsOnMs ?? 0);
    this.#flood.dwindle();
    witness.setFull(false);
    const bound = noticeTimeouts + this.#crossingTimeouts(faultAt);
    const writes: Write[] = [];
    const reads: Write[] = [];
    const serves = (): boolean => {
      if (writes.some(({ ending }) => ending.kind === "applied")) return true;
      const isRead = reads.some(({ ending }) => ending.kind === "answered");
      if (isRead && writes.some(isRefused) && this.#isRoomUsed(heldIndex)) return true;
      writes.push(traffic.write(this.#entrance));
      reads.push(traffic.read(this.#entrance));
      return false;
    };
    await operator.until("not-serving", `service without node ${id}`, serves, bound);
    const refused = [...this.#flood.writes, ...writes].find(isRefused);
    if (refused === undefined || isKeptFull) return bound;
    world.count("flood-refused");
    if (this.#isRoomUsed(heldIndex)) return bound;
    const what = `write ${refused.number} is refused as disk_full`;
    if (!this.#isWitnessNeeded) {
      throw new Violation("contract", `${what}, although the witness is not needed`);
    }
    const why = `node ${id} lacks only ${this.#bytesAfter(heldIndex)} bytes of commands`;
    throw operator.failure("not-serving", `${what}, although ${why}`);
  }

  get #isWitnessNeeded(): boolean {
    return this.#soundMembers.length < quorum(this.#stage.world.group.newest.voters.length);
  }

  /** How long the witness's link needs for what the members could not commit alone, in election timeouts. */
  #crossingTimeouts(faultAt: Microseconds): number {
    const { linkBytesPerSecond } = this.#stage.world.means;
    if (linkBytesPerSecond === 0 || !this.#isWitnessNeeded) return 0;
    // A follower learns of a commit with the next heartbeat.
    const knownAt = faultAt - this.#stage.world.plan.tickMs * usPerMs;
    const open = this.#flood.writes.filter(
      ({ ending, endAt = Infinity }) => ending.kind !== "failed" && endAt >= knownAt,
    );
    const bytes = committedBytesMax + open.length * this.#flood.plan.commandBytes;
    return (1e6 * bytes) / linkBytesPerSecond / this.#timeoutUs;
  }

  /** Whether the witness is needed, and must keep so much after `heldIndex` that its room may be used up. */
  #isRoomUsed(heldIndex: LogIndex): boolean {
    const { world } = this.#stage;
    const isSmall = world.host(this.#witness).diskBytes < Infinity;
    const isUsed = this.#bytesAfter(heldIndex) >= refusalShare * world.means.roomBytes;
    return isSmall && isUsed && this.#isWitnessNeeded;
  }

  #bytesAfter(index: LogIndex): number {
    const later = this.#stage.world.log.commands.filter((each) => each.index > index);
    return later.reduce((bytes, { command }) => bytes + command.length, 0);
  }

  async #passMs(ms: number): Promise<void> {
    await this.#stage.world.pass((ms * usPerMs) / this.#timeoutUs);
  }
}
