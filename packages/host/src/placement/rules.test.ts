import { at, confStateOf, type NodeId, none } from "@quorate/core";
import { expect, test } from "vitest";
import { hostOf, nodeIdOf } from "../api/ids.ts";
import { applyChange, type Change } from "../catalog/changes.ts";
import { decodeCatalog, decodeChanges, encodeCatalog, encodeChanges } from "../catalog/format.ts";
import { type GroupRecord, hostsOf, isGone, newCatalogState } from "../catalog/state.ts";
import { moveCountMax, plan } from "./rules.ts";
import { hostsToUse, voterChange } from "./voters.ts";

/** A catalog whose hosts and groups do at once what it says. */
class World {
  readonly state = newCatalogState();
  readonly hosts: NodeId[];
  readonly down = new Set<NodeId>();
  readonly overdue = new Set<number>();
  moveCount = 0;

  constructor(hostCount: number) {
    this.hosts = Array.from({ length: hostCount }, (_, at) => at + 1);
  }

  get groups(): GroupRecord[] {
    return [...this.state.groups.values()];
  }

  get copies(): number[] {
    return this.hosts.map((id) => this.groups.filter((g) => hostsOf(g).includes(id)).length);
  }

  get leaders(): number[] {
    return this.hosts.map((id) => this.groups.filter(({ leader }) => leader === id).length);
  }

  apply(...changes: Change[]): this {
    for (const change of decodeChanges(encodeChanges(changes))) applyChange(this.state, change);
    return this;
  }

  create(name: string, count: number, copies = 3, hosts: NodeId[] = []): this {
    return this.apply({ kind: "create", name, count, copies, hosts });
  }

  plan(): Change[] {
    const isAlive = (host: NodeId): boolean => !this.down.has(host);
    return plan(this.state, {
      hosts: this.hosts,
      isAlive,
      isOverdue: (id) => this.overdue.has(id),
    });
  }

  settle(): this {
    for (let round = 0; round < 1000; round++) {
      const changes = this.plan();
      this.apply(...changes);
      const moving = this.groups.filter(({ move }) => move !== undefined);
      expect(moving.length).toBeLessThanOrEqual(moveCountMax);
      this.moveCount += moving.length;
      for (const { id: group, generation, copies, move, declined } of this.groups) {
        for (const { node, state } of copies) {
          const mayRun = !this.down.has(hostOf(node)) && !declined.includes(hostOf(node));
          if (state === "new" && mayRun) this.apply({ kind: "ready", group, node });
        }
        if (move) this.apply({ kind: move.isCancelled ? "undone" : "moved", group, generation });
      }
      if (changes.length === 0) return this;
    }
    throw new Error("the plans never end");
  }
}

const spread = (counts: number[]): number => Math.max(...counts) - Math.min(...counts);

test.each([3, 4, 5, 9, 27, 81])("%i hosts get even shares from the start", (hostCount) => {
  const world = new World(hostCount).create("a", 100).create("b", 0).create("c", 61).settle();
  expect(world.groups.map((group) => hostsOf(group).length)).toEqual(Array(162).fill(3));
  expect([spread(world.copies) <= 1, spread(world.leaders) <= 1]).toEqual([true, true]);
  expect(world.moveCount).toBe(0);
});

test("a new host takes its share of each name, with no more moves than that", () => {
  const world = new World(3).create("idle", 40).create("busy", 8).settle();
  world.hosts.push(4);
  world.settle();
  expect([world.copies, world.leaders, world.moveCount]).toEqual([
    [36, 36, 36, 36],
    [12, 12, 12, 12],
    36,
  ]);
  const busy = world.groups.filter(({ named }) => named.name === "busy");
  expect(busy.filter((group) => hostsOf(group).includes(4))).toHaveLength(6);
  expect(decodeCatalog(encodeCatalog(world.state))).toEqual(world.state);
});

test("a host that is down keeps its copies and leaders, and its groups move nothing for evenness", () => {
  const world = new World(3).create("a", 12).settle();
  world.down.add(3);
  world.hosts.push(4);
  expect(world.plan()).toEqual([]);
  world.apply({ kind: "drain", host: 3, drain: "leaving" }).settle();
  expect([world.copies, world.leaders, world.moveCount]).toEqual([
    [12, 12, 0, 12],
    [4, 4, 0, 4],
    12,
  ]);
});

