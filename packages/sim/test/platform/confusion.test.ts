// The numbers are those of the pitfalls F1, F2 and so on in scripts/mutants/rows.ts.
import { assert, at } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import type { Folder } from "../services/platform/context.ts";
import {
  deployOutOfReach,
  partition,
  passAddress,
  rollWithCopies,
} from "../services/platform/episodes/confusion.ts";
import type { Platform } from "../services/platform/platform.ts";
import type { AppProcess } from "../services/platform/process.ts";
import { followersOf, formed, newPlatform, warningsOf, writesWithin } from "../platforms.ts";

const calm = { blind: [], dropped: [], staleMs: 0, startCount: 0 } as const;

function copyOf({ setup: { folder } }: AppProcess): Folder {
  assert(folder !== undefined, "a member has a directory");
  return { memory: folder.memory.afterKill() };
}

/** Returns the directory of a group of one that has run on `platform` before all others, as on a laptop. */
async function laptopOn(platform: Platform): Promise<Folder> {
  const laptop = platform.startOne({ expect: 1, names: [] });
  await platform.ready([laptop]);
  platform.kill([laptop]);
  return copyOf(laptop);
}

longTest(
  "30: new instances that cannot reach the old found nothing, and the rollout waits",
  async () => {
    const platform = await formed(3);
    await deployOutOfReach(platform);
    await platform.heal();
    expect(warningsOf(...platform.running)).toContain(
      "no new group is founded while discovery names it",
    );
  },
);

longTest("31: a partition in which discovery names everybody changes nothing", async () => {
  const platform = await formed(3);
  const third = at(followersOf(platform), 0);
  await partition(platform, { ...calm, apart: [third] });
  await platform.heal();
  expect(warningsOf(third)).toContain("quorate continue");
});

longTest("31: a majority that is dropped, and whose name server fails, serves on", async () => {
  const platform = await formed(4);
  const apart = platform.voters;
  await partition(platform, { ...calm, apart, dropped: apart, blind: apart });
  await platform.heal();
  expect(platform.origins.served).toHaveLength(1);
});

longTest(
  "31: a learner does not take over from a group that has only lost its target",
  async () => {
    const platform = await formed(4, { options: { backupIntervalMs: 10_000, onLoss: "auto" } });
    const apart = platform.voters;
    await partition(platform, { ...calm, apart, target: ["refusing", apart], startCount: 2 });
    await platform.heal();
    expect(platform.origins.served).toHaveLength(1);
  },
);

longTest(
  "31: a group goes on after a long pause, beside a dead machine that is listed",
  async () => {
    const platform = await formed(3);
    platform.dns.keep(platform.running.map(({ address }) => address));
    platform.kill(followersOf(platform).slice(1), "power");
    await platform.pass(15_000);
    for (const process of platform.running) process.pause(35_000);
    await platform.pass(35_000);
    expect(await writesWithin(platform, 20_000)).toBe(true);
  },
);

longTest("32: an address passes to another service, and both keep their data", async () => {
  const platform = await formed(3, { dns: { lagMs: 1, answerCountMax: 100, failurePerMille: 0 } });
  await passAddress(platform);
  await platform.heal();
  expect(warningsOf(...platform.running)).toContain('belongs to the service "other"');
});

longTest(
  "32: a service is renamed by way of both names, and takes instances without any",
  async () => {
    const platform = await formed(3);
    for (const names of [["app", "new"], ["new"], []]) {
      const old = platform.running;
      await platform.ready(platform.start(3, { names }));
      await platform.stop(old);
    }
    await platform.heal();
    expect(platform.origins.served).toHaveLength(1);
  },
);

longTest(
  "33: copies of an older group's directory in a rollout join the running group",
  async () => {
    const platform = newPlatform();
    const laptop = await laptopOn(platform);
    platform.origins.mayBeNew = true;
    platform.start(3);
    await platform.heal();
    const { origin } = platform.leader;
    await rollWithCopies(platform, laptop);
    await platform.heal();
    expect(platform.leader.origin).toBe(origin);
  },
);

