// @module-tag long
import { at, isMember, type LogIndex, type NodeId, sameConfState } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { sized } from "../../../../scripts/suite/effort.ts";
import { goneOf } from "../../src/members/table.ts";
import type { MemberWish } from "../../src/api/member-wish.ts";
import type { MembersView } from "../../src/api/members-view.ts";
import { type Cluster, type Member, Watched } from "../cluster.ts";
import { changesOf, compacting, join, newCluster, newestLeader, tickMs } from "../led.ts";

/** A change that was asked for, and how it ended. */
interface Asked {
  readonly wish: MemberWish;
  readonly call: Watched<MembersView>;
}

/** A group in which chance decides what is asked for, and what goes wrong. */
class Swarm {
  readonly group: Cluster;
  readonly asked: Asked[] = [];
  readonly #random: SeededRandom;
  /** What each entry that changed the configuration was, wherever it was applied. */
  readonly #changes = new Map<LogIndex, Uint8Array>();
  readonly #cut = new Set<NodeId>();
  #nextId: NodeId = 4;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.group = newCluster(3, compacting, 50);
  }

  draw(below: number): number {
    return this.#random.uint32() % below;
  }

  #any(): Member {
    return at(this.group.nodes, this.draw(this.group.nodes.length));
  }

  /** A new node, and what a member is to be told of it. */
  async #newcomer(): Promise<{ id: NodeId; address: string }> {
    const id = this.#nextId++;
    await join(this.group, id);
    for (const cut of this.#cut) this.group.hub.cut(cut, id);
    return { id, address: `host-${id}` };
  }

  async #wish(): Promise<MemberWish> {
    switch (this.#nextId > 12 ? 2 + this.draw(4) : this.draw(6)) {
      case 0:
        return { kind: "add", ...(await this.#newcomer()) };
      case 1:
        return { kind: "replace", id: this.#any().id, by: await this.#newcomer() };
      case 2:
        return { kind: "remove", id: this.#any().id };
      case 3:
        return { kind: "demote", id: this.#any().id };
      case 4:
        return { kind: "promote", id: this.#any().id };
      default:
        return { kind: "update", id: this.#any().id, priority: this.draw(1000) };
    }
  }

  /** Something happens. */
  async act(): Promise<void> {
    const { group } = this;
    switch (this.draw(8)) {
      case 0:
        if (this.#cut.size < group.nodes.length / 2) this.#cut.add(this.#any().id);
        for (const id of this.#cut) group.hub.isolate(id);
        break;
      case 1:
        this.reconnect();
        break;
      case 2:
        newestLeader(group)?.raft.stepDown();
        break;
      case 3:
        await group.done(newestLeader(group)?.replica.snapshot());
        break;
      case 4:
        group.links.delayMs.set(this.#any().id, this.draw(300));
        break;
      case 5:
        group.links.delayMs.clear();
        break;
      default: {
        const wish = await this.#wish();
        const timeoutMs = 1000 + this.draw(5000);
        const call = new Watched(this.#any().replica.members.change(wish, { timeoutMs }));
        this.asked.push({ wish, call });
      }
    }
  }

  reconnect(): void {
    for (const id of this.#cut) this.group.hub.rejoin(id);
    this.#cut.clear();
  }

  /** Checks what must hold at any time. */
  check(): void {
    for (const node of this.group.nodes) {
      const { raft, components } = node;
      raft.check();
      const { confState, table } = components.members.membership;
      expect(sameConfState(confState, raft.confState)).toBe(true);
      expect(this.group.links.removed.get(node.id)).toEqual(goneOf(table));
      expect(table.removed.filter((id) => isMember(confState, id))).toEqual([]);
      for (const { index, data } of changesOf(node)) {
        const other = this.#changes.get(index);
        if (other === undefined) this.#changes.set(index, data);
        else expect(data).toEqual(other);
      }
    }
  }

  /** The views of all members, as their leader names them; none without a leader. */
  views(): MembersView[] {
    const members = newestLeader(this.group)?.replica.members.list().members ?? [];
    return members.map(({ id }) => this.group.node(id).replica.members.list());
  }
}

/** Whether `wish` came true in `view`. */
function isTrue(wish: MemberWish, { confState, members }: MembersView): boolean {
  switch (wish.kind) {
    case "add":
    case "promote":
      return confState.voters.includes(wish.id);
    case "replace":
      return !isMember(confState, wish.id) && isMember(confState, wish.by.id);
    case "remove":
      return !isMember(confState, wish.id);
    case "demote":
      return confState.learners.includes(wish.id);
    case "update":
      return members.find(({ id }) => id === wish.id)?.priority === wish.priority;
    case "set":
      return false;
  }
}

/** The node that only this wish asked for, if any. */
function newcomerOf(wish: MemberWish): NodeId | undefined {
  if (wish.kind === "replace") return wish.by.id;
  return wish.kind === "add" ? wish.id : undefined;
}

// Rerun one failure with SEED=<n>.
const seeds = process.env["SEED"]
  ? [Number(process.env["SEED"])]
  : Array.from({ length: sized(1, 8) }, (_, offset) => offset + 1);

test.each(seeds)("members change under faults, and all is as was told, seed %d", async (seed) => {
  const swarm = new Swarm(seed);
  const { group, asked } = swarm;
  for (const id of group.voters) {
    await group.start(id, undefined, { random: new SeededRandom(100 * seed + id) });
  }
  for (let round = 0; round < 60; round++) {
    await swarm.act();
    await group.run((1 + swarm.draw(8)) * tickMs);
    swarm.check();
  }
  swarm.reconnect();
  group.links.delayMs.clear();
  await group.untilSettled(
    asked.map(({ call }) => call),
    20_000,
  );
  // All members agree in the end. Nodes that were removed may not know it, and nobody asks them.
  await group.until(() => {
    const views = swarm.views().map(({ members, removed }) => JSON.stringify([members, removed]));
    return views.length > 0 && views.every((view) => view === views[0]);
  });
  swarm.check();
  const end = at(swarm.views(), 0);
  const known = [...end.members.map(({ id }) => id), ...end.removed];
  for (const { wish, call } of asked) {
    if (call.ending.kind === "resolved") {
      if (!isTrue(wish, call.value)) expect.fail(`${wish.kind} resolved and is not so`);
      continue;
    }
    const { outcome, code } = call.error;
    const newcomer = newcomerOf(wish);
    if (outcome === "unknown" || code === "catch_up_failed" || newcomer === undefined) continue;
    // What is said not to have happened never does.
    if (known.includes(newcomer)) expect.fail(`${wish.kind} was ${code}, and happened`);
  }
});
