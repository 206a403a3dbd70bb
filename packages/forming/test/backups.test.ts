import { at, RaftError } from "@quorate/core";
import { explain } from "@quorate/runtime";
import { describe, expect, test, vi } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { decodeClaim, encodeClaim, filesIn } from "../src/backup/layout.ts";
import { backedUp, reasonsOf, saved } from "./backed-up.ts";
import { MemoryTarget } from "./memory-target.ts";
import { countsOf, kindsOf, type Process, replicaOf } from "./world.ts";

describe("saving", () => {
  test("the leader saves a state only if it has changed, and every member knows its age", async () => {
    const { world, target, options } = backedUp();
    const all = await world.joined(3, options);
    await world.write(all[0], "a");
    await world.run(5000);
    const before = target.backups;
    await world.run(5000);
    expect(target.backups).toEqual(before);
    for (const one of all) {
      const { forming, appliedIndex } = replicaOf(one).status();
      const ageMs = world.clock.wall() - at(before, 0).savedAt;
      expect(forming?.backup).toEqual({ ageMs, index: appliedIndex, failure: undefined });
    }
  });

  test("a backup that finds no snapshot fails and is repeated, and its instance goes on", async () => {
    const { world, target, options } = backedUp();
    const one = at(await world.joined(1, { ...options, expect: 1 }), 0);
    const list = one.disk.list.bind(one.disk);
    const hiding = vi
      .spyOn(one.disk, "list")
      .mockImplementation(async () => (await list()).filter((name) => !name.endsWith(".qsnap")));
    await world.write(one, "a");
    await world.run(3000);
    expect(replicaOf(one).status().forming?.backup?.failure).toContain(
      "is no longer in the data directory",
    );
    hiding.mockRestore();
    await world.write(one, "b");
    await saved(world, target, one);
  });

  test("a few backups and claims are kept", async () => {
    const { world, target, options } = backedUp();
    const [one] = await world.joined(1, { ...options, expect: 1 });
    for (let count = 0; count < 8; count++) {
      await world.write(one, "a");
      await saved(world, target, one);
    }
    await world.run(100);
    expect([target.backups.length, target.files.size]).toEqual([4, 7]);
  });

  longTest.each(["list", "create"])(
    "a target that fails to %s is told of once, and is a finding",
    async (failing) => {
      const { world, target, options } = backedUp();
      const all = await world.joined(3, options);
      await saved(world, target, all[0]);
      target.before = (method, name) => {
        if (method === failing && !name.startsWith("claim")) throw new Error("no room");
      };
      await world.write(all[0], "a");
      await world.run(12_000);
      const codesAt = (one: Process): string[] =>
        explain(replicaOf(one).status()).map(({ code }) => code);
      expect(all.map(codesAt)).toEqual(all.map(() => ["backup_failing"]));
      expect(all.flatMap((one) => reasonsOf(one).slice(1))).toEqual([
        expect.stringMatching(/^unavailable: the group saves no backups, because .*no room$/),
      ]);
      target.repair();
      await saved(world, target, all[0]);
      await world.until(() => all.flatMap(codesAt).length === 0, 50);
    },
  );

  test("a target that loses part of each file keeps the sound backups", async () => {
    const { world, target, options } = backedUp();
    const [one] = await world.joined(1, { ...options, expect: 1 });
    await world.write(one, "a");
    await saved(world, target, one);
    const sound = target.backups;
    target.before = () => {
      for (const { name } of target.backups.slice(0, -sound.length)) {
        target.change(name, (bytes) => bytes.subarray(0, 100));
      }
    };
    await world.write(one, "b");
    await world.run(10_000);
    expect(target.backups).toEqual(sound);
    expect(reasonsOf(one).at(-1)).toContain("has kept 100 of the");
  });

  longTest.each([1, 2])(
    "a member that finds a later backup begun at listing %i puts its state aside",
    async (turn) => {
      const { world, target, options } = backedUp();
      const all = await world.joined(3, options);
      const follower = at(
        all.filter((one) => replicaOf(one).status().role !== "leader"),
        0,
      );
      await world.run(3000);
      await world.write(follower, "a");
      await world.read(follower);
      const before = target.backups;
      for (const one of all) if (one !== follower) world.kill(one.pid);
      const { name } = at(filesIn(await target.list()).claims, 0);
      let count = 0;
      target.before = (method) => {
        if (method !== "list" || ++count !== turn) return;
        target.change(name, (bytes) => encodeClaim({ ...decodeClaim(bytes), index: 1000 }));
      };
      await world.leave([follower]);
      expect(target.backups).toEqual(before);
      expect(reasonsOf(follower).join()).toMatch(
        /without a backup .* index 1000.*\.snap\.abandoned/,
      );
      expect(filesIn(await target.list()).abandoned).toHaveLength(1);
    },
  );

  test("a target that ignores conditions is warned of", async () => {
    const { world, target, options } = backedUp();
    target.before = (method, name) => void (method === "create" && target.files.delete(name));
    const [one] = await world.joined(1, { ...options, expect: 1 });
    expect(reasonsOf(one)[0]).toContain("Use one that has conditional writes");
  });
});

