// Instances that discovery names by another address than their own, as behind a port mapping.
import { expect, test } from "vitest";
import { kindsOf, World } from "./world.ts";

test("nobody founds beside a member whose own address is of no use", async () => {
  const world = new World();
  await world.joined(1, { address: "inner:7001", expect: 1 });
  world.move("inner:7001", "outer:7001");
  const [fresh] = world.add(1, { expect: 1 });
  await world.run(15_000);
  expect(kindsOf(fresh)).toEqual([]);
  expect(fresh?.warnings.map(({ reason }) => reason)).toEqual([
    expect.stringContaining("cannot join the group at inner:7001"),
  ]);
});

test("nobody founds beside a member that gives the same address as it does", async () => {
  const world = new World();
  await world.joined(1, { address: "same:7001", expect: 1 });
  world.move("same:7001", "outer:7001");
  const [fresh] = world.add(1, { address: "same:7001", expect: 1 });
  await world.run(3000);
  expect(kindsOf(fresh)).toEqual([]);
  expect(fresh?.warnings.map(({ reason }) => reason)).toEqual([
    expect.stringContaining("gives its address as same:7001"),
  ]);
});
