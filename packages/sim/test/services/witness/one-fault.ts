import { at, isMember, type NodeId } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { missBound } from "../../../src/engine/patience.ts";
import { checkExplanations } from "../../../src/whole/checks/explanations.ts";
import { checkDisks } from "../../../src/whole/checks/power-loss.ts";
import { electionMsOf } from "../../../src/whole/plan/plan.ts";
import { usPerMs } from "../../../src/whole/ports/timeline.ts";
import { FloodClients, noticeTimeouts, replaceTimeouts } from "./flood-clients.ts";
import type { FaultPlan, FloodPlan } from "./flood-plan.ts";
import type { Stage } from "./stage.ts";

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
//   member lacks take at least a quarter of the witness's free space. A read must then succeed instead.
// - A node that is lost for good is replaced within the same time, plus 20 election timeouts.

/** Within this many election timeouts, a leader must know that its witness is back, or has free space again. */
const returnTimeouts = 4;

/** A stuck disk stays so for this long. */
const stuckUs = 3_600_000 * usPerMs;

/**
 * One fault in the middle of a flood. Before it, the members must take the whole flood, whatever their witness
 * can take. After it, the others must serve in a time that does not depend on how much was committed before.
 */
export class OneFault {
  readonly #stage: Stage;
  readonly #plan: FaultPlan;
  readonly #clients: FloodClients;

  constructor(stage: Stage, flood: FloodPlan, plan: FaultPlan) {
    [this.#stage, this.#plan] = [stage, plan];
    this.#clients = new FloodClients(stage, flood);
  }

  async play(): Promise<void> {
    const { world, operator, draw } = this.#stage;
    const { victim, harm, afterMs, prelude, returns = false } = this.#plan;
    const spared = prelude === "spare-member" ? this.#spareMember() : undefined;
    await world.passMs(afterMs);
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
    this.#clients.flood.end();
  }

  get #witness(): NodeId {
    return at(this.#stage.operator.voters(true), 0);
  }

  /** The leader or a sound follower with state. */
  #pick(isLeader: boolean): NodeId {
    const { world, draw } = this.#stage;
    const sound = this.#clients.soundMembers;
    const fitting = sound.filter((id) => (id === world.leader?.id) === isLeader);
    return draw.pick(fitting.length > 0 ? fitting : sound);
  }

  #spareMember(): NodeId | undefined {
    const { world } = this.#stage;
    if (this.#clients.soundMembers.length < 4) return undefined;
    const others = this.#clients.soundMembers.filter((id) => id !== this.#clients.entrance);
    const id = this.#stage.draw.pick(others.filter((each) => each !== world.leader?.id));
    this.#clients.unsound.add(id);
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
      await world.passMs(draw.between(0, 3000));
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
    const { means, timeline, timeoutUs } = this.#stage.world;
    const { plan, beganAt } = this.#clients.flood;
    const isLong = timeline.now - beganAt > (returnTimeouts + 1) * timeoutUs;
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
    await operator.transfer(this.#pick(false));
    await world.passMs(draw.pick([0, 100, 1000]));
  }

  /** A new witness may be unable to catch up with a flood, so that dwindles if the change takes long. */
  async #replace(id: NodeId): Promise<void> {
    const { world, operator, draw } = this.#stage;
    this.#clients.unsound.add(id);
    world.later(noticeTimeouts * electionMsOf(world.plan), () => {
      if (isMember(world.group.newest, id)) this.#clients.flood.dwindle();
    });
    await operator.replace(id);
    await world.passMs(draw.pick([0, 100, 2000]));
  }

  /** Does the harm to node `id`. Returns what ends it. */
  #strike(id: NodeId): () => void {
    const { world } = this.#stage;
    const { harm } = this.#plan;
    const host = world.host(id);
    this.#clients.unsound.add(id);
    world.tell(id, () => `n${id} ${harm}`);
    switch (harm) {
      case "freezes":
        host.pause();
        return () => host.resume();
      case "is-cut":
        return world.isolate([id]);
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
    this.#clients.flood.dwindle();
    this.#stage.world.host(this.#witness).setFull(false);
    return 0;
  }

  /** Throws unless the members have taken the whole flood so far, and each write within an election timeout. */
  #checkUnhindered(): void {
    const { world, operator } = this.#stage;
    const { writes, plan, beganAt } = this.#clients.flood;
    const { now } = world.timeline;
    for (const { number, ending, at: madeAt, endAt = now } of writes) {
      if (!("code" in ending) && endAt - madeAt <= world.timeoutUs) continue;
      const end = "code" in ending ? `has failed with ${ending.code}` : "has not succeeded";
      const what = `write ${number} ${end} after ${(endAt - madeAt) / usPerMs} ms`;
      missBound(() =>
        operator.failure("slowed-by-minority", `${what}, although the members are sound`),
      );
    }
    const dueBytes = Math.floor((plan.bytesPerSecond * (now - beganAt - world.timeoutUs)) / 1e6);
    const bytes = writes.length * plan.commandBytes;
    if (bytes >= dueBytes) return;
    missBound(() =>
      operator.failure("slowed-by-minority", `sound members took ${bytes} of ${dueBytes} bytes`),
    );
  }

  /** Returns how many election timeouts the group was given to serve without the member `id`. */
  #demandService(id: NodeId): Promise<number> {
    const { floodsOnMs, prelude } = this.#plan;
    const isKeptFull = prelude === "keep-witness-full";
    return this.#clients.demandService({ faulty: [id], floodsOnMs, isKeptFull });
  }
}
