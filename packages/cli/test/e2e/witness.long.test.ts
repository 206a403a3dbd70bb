import { expect, test } from "vitest";
import { releaseOf, unpackRelease } from "../../../../scripts/processes/released.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { until } from "../../../node/test/until.ts";
import { Writers } from "./witness-writers.ts";
import { WitnessedGroup } from "./witnessed-group.ts";

async function underLoad(size = 3): Promise<{ group: WitnessedGroup; writers: Writers }> {
  const group = await WitnessedGroup.prepare({ size });
  await group.startAll();
  const writers = new Writers(group);
  await writers.progress();
  return { group, writers };
}

const roles = ["leader", "other member", "witness"] as const;

async function nodeIn(group: WitnessedGroup, role: (typeof roles)[number]): Promise<number> {
  const leader = await group.leader();
  if (role === "leader") return leader;
  return role === "witness" ? 3 : (group.serving.find((id) => id !== leader) ?? 0);
}

test("two members and a witness keep every write and go on serving, whichever is killed", async () => {
  const { group, writers } = await underLoad();
  for (const role of roles) {
    const id = await nodeIn(group, role);
    await group.processOf(id).kill();
    await writers.check();
    await group.start(id);
    await writers.check();
  }
});

test.for(roles)("the %s is wiped and replaced, and then another node may fail", async (role) => {
  const { group, writers } = await underLoad();
  const id = await nodeIn(group, role);
  await group.wipe(id);
  await writers.check();
  const newId = await group.replace(id);
  await writers.check();

  const survivor = id === 1 ? 2 : 1;
  const { members } = await group.insist(survivor, "members");
  const witnesses = members.filter(({ isWitness }) => isWitness === true);
  expect(witnesses.map((member) => member.id)).toEqual([role === "witness" ? newId : 3]);
  await group.wipe(survivor);
  await writers.check();
});

test.for(["paused", "down"] as const)(
  "the leader is wiped after the other member was %s, which then gets the writes from the witness",
  async (absence) => {
    const { group, writers } = await underLoad();
    const [leader, other] = [await nodeIn(group, "leader"), await nodeIn(group, "other member")];
    if (absence === "down") await group.processOf(other).kill();
    else group.processOf(other).signal("SIGSTOP");
    await writers.outgrowSnapshot(leader);
    await writers.progress();
    await group.wipe(leader);

    if (absence === "down") await group.start(other);
    else group.processOf(other).signal("SIGCONT");
    await writers.check();
    expect(group.processOf(3).output).toContain("node 3 leads");
    await group.replace(leader);
    await writers.check();
  },
);

test("five voters lose the site of their leader after an import that the witness has missed", async () => {
  const { group, writers } = await underLoad(5);
  await group.processOf(5).kill();
  await writers.outgrowSnapshot(await group.leader());
  const site = (await group.leader()) <= 2 ? [1, 2] : [3, 4];
  await Promise.all(site.map((id) => group.wipe(id)));
  await group.start(5);
  await writers.check();
  for (const id of site) await group.replace(id);
  await writers.check();
});

test("a group admits a witness only after its member of 0.7.0 has been upgraded", async () => {
  const group = await WitnessedGroup.prepare({ joinsLater: true });
  const earlier = unpackRelease(releaseOf("0.7.0"), await temporaryDirectory());
  await Promise.all([group.start(1), group.start(2, earlier), group.start(3)]);
  const writers = new Writers(group);
  await writers.progress();
  await group.insist(1, "change", { kind: "update", id: 1, priority: 1 });
  await until("node 1 leads", async () => (await group.leader()) === 1);

  const add = { kind: "add", id: 3, address: group.placeOf(3).address } as const;
  await expect(group.insist(1, "change", add)).rejects.toThrow(
    "node 2 runs a version of Quorate without witnesses",
  );
  expect((await group.call(1, "members")).confState.voters).toEqual([1, 2]);

  await group.processOf(2).kill();
  await group.start(2);
  await writers.progress();
  expect((await group.insist(1, "change", add)).confState.voters).toEqual([1, 2, 3]);
  await group.wipe(1);
  await writers.check();
});
