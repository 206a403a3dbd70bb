// @module-tag long
import { at, isMember, type LogIndex, type NodeId, sameConfState } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { sized } from "../../../scripts/suite/effort.ts";
import { goneOf } from "../src/members/table.ts";
import type { MemberWish } from "../src/api/member-wish.ts";
import type { MembersView } from "../src/api/members-view.ts";
import { Watched } from "./cluster.ts";
import { MemberGroup, type MemberNode } from "./member-group.ts";

/** A change that was asked for, and how it ended. */
interface Asked {
  readonly wish: MemberWish;
  readonly call: Watched<MembersView>;
}

/** A group in which chance decides what is asked for, and what goes wrong. */
class Swarm {
  readonly group: MemberGroup;
  readonly asked: Asked[] = [];
  readonly #random: SeededRandom;
  /** What each entry that changed the configuration was, wherever it was applied. */
  readonly #changes = new Map<LogIndex, Uint8Array>();
  #nextId: NodeId = 4;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.group = new MemberGroup(3, seed);
  }

  draw(below: number): number {
    return this.#random.uint32() % below;
  }

  #any(): MemberNode {
    return at([...this.group.nodes.values()], this.draw(this.group.nodes.size));
  }

  /** A new node, and what a member is to be told of it. */
  #newcomer(): { id: NodeId; address: string } {
    const id = this.#nextId++;
    this.group.join(id);
    return { id, address: `host-${id}` };
  }

  #wish(): MemberWish {
    switch (this.#nextId > 12 ? 2 + this.draw(4) : this.draw(6)) {
      case 0:
        return { kind: "add", ...this.#newcomer() };
      case 1:
        return { kind: "replace", id: this.#any().id, by: this.#newcomer() };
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
  act(): void {
    const { group } = this;
    switch (this.draw(8)) {
      case 0:
        if (group.cut.size < group.nodes.size / 2) group.cutOff(this.#any().id);
        break;
      case 1:
        group.cut.clear();
        break;
      case 2:
        group.leader?.raft.stepDown();
        break;
      case 3:
        group.leader?.compact();
        break;
      case 4:
        group.delayMs.set(this.#any().id, this.draw(300));
        break;
      case 5:
        group.delayMs.clear();
        break;
      default: {
        const wish = this.#wish();
        const timeoutMs = 1000 + this.draw(5000);
        const call = new Watched(this.#any().users.change(wish, { timeoutMs }));
        this.asked.push({ wish, call });
      }
    }
  }

  /** Checks what must hold at any time. */
  check(): void {
    for (const { raft, members, gone, changes } of this.group.nodes.values()) {
      raft.check();
      const { confState, table } = members.membership;
      expect(sameConfState(confState, raft.confState)).toBe(true);
      expect(gone).toEqual(goneOf(table));
      expect(table.removed.filter((id) => isMember(confState, id))).toEqual([]);
      for (const { index, data } of changes) {
        const other = this.#changes.get(index);
        if (other === undefined) this.#changes.set(index, data);
        else expect(data).toEqual(other);
      }
    }
  }

  /** The views of all members, as their leader names them; none without a leader. */
  views(): MembersView[] {
    const members = this.group.leader?.users.list().members ?? [];
    return members.map(({ id }) => this.group.node(id).users.list());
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
  for (let round = 0; round < 60; round++) {
    swarm.act();
    group.tick(1 + swarm.draw(8));
    await group.settled([], 0);
    swarm.check();
  }
  group.cut.clear();
  group.delayMs.clear();
  await group.settled(
    asked.map(({ call }) => call),
    200,
  );
  // All members agree in the end. Nodes that were removed may not know it, and nobody asks them.
  group.until(() => {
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
