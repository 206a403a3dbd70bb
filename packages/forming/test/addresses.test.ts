// Instances that discovery names by another address than their own, as behind a port mapping.
import { expect, test } from "vitest";
import { kindsOf, replicaOf, World } from "./world.ts";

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

test("an instance joins at an address that the log wrongly has for a running member", async () => {
  const world = new World();
  const all = await world.joined(3);
  const first = all.find((one) => replicaOf(one).status().role === "leader");
  const dead = all.find((one) => one !== first) ?? expect.unreachable();
  world.kill(dead.pid);
  const { id, members } = replicaOf(first);
  await world.done(members.update({ id, address: "former:7001" }));
  await world.done(members.update({ id: replicaOf(dead).id, address: first?.address ?? "" }));
  await world.joined(1, { address: "former:7001" });
  expect(members.list().members.find((member) => member.id === id)?.address).toBe(first?.address);
});

test("the warning about a silent address says how the last probe has failed", async () => {
  const world = new World();
  world.discover = () => ["far:7001"];
  world.split(["far:7001"]);
  const [fresh] = world.add(1, { expect: 1 });
  await world.run(7000);
  expect(fresh?.warnings[0]?.reason).toMatch(/far:7001 does not answer.*attempt failed: silence/);
});
