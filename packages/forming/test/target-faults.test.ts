import { at, RaftError } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { claimNameOf, filesIn } from "../src/backup/layout.ts";
import { backedUp, reasonsOf, saved } from "./backed-up.ts";
import { replicaOf } from "./world.ts";

/** One instance has saved a first backup, and has written "a" since. */
async function alone(backupIntervalMs = 3_600_000) {
  const { world, target, options } = backedUp();
  const chosen = { ...options, backupIntervalMs, expect: 1, expectsReplacements: true };
  const one = at(await world.joined(1, chosen), 0);
  await saved(world, target, one);
  await world.write(one, "a");
  const sleep = (ms: number) => new Promise<void>((go) => void world.clock.setTimer(ms, go));
  const restored = async () => world.read((await world.joined(1, chosen))[0]);
  return { world, target, chosen, one, sleep, restored };
}

describe("pruning", () => {
  longTest.each(["refuses", "hangs"])(
    "a target that %s when it removes still saves",
    async (how) => {
      const { world, target, one, sleep, restored } = await alone(1000);
      target.before = async (method) => {
        if (method !== "remove") return;
        await sleep(how === "hangs" ? 60_000 : 0);
        throw new Error("not allowed");
      };
      for (let count = 0; count < 12; count++) {
        await world.write(one, "b");
        await world.run(3500, 250);
      }
      expect(one.instance.status()).toMatchObject({
        arbiter: { kind: "target" },
        backup: { failure: undefined },
      });
      await world.leave([one]);
      expect(reasonsOf(one)[1]).toMatch(/old claims pile up, because .* cannot remove/);
      expect(
        reasonsOf(one)
          .slice(1)
          .filter((reason) => !reason.includes("pile up")),
      ).toEqual([]);
      expect(await restored()).toBe(`a${"b".repeat(12)}`);
    },
  );

  test("claims that have piled up are soon removed, even if the oldest must stay", async () => {
    const { world, target } = await alone();
    const { name, number } = at(filesIn(await target.list()).claims, 0);
    const bytes = target.files.get(name) ?? expect.unreachable();
    for (let more = 1; more <= 300; more++) target.files.set(claimNameOf(number + more), bytes);
    target.before = (method, given) => {
      if (method === "remove" && given === name) throw new Error("not allowed");
    };
    await world.run(5000);
    expect(filesIn(await target.list()).claims).toHaveLength(4);
  });
});

describe("the last backup", () => {
  test("is tried again when a slow upload has failed", async () => {
    const { world, target, one, sleep, restored } = await alone();
    let count = 0;
    target.before = async (method, name) => {
      if (method !== "create" || !name.endsWith(".snap")) return;
      await sleep(4000);
      if (++count === 1) throw new Error("slow down");
    };
    await world.leave([one]);
    expect(reasonsOf(one).slice(1)).toEqual([expect.stringMatching(/keeps trying.*slow down$/)]);
    expect(await restored()).toBe("a");
  });

  test("is given up at once if the target has ended with the application", async () => {
    const { world, target, one } = await alone();
    target.before = () => Promise.reject(new RaftError("closed", "the application is exiting"));
    expect(await world.leave([one])).toBeLessThan(2000);
  });

  test("does not wait out an outage if the directory lasts", async () => {
    const { world, target, options } = backedUp();
    const all = await world.joined(1, { ...options, expect: 1, dataDirLasts: true });
    target.fail();
    expect(await world.leave(all)).toBeLessThan(2000);
  });

  test("is given up without a warning of a loss when a replacement has come", async () => {
    const { world, target, chosen, one } = await alone();
    target.fail();
    one.instance.evict();
    void one.instance.leave();
    await world.run(1000);
    world.add(1, chosen);
    expect(await world.leave([one])).toBeLessThan(10_000);
    expect(reasonsOf(one).join()).not.toContain("without a backup");
  });

  test("has all that was acknowledged, also if the claim cannot be released", async () => {
    const { world, target, one, sleep, restored } = await alone();
    target.fail();
    await world.run(10_000);
    await world.done(one.instance.leave());
    const closing = one.instance.close();
    await world.run(10, 1);
    let acknowledged = "a";
    target.before = async (method, name) => {
      if (method !== "create" || !name.endsWith(".snap")) return;
      // The target fails again right after this backup.
      target.before = (next) =>
        next === "create" ? Promise.reject(new Error("no room")) : undefined;
      replicaOf(one)
        .propose("b")
        .then(
          () => (acknowledged += "b"),
          () => {},
        );
      await sleep(200);
    };
    await world.done(closing);
    target.repair();
    expect(await restored()).toBe(acknowledged);
  });
});

test("a slow first claim does not show as a failing target", async () => {
  const { world, target, options } = backedUp();
  target.before = () => new Promise((go) => void world.clock.setTimer(2000, go));
  const { instance } = at(await world.joined(1, { ...options, expect: 1 }), 0);
  await world.run(1500);
  expect(instance.status().arbiter).toEqual({
    kind: "none",
    reason: "its new leader is still waiting for the backup target",
  });
});

longTest("a survivor that cannot write its claim says that it does not continue", async () => {
  const { world, target, options } = backedUp();
  const [survivor, ...dead] = await world.joined(3, options);
  await world.run(3000);
  for (const { pid } of dead) world.kill(pid);
  target.before = (method, name) => {
    if (method === "create" && name.startsWith("claim")) throw new Error("no room");
  };
  await world.run(25_000, 250);
  expect(reasonsOf(survivor).join()).toMatch(/the group is not continued, because .*no room/);
});