describe("leaving", () => {
  longTest.each([0, 20, 200])("instances that stop %i ms apart lose nothing", async (gapMs) => {
    const { world, target } = backedUp();
    const all = await world.joined(3, { backupTarget: target });
    await saved(world, target, all[0]);
    await world.write(all[1], "a");
    for (const { instance } of all) {
      void instance.close();
      await world.run(gapMs, 10);
    }
    await world.leave(all);
    const beganAt = world.clock.now();
    const next = await world.joined(3, { backupTarget: target });
    expect(world.clock.now() - beganAt).toBeLessThan(5000);
    expect(await Promise.all(next.map((one) => world.read(one)))).toEqual(["a", "a", "a"]);
    expect(next.flatMap(kindsOf).toSorted()).toEqual(["founded", "joined", "joined", "joined"]);
    await world.until(() => countsOf(next[0]) === "3+0", 200);
  });

  longTest("instances that stop together release the claim of a slow target", async () => {
    const { world, target } = backedUp();
    const all = await world.joined(3, { backupTarget: target });
    await world.write(all[1], "a");
    target.before = () => new Promise((go) => void world.clock.setTimer(300, go));
    expect(await world.leave(all)).toBeLessThan(20_000);
    target.repair();
    expect(all.flatMap((one) => reasonsOf(one).slice(1))).toEqual([]);
    expect(await world.read((await world.joined(1, { backupTarget: target }))[0])).toBe("a");
  });

  longTest(
    "the backups of instances that stop together leave the earlier ones in place",
    async () => {
      const { world, target } = backedUp();
      const all = await world.joined(3, { backupTarget: target, expectsReplacements: true });
      await saved(world, target, all[0]);
      for (const value of ["a", "b"]) {
        await world.write(all[0], value);
        await world.run(61_000);
      }
      const before = target.backups;
      for (const { instance } of all) {
        instance.evict();
        void instance.leave();
      }
      for (const value of ["c", "d", "e"]) {
        await world.write(all[0], value);
        await saved(world, target, all[0]);
      }
      await world.run(100);
      expect(before).toHaveLength(3);
      expect(target.backups.slice(3)).toEqual(expect.arrayContaining([...before]));
    },
  );

  test("the last instance saves when it begins to leave, and again when it ends", async () => {
    const { world, target } = backedUp();
    const all = await world.joined(1, { backupTarget: target, expect: 1 });
    const { instance } = at(all, 0);
    await saved(world, target, all[0]);
    await world.write(all[0], "a");
    const { appliedIndex } = replicaOf(all[0]).status();
    await world.done(instance.leave());
    expect(target.backups[0]?.index).toBeGreaterThanOrEqual(appliedIndex);
    await world.write(all[0], "b");
    await world.leave(all);
    expect(await world.read((await world.joined(1, { backupTarget: target }))[0])).toBe("ab");
  });

  longTest(
    "instances that wait for a replacement go on saving, since they may be killed",
    async () => {
      const { world, target } = backedUp();
      const options = { backupTarget: target, onLoss: "auto" } as const;
      const all = await world.joined(3, { ...options, expectsReplacements: true });
      for (const { instance } of all) {
        instance.evict();
        void instance.leave();
      }
      await world.run(3000);
      await world.write(all[0], "a");
      await world.run(2000);
      for (const { pid } of all) world.kill(pid);
      expect(await world.read((await world.joined(3, options))[0])).toBe("a");
    },
  );

  test.for([
    ["succeeds", 0, () => {}],
    ["is refused", 3, () => Promise.reject(new RaftError("closed", "no more calls"))],
    ["hangs", 3, () => new Promise<void>(() => {})],
  ] as const)(
    "if the final backup %s, %i voters that were not replaced warn in time of a lost majority",
    async ([, count, before]) => {
      const { world, target } = backedUp();
      const options = { backupTarget: target, expectsReplacements: true, leaveWaitMs: 3000 };
      const all = await world.joined(3, options);
      await world.write(all[0], "a");
      await saved(world, target, all[0]);
      for (const { instance } of all) {
        instance.evict();
        void instance.close();
      }
      await world.run(2900);
      target.before = before;
      await world.run(3000);
      const warned = all.filter((one) => reasonsOf(one).join().includes("lack a majority"));
      expect(warned).toHaveLength(count);
      for (const { pid } of all) world.kill(pid);
    },
  );

  test("a follower whose fellows have just died saves as soon as it begins to leave", async () => {
    const { world, target } = backedUp();
    const all = await world.joined(3, { backupTarget: target });
    await world.run(5000);
    const follower = at(
      all.filter((one) => replicaOf(one).status().role !== "leader"),
      0,
    );
    await world.write(follower, "a");
    await world.run(300);
    for (const one of all) if (one !== follower) world.kill(one.pid);
    void follower.instance.leave();
    await world.run(1500);
    expect(target.backups[0]?.index).toBe(replicaOf(follower).status().appliedIndex);
  });

  longTest("an instance that leaves others behind saves nothing", async () => {
    const { world, target } = backedUp();
    const all = await world.joined(3, { backupTarget: target });
    await world.run(3000);
    await world.write(all[0], "a");
    const before = target.backups;
    await world.leave(all.filter((one) => replicaOf(one).status().role !== "leader").slice(1));
    expect(target.backups).toEqual(before);
  });

  longTest(
    "a target that hangs delays the end only for a while, and the loss is told",
    async () => {
      const { world, target, options } = backedUp();
      const all = await world.joined(1, { ...options, expect: 1 });
      await saved(world, target, all[0]);
      target.before = () => new Promise(() => {});
      await world.write(all[0], "a");
      const beganAt = world.clock.now();
      await world.done(at(all, 0).instance.leave());
      expect(world.clock.now() - beganAt).toBeLessThan(26_000);
      expect(await world.leave(all)).toBeLessThan(5000);
      expect(reasonsOf(all[0]).at(-1)).toMatch(
        /^log_lost: .* leaves without a backup .* not answered/,
      );
    },
  );
});