test("a group shrinks only for a host that is removed, and grows again", () => {
  const world = new World(3).create("a", 2).settle();
  expect(world.apply({ kind: "drain", host: 3, drain: "drained" }).settle().copies).toEqual([
    2, 2, 2,
  ]);
  world.apply({ kind: "drain", host: 3, drain: "leaving" }).down.add(2);
  expect(world.settle().copies).toEqual([2, 2, 2]);
  world.down.clear();
  expect(world.settle().copies).toEqual([2, 2, 0]);
  world.hosts.push(4);
  expect(world.settle().copies).toEqual([2, 2, 0, 2]);
});

test("chosen hosts keep their copies until they are drained", () => {
  const world = new World(5).create("a", 0, 2, [1, 2]).create("b", 0, 2, [1, 2]);
  expect(world.settle().copies).toEqual([2, 2, 0, 0, 0]);
  world.create("c", 0, 2, [1, 2]).apply({ kind: "drain", host: 2, drain: "drained" }).down.add(1);
  expect(world.settle().moveCount).toBe(0);
  world.down.clear();
  expect(world.settle().copies).toEqual([3, 0, 1, 1, 1]);
});

test("founders are replaced only while no majority of them has been ready", () => {
  const world = new World(5).create("a", 0);
  world.apply(...world.plan(), { kind: "ready", group: 1, node: 1 });
  world.apply({ kind: "decline", group: 1, host: 2 }, { kind: "decline", group: 1, host: 3 });
  const again = world.plan();
  expect(again).toMatchObject([{ kind: "place", hosts: [1, 4, 5] }]);
  const raced = new World(5).create("a", 0);
  raced.apply(...raced.plan(), { kind: "ready", group: 1, node: 1 });
  raced.apply({ kind: "ready", group: 1, node: 2 }, ...again);
  expect(raced.groups[0]?.founders).toEqual([1, 2, 3]);
  world.apply(...again, { kind: "ready", group: 1, node: 2 });
  expect(world.groups[0]).toMatchObject({ founders: [10_001, 10_004, 10_005], hasBegun: false });
  const nodes = [1, 10_001, nodeIdOf(1, 2)];
  expect(nodes.map((node) => isGone(world.state, 1, node))).toEqual([true, false, false]);
  expect(isGone(world.state, 2, 1)).toBe(false);
});

test("a move to a host that goes down is called off, and one that is overdue holds up no others", () => {
  const world = new World(3).create("a", 12).settle();
  world.hosts.push(4);
  world.apply(...world.plan());
  const moving = world.groups.filter(({ move }) => move !== undefined);
  const first = at(moving, 0);
  expect([moving.length, world.plan()]).toEqual([moveCountMax, []]);
  world.overdue.add(first.id);
  expect(world.plan()).toMatchObject([{ kind: "move" }]);
  world.apply({ kind: "ready", group: first.id, node: first.move?.to ?? none }).down.add(4);
  world.apply(...world.plan());
  // Only its group can say that a copy which is ready will never vote.
  expect(world.groups.flatMap(({ move }) => move ?? [])).toEqual([
    { ...first.move, isCancelled: true },
  ]);
  expect(world.settle().copies).toEqual([12, 12, 12, 0]);
});

test("the catalog keeps five voters, among them its leader and those that are heard", () => {
  const isFit = (host: NodeId): boolean => host !== 2 && host !== 6;
  expect(voterChange(confStateOf([1, 2, 3, 4, 5, 6, 7, 8]), 8, isFit)).toEqual({
    kind: "set",
    voters: [8, 1, 3, 4, 5],
    learners: [7, 2, 6],
  });
  const four = { ...confStateOf([1, 3, 4, 5]), learners: [6, 7] };
  expect(voterChange(four, 1, isFit)).toEqual({ kind: "promote", id: 7 });
  expect(hostsToUse(four, isFit)).toEqual([1, 3, 4, 5, 7]);
  expect(voterChange({ ...four, voters: [1, 2, 3, 4, 5] }, 1, isFit)).toBeUndefined();
});