longTest("33: copies that cannot reach the running group are not opened", async () => {
  const platform = newPlatform();
  const laptop = await laptopOn(platform);
  platform.origins.mayBeNew = true;
  platform.start(3);
  await platform.heal();
  platform.split(platform.running);
  const copy = platform.startOne({ folder: laptop });
  await platform.pass(60_000);
  expect([copy.hasReplica, warningsOf(copy)]).toEqual([
    false,
    expect.stringContaining("is not opened"),
  ]);
});

test("33: copies of one directory at a first deploy become one group", async () => {
  const platform = newPlatform({ dns: { lagMs: 5000, answerCountMax: 100, failurePerMille: 0 } });
  const { memory } = await laptopOn(platform);
  const copies = [1, 2, 3].map(() => platform.startOne({ folder: { memory: memory.afterKill() } }));
  await platform.heal();
  expect(copies.map(({ id }) => id).toSorted((a, b) => a - b)).toEqual([1, 2, 3]);
});

for (const dataDirLasts of [false, true]) {
  longTest(
    `33: copies of a running member get ids of their own (lasting: ${dataDirLasts})`,
    async () => {
      const platform = await formed(3, { options: { dataDirLasts } });
      await rollWithCopies(platform, platform.leader.setup.folder);
      expect(platform.running.every(({ id }) => id > 3)).toBe(true);
    },
  );
}

longTest("33: an old copy of a dead member does not vote in its place", async () => {
  const platform = await formed(3);
  const victim = at(followersOf(platform), 0);
  const folder = copyOf(victim);
  await writesWithin(platform, 7000);
  platform.kill([victim], "power");
  const copy = platform.startOne({ folder });
  await platform.heal();
  expect(copy.id).toBe(4);
});

longTest.each([
  ["an old copy of its directory gets a new id", true],
  ["its own directory keeps the id", false],
])("33: at the address of a killed member, %s", async (_, isOld) => {
  const platform = await formed(3);
  const victim = at(followersOf(platform), 0);
  const { id, address } = victim;
  const old = copyOf(victim);
  await writesWithin(platform, 7000);
  platform.kill([victim]);
  const next = platform.startOne({ folder: isOld ? old : copyOf(victim), address });
  await platform.heal();
  expect(next.id).toBe(isOld ? 4 : id);
});

longTest(
  "33: an old copy at its member's address is found out if a first lookup fails",
  async () => {
    const platform = await formed(3);
    const victim = at(followersOf(platform), 0);
    const folder = copyOf(victim);
    await writesWithin(platform, 7000);
    platform.kill([victim]);
    platform.dns.blind = [victim.address];
    const next = platform.startOne({ folder, address: victim.address });
    await platform.pass(300);
    platform.dns.blind = [];
    await platform.heal();
    expect(next.id).toBe(4);
  },
);

longTest("33: an old copy that starts first gives way to the original", async () => {
  const platform = newPlatform();
  const original = platform.startOne({ expect: 1 });
  await platform.ready([original]);
  const folder = copyOf(original);
  await platform.pass(20_000);
  platform.kill([original]);
  const copy = platform.startOne({ folder });
  await platform.pass(500);
  const restarted = platform.restart(original, { address: original.address });
  await platform.heal();
  expect([restarted.id, copy.id]).toEqual([1, 2]);
  expect(warningsOf(copy)).toContain("a data directory was copied");
});

longTest(
  "33: old directories that would be a majority do not replace a running group",
  async () => {
    const platform = await formed(3);
    const old = platform.running;
    platform.kill(old);
    platform.origins.mayBeNew = true;
    platform.start(3);
    await platform.heal();
    const { origin } = platform.leader;
    for (const process of old.slice(1)) platform.restart(process);
    await platform.heal();
    expect(platform.leader.origin).toBe(origin);
  },
);

longTest("33: a member that cannot record its new address on a full disk goes on", async () => {
  const platform = await formed(3, { options: { dataDirLasts: true } });
  const follower = at(followersOf(platform), 0);
  platform.kill([follower]);
  const folder = copyOf(follower);
  folder.memory.capacityBytes = folder.memory.bytes;
  const moved = platform.restart(follower, { folder });
  await platform.pass(8000);
  expect(moved.hasReplica).toBe(true);
});