describe("two groups", () => {
  /** The first group is out of everybody's reach, and a second has been founded from its backup. */
  async function replaced() {
    const { world, target, options } = backedUp();
    const far = new MemoryTarget(target.files);
    const old = at(await world.joined(1, { ...options, backupTarget: far, expect: 1 }), 0);
    await world.write(old, "a");
    await saved(world, target, old);
    far.fail();
    world.discover = () => [];
    const successor = at(await world.joined(1, options), 0);
    await world.write(old, "o");
    await world.write(successor, "s");
    await saved(world, target, successor);
    return { world, target, far, options, old, successor };
  }

  longTest(
    "a group that was replaced serves no more, and restores a successor that has ended",
    async () => {
      const { world, target, far, old, successor } = await replaced();
      far.repair();
      await world.run(6000);
      expect(old.instance.status().waitsFor).toContain("has been replaced by another");
      await expect(world.write(old, "x")).rejects.toThrow("no other group has taken the place");
      await world.leave([successor]);
      await world.until(() => kindsOf(old).length === 5, 100);
      expect([kindsOf(old).slice(2), await world.read(old)]).toEqual([
        ["yielded", "founded", "joined"],
        "as",
      ]);
      expect(filesIn(await target.list()).abandoned).toMatchObject([
        { origin: old.events[0]?.origin },
      ]);
    },
  );

  longTest("a group that was replaced gives way when it meets its successor", async () => {
    const { world, far, old, successor } = await replaced();
    far.repair();
    world.discover = () => [old.address, successor.address];
    await world.until(() => kindsOf(old).length === 5, 100);
    expect([kindsOf(old)[3], await world.read(old)]).toEqual(["yielded", "as"]);
  });

  longTest("the group with the later claim wins when two meet, even without a backup", async () => {
    const { world, target, options } = backedUp();
    const far = new MemoryTarget(target.files);
    far.before = (method, name) => {
      if (method === "create" && name.endsWith(".snap")) throw new Error("no room");
    };
    const older = at(await world.joined(1, { ...options, backupTarget: far, expect: 1 }), 0);
    await world.write(older, "o");
    far.fail();
    world.discover = () => [];
    const younger = at(await world.joined(1, { ...options, expect: 1 }), 0);
    await saved(world, target, younger);
    far.repair();
    world.discover = () => [older.address, younger.address];
    await world.until(() => kindsOf(older).at(-2) === "yielded", 100);
    expect([await world.read(older), kindsOf(younger).includes("yielded")]).toEqual(["", false]);
    expect(filesIn(await target.list()).abandoned).toMatchObject([
      { origin: older.events[0]?.origin },
    ]);
  });

  longTest(
    "a follower that is told to continue leaves the target to the running majority",
    async () => {
      const { world, options } = backedUp();
      const all = await world.joined(3, { ...options, onLoss: "continue", lossWaitMs: 5000 });
      const away = at(
        all.filter((one) => replicaOf(one).status().role !== "leader"),
        0,
      );
      const rest = all.filter((one) => one !== away);
      world.split([away.address]);
      await world.run(25_000);
      expect(kindsOf(away)).toEqual(["founded", "joined"]);
      world.kill(away.pid);
      await world.write(rest[0], "m");
      await world.leave(rest);
      expect(await world.read((await world.joined(1, options))[0])).toBe("m");
    },
  );

  longTest(
    "a leader that leaves while it is cut off does not declare its group ended",
    async () => {
      const { world, target, options } = backedUp();
      const all = await world.joined(3, options);
      const leader = at(
        all.filter((one) => replicaOf(one).status().role === "leader"),
        0,
      );
      await world.run(5000);
      const holdsMs: number[] = [];
      target.before = () => {
        for (const [name, bytes] of target.files) {
          if (name.startsWith("claim")) holdsMs.push(decodeClaim(bytes).holdMs);
        }
      };
      world.split([leader.address]);
      await world.run(1200);
      await world.leave([leader]);
      await world.run(5000);
      expect(Math.min(...holdsMs)).toBeGreaterThan(0);
    },
  );

  test("a backup that arrives after its group was replaced is not the newest, and removes none", async () => {
    const { world, target, options } = backedUp();
    const far = new MemoryTarget(target.files);
    const [old] = await world.joined(1, { ...options, backupTarget: far, expect: 1 });
    await saved(world, target, old);
    let arrive: (() => void) | undefined;
    far.before = async (method, name) => {
      if (arrive !== undefined) throw new Error("no route");
      if (method === "create" && name.endsWith(".snap")) {
        await new Promise<void>((go) => void (arrive = go));
      }
    };
    await world.write(old, "o");
    await world.until(() => arrive !== undefined, 50);
    world.discover = () => [];
    const [successor] = await world.joined(1, options);
    await saved(world, target, successor);
    const before = target.backups;
    far.repair();
    arrive?.();
    await world.run(100);
    expect(target.backups).toEqual([before[0], expect.anything(), ...before.slice(1)]);
  });

  longTest("a continuation takes the target over once the claim has expired", async () => {
    const { world, target } = backedUp();
    const options = { backupTarget: target, onLoss: "continue", lossWaitMs: 5000 } as const;
    const [survivor, ...dead] = await world.joined(3, options);
    await saved(world, target, survivor);
    for (const { pid } of dead) world.kill(pid);
    await world.until(() => kindsOf(survivor).length === 4, 100);
    await world.run(30_000);
    await world.write(survivor, "a");
    await world.leave(survivor ? [survivor] : []);
    expect(await world.read((await world.joined(1, options))[0])).toBe("a");
  });
});
