import { at } from "@quorate/core";
import { innerOf } from "@quorate/runtime";
import type { MemoryDisk } from "@quorate/wal/testing";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { backedUp, reasonsOf, saved } from "./backed-up.ts";
import { group, lossWaitMs } from "./arbitrated.ts";
import { MemoryTarget } from "./memory-target.ts";
import { kindsOf, replicaOf, World } from "./world.ts";

async function contentOf(disk: MemoryDisk): Promise<Map<string, Uint8Array>> {
  const content = new Map<string, Uint8Array>();
  for (const name of await disk.list()) {
    const file = await disk.open(name);
    content.set(name, (await file.read(0, await file.size())).slice());
    await file.close();
  }
  return content;
}

async function putBack(disk: MemoryDisk, content: Map<string, Uint8Array>): Promise<void> {
  for (const name of await disk.list()) await disk.remove(name);
  for (const [name, bytes] of content) {
    const file = await disk.create(name);
    await file.write(0, [bytes]);
    await file.close();
  }
}

describe("the lease", () => {
  longTest(
    "a survivor continues by itself, even if the others die as soon as all are ready",
    async () => {
      const { world, leader, second, third } = await group();
      world.kill(leader.pid);
      world.kill(second.pid);
      expect(third.instance.status()).toMatchObject({
        onLoss: "continue",
        arbiter: { kind: "target" },
      });
      await world.run(lossWaitMs + 10_000);
      expect(third.events[2]).toMatchObject({ kind: "continued", isProven: true });
      expect(await world.read(third)).toBe("a");
    },
  );

  longTest(
    "a majority that loses a voter and its target stops before that voter continues",
    async () => {
      const { world, target, wayOf, attempt, leader, second, third } = await group();
      world.split([third.address]);
      for (const one of [leader, second]) wayOf(one).fail();
      await world.write(leader, "m");
      await world.run(6500);
      expect([await attempt(leader), await attempt(second)]).toEqual([
        "unavailable",
        "unavailable",
      ]);
      expect([innerOf(replicaOf(second)).life?.isHeldBack, kindsOf(third).length]).toEqual([
        true,
        2,
      ]);
      expect(second.instance.status().waitsFor).toMatch(
        /cannot renew its claim.*npx --no-install quorate continue/,
      );
      await world.until(() => kindsOf(third).length === 4, 100);
      for (const one of [leader, second]) wayOf(one).repair();
      await world.run(4000);
      expect(await attempt(leader)).toBe("unavailable");
      world.split([]);
      await world.until(() => kindsOf(leader).at(-2) === "yielded", 100);
      expect(await world.read(leader)).toBe("a");
      const [name, bytes] = at(
        [...target.files].filter(([each]) => each.endsWith(".abandoned")),
        0,
      );
      expect([leader, second].flatMap(reasonsOf).join()).toContain(name);
      const elsewhere = new World();
      const [reader] = await elsewhere.joined(1, {
        backupTarget: new MemoryTarget(new Map([["x.snap", bytes]])),
      });
      expect(await elsewhere.read(reader)).toBe("am");
    },
  );

  longTest("a group whose target hangs fails no call, and then is plain Raft", async () => {
    const { world, wayOf, attempt, all, leader, second } = await group();
    for (const one of all) wayOf(one).before = () => new Promise(() => {});
    for (let count = 0; count < 24; count++) {
      await world.run(500);
      expect(await attempt(second)).toBe("ok");
    }
    expect(second.instance.status().arbiter).toEqual({
      kind: "none",
      reason: "its backup target fails",
    });
    // The last claim still names the leader, which alone reaches the target from now on.
    world.split([leader.address]);
    await world.run(3000);
    wayOf(leader).repair();
    await world.run(2 * lossWaitMs + 5000);
    expect([await attempt(second), kindsOf(leader).length]).toEqual(["ok", 2]);
    expect(leader.instance.status().waitsFor).toContain("has given up its right");
  });

  longTest("a voter whose attempt hangs confirms no leader, also after a restart", async () => {
    const { world, add, wayOf, attempt, leader, second, third } = await group();
    let isHanging = false;
    wayOf(third).before = (method, name) => {
      isHanging ||= method === "create" && name.startsWith("claim");
      return isHanging ? new Promise(() => {}) : undefined;
    };
    world.split([third.address]);
    for (const one of [leader, second]) wayOf(one).fail();
    await world.until(() => isHanging, 100);
    const back = add({ disk: world.kill(third.pid).main, address: third.address });
    world.split([]);
    await world.run(4000);
    expect(await attempt(leader)).toBe("unavailable");
    wayOf(leader).repair();
    await world.until(() => back.replica !== undefined, 100);
    await world.run(2500);
    wayOf(leader).fail();
    await world.run(7000);
    expect(await attempt(leader)).toBe("ok");
  });

  test("a change of leader does not hold an instance back", async () => {
    const { world, attempt, leader, second } = await group({
      lossWaitMs: 60_000,
      backupIntervalMs: 60_000,
    });
    let changeCount = 0;
    innerOf(replicaOf(second)).life?.heldBackListeners.add(() => (changeCount += 1));
    await world.done(replicaOf(leader).transferLeadership());
    const beganAt = world.clock.now();
    expect([await attempt(second), await attempt(leader)]).toEqual(["ok", "ok"]);
    expect([world.clock.now() - beganAt < 100, changeCount]).toEqual([true, 0]);
  });

  longTest("a claim does not lapse while the target can only be read", async () => {
    const { world, add, wayOf, all } = await group();
    world.discover = () => [];
    const other = add({ expect: 1 });
    for (const one of [...all, other]) {
      wayOf(one).before = (method) =>
        method === "create" ? Promise.reject(new Error("read-only")) : undefined;
    }
    await world.run(lossWaitMs + 6000);
    wayOf(other).repair();
    await world.run(3000);
    for (const one of all) wayOf(one).repair();
    await world.run(5000);
    expect(kindsOf(other)).toEqual([]);
  });
});

describe("a start from the directories", () => {
  longTest("a group that has released its claim serves only once it has a new one", async () => {
    const { world, add, wayOf, ready, all } = await group();
    await world.leave(all);
    const back = all.map(({ disk, address }) => add({ disk, address }));
    for (const one of back) wayOf(one).fail();
    await world.run(9000);
    expect(back.flatMap(kindsOf)).toEqual([]);
    for (const one of back) wayOf(one).repair();
    await ready(back);
    expect(back.flatMap(kindsOf)).toEqual(["joined", "joined", "joined"]);
  });

  test("the claim is not released while some voters still serve", async () => {
    const { world, add, all, leader, second, third } = await group();
    await world.done(Promise.all(all.map(({ instance }) => instance.leave())));
    await world.leave([leader]);
    world.discover = () => [];
    const next = add({ expect: 1 });
    await world.run(5000);
    await world.write(second, "b");
    await world.leave([second, third]);
    await world.run(3000);
    expect(await world.read(next)).toBe("ab");
  });

  test("directories from the past count as a restore, even if they outgrow the backups", async () => {
    const { world, target, add, wayOf, ready, all, leader } = await group({ dataDirLasts: true });
    await world.run(500);
    const copies = await world.done(Promise.all(all.map(({ disk }) => contentOf(disk))));
    await world.write(leader, "b");
    await saved(world, target, leader);
    const { name } = at(target.backups, 0);
    const disks = all.map(({ pid }) => world.kill(pid).main);
    await world.done(Promise.all(disks.map((disk, place) => putBack(disk, at(copies, place)))));
    const back = all.map(({ address }, place) => add({ disk: at(disks, place), address }));
    for (const one of back) wayOf(one).fail();
    await ready(back);
    for (const text of "cdef") await world.write(back[0], text);
    for (const one of back) wayOf(one).repair();
    await world.until(() => back.flatMap(reasonsOf).join().includes(`up to ${name}`), 100);
    for (const text of "ghij") {
      await world.write(back[0], text);
      await saved(world, target, back[0]);
    }
    expect([await world.read(back[1]), target.files.has(name)]).toEqual(["acdefghij", true]);
  });
});

describe("a person's order", () => {
  longTest("continues a group without a target, from an instance that is not ready", async () => {
    const { world, add, leader, second, third } = await group({ backupTarget: undefined });
    expect(third.instance.planContinuation().action).toBe("none");
    world.kill(leader.pid);
    world.kill(second.pid);
    const newcomer = add();
    await world.run(2 * lossWaitMs);
    expect(reasonsOf(newcomer).at(-1)).toContain('"npx --no-install quorate continue"');
    expect(newcomer.instance.planContinuation()).toMatchObject({
      action: "continue",
      missing: [{}, {}],
    });
    await world.done(newcomer.instance.continue());
    await world.run(100);
    expect([await world.read(newcomer), kindsOf(third).slice(2)]).toEqual([
      "a",
      ["continued", "joined"],
    ]);
  });

  longTest("resumes a majority that has lost a voter and its target", async () => {
    const { world, wayOf, all, second, third } = await group();
    const missing = [{ id: replicaOf(third).id, address: third.address }];
    world.kill(third.pid);
    for (const one of all) wayOf(one).fail();
    await world.run(8000);
    expect(second.instance.planContinuation()).toMatchObject({ action: "resume", missing });
    await world.done(second.instance.continue());
    expect([await world.read(second), kindsOf(second).length]).toEqual(["a", 2]);
  });

  test("is refused if there is nothing to continue from", async () => {
    const world = new World();
    const { instance } = at(world.add(1), 0);
    await world.run(1000);
    await expect(instance.continue()).rejects.toThrow("No instance in sight has any data");
  });
});

longTest("a late copy of the disks that follows an early one counts as a restore too", async () => {
  const { world, target, options } = backedUp();
  const chosen = { expect: 1, dataDirLasts: true, ...options };
  let one = at(await world.joined(1, chosen), 0);
  const restartAndWrite = async (copy?: Map<string, Uint8Array>): Promise<void> => {
    const disk = world.kill(one.pid).main;
    if (copy !== undefined) await world.done(putBack(disk, copy));
    one = at(await world.joined(1, { disk, address: one.address, ...chosen }), 0);
    await world.write(one, "a");
    await world.run(3000);
  };
  await restartAndWrite();
  const early = await world.done(contentOf(one.disk));
  // The late copy has forgotten the terms of the early one.
  for (let count = 0; count < 17; count++) await restartAndWrite();
  const late = await world.done(contentOf(one.disk));
  await restartAndWrite(early);
  const { name } = at(target.backups, 0);
  await restartAndWrite(late);
  expect(reasonsOf(one).join()).toContain(`keeps its backups, up to ${name}`);
});
