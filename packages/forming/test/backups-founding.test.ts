// @module-tag long
import { at, presentationOf, viewOf } from "@quorate/core";
import { crc32c, encodeUtf8 } from "@quorate/wire";
import { describe, expect, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { claimNameOf, filesIn } from "../src/backup/layout.ts";
import { backedUp, reasonsOf, saved } from "./backed-up.ts";
import { MemoryTarget } from "./memory-target.ts";
import { kindsOf } from "./world.ts";

/** A group of one has saved "a" and then "ab", and has ended in good order. */
async function afterGroup(chosen: { names?: string[] } = {}) {
  const { world, target, options } = backedUp();
  const all = await world.joined(1, { ...options, ...chosen, expect: 1 });
  await world.write(all[0], "a");
  await saved(world, target, all[0]);
  const { number } = at(target.backups, 0);
  await world.write(all[0], "b");
  await world.leave(all);
  for (const file of target.backups.slice(1)) {
    if (file.number > number) target.files.delete(file.name);
  }
  return { world, target, options };
}

function flipped(bytes: Uint8Array): Uint8Array {
  return bytes.with(bytes.length - 25, (bytes.at(-25) ?? 0) ^ 1);
}

/** Gives a snapshot the next version of its format, under a checksum that fits. */
function ofNextVersion(bytes: Uint8Array): Uint8Array {
  viewOf(bytes).setUint32(8, 4, true);
  viewOf(bytes).setUint32(
    12,
    crc32c(bytes.subarray(16, 1024), crc32c(bytes.subarray(0, 12))),
    true,
  );
  return bytes;
}

describe("founding", () => {
  test("one instance begins from the newest backup, and says how old that is", async () => {
    const { world, target, options } = await afterGroup();
    const { name } = at(target.backups, 0);
    world.clock.setWall(600_000);
    const [one] = await world.joined(1, options);
    expect(await world.read(one)).toBe("ab");
    expect(one?.events[0]).toMatchObject({ kind: "founded", backup: { name } });
    expect(reasonsOf(one)).toEqual([expect.stringContaining("from a backup that is 10 min old")]);
  });

  test("a restore whose first claim loses its answer does not call the target emptied", async () => {
    const { world, target, options } = await afterGroup();
    const bytes = target.files.get(at(target.backups, 0).name) ?? expect.unreachable();
    target.files.clear();
    target.files.set("shop.snap", bytes);
    target.before = (method, name) =>
      method === "read" && name === "shop.snap"
        ? new Promise((go) => void world.clock.setTimer(300, go))
        : undefined;
    const create = target.create.bind(target);
    // The client repeats the request, and finds the name taken by its first attempt.
    vi.spyOn(target, "create").mockImplementationOnce((...given) =>
      create(...given).then(() => false),
    );
    const [one] = await world.joined(1, options);
    expect(await world.read(one)).toBe("ab");
    expect(reasonsOf(one)).toEqual([expect.stringContaining("shop.snap")]);
  });

  test("only a target that no group has used shows a first start", async () => {
    const { world, target, options } = backedUp();
    const alone = { ...options, expect: 1 };
    let claim: Uint8Array | undefined;
    target.before = () => void (claim ??= target.files.get(claimNameOf(1)));
    const first = await world.joined(1, alone);
    expect(first[0]?.warnings.map(presentationOf)).toMatchObject([{ isNews: true }]);
    await world.leave(first);
    // Only the first claim is left, as after a crash before the first backup.
    target.files.clear();
    target.files.set(claimNameOf(1), claim ?? expect.unreachable());
    await world.run(60_000);
    const [next] = await world.joined(1, alone);
    expect(reasonsOf(next)).toEqual([
      expect.stringContaining("may still be running"),
      expect.stringContaining("before it saved its first backup"),
    ]);
    expect(next?.warnings.slice(1).map(presentationOf)).toEqual([undefined]);
  });

  test("an instance that finds its group a moment late says nothing of the group's claim", async () => {
    const { world, options } = backedUp();
    const first = at(await world.joined(1, { ...options, expect: 1 }), 0);
    world.discover = () => [];
    const [late] = world.add(1, options);
    await world.run(4000);
    world.discover = () => [first.address];
    await world.until(() => late?.replica !== undefined, 100);
    expect(reasonsOf(late)).toEqual([]);
  });

  longTest(
    "too few instances wait if there is no backup, or if their directories last",
    async () => {
      const { world, options } = await afterGroup();
      const lasting = world.add(1, { ...options, dataDirLasts: true });
      const first = world.add(1, { backupTarget: new MemoryTarget() });
      world.discover = () => [];
      await world.run(10_000);
      expect([...lasting, ...first].flatMap(kindsOf)).toEqual([]);
    },
  );

  test.each(
    sampled(
      [
        ["cut short", (bytes: Uint8Array) => bytes.subarray(0, -10)],
        ["changed", flipped],
        ["empty", () => new Uint8Array(0)],
      ],
      1,
    ),
  )("a newest backup that is %s is passed over, with a warning", async (_, damage) => {
    const { world, target, options } = await afterGroup();
    target.change(target.backups[0]?.name, damage);
    const [one] = await world.joined(1, options);
    expect(await world.read(one)).toBe("a");
    expect(reasonsOf(one)).toContainEqual(
      expect.stringMatching(/^corrupt: the newest backup is damaged/),
    );
  });

  const laterClaim = encodeUtf8('{"version":2}', Infinity);
  const bad: [string, (target: MemoryTarget) => unknown, RegExp][] = [
    ["cannot be read", (target) => target.fail(), /^unavailable: .*cannot be listed: no route/],
    [
      "cannot be written",
      (target) =>
        (target.before = (method) => {
          if (method === "create") throw new Error("read-only");
        }),
      /^unavailable: .*cannot store claim-\d+\.json: read-only/,
    ],
    [
      "lists nonsense",
      (target) => Reflect.set(target, "list", async () => undefined),
      /^unavailable: .*the result of list must be a list/,
    ],
    [
      "has only damaged backups",
      (target) =>
        target.backups.forEach(({ name }) => target.change(name, (bytes) => bytes.slice(1))),
      /^corrupt: .*every backup in the target is damaged/,
    ],
    [
      "has lost its backups",
      (target) => target.backups.forEach(({ name }) => target.files.delete(name)),
      /^log_lost: .*has had backups, and has none now/,
    ],
    [
      "has a file of a later format",
      (target) => target.change(target.backups[0]?.name, ofNextVersion),
      /^unsupported_version: .*format version 4.*Deploy a newer/,
    ],
    [
      "has a state of a later format",
      (target) => {
        const { name } = at(target.backups, 0);
        target.files.set(name.replace("-0.snap", "-9.snap"), target.files.get(name) ?? laterClaim);
        target.files.delete(name);
      },
      /^unsupported_version: .*state of format 9.*Deploy a newer/,
    ],
    [
      "has a later layout",
      (target) => target.files.set(claimNameOf(1000), laterClaim),
      /^unsupported_version: .*layout 2.*Deploy a newer/,
    ],
  ];

  test.each(bad)(
    "nobody founds if the target %s, and one line says why",
    async (_, spoil, line) => {
      const { world, target, options } = await afterGroup();
      spoil(target);
      const all = world.add(1, { ...options, expect: 1 });
      await world.run(12_000);
      expect(all.flatMap(kindsOf)).toEqual([]);
      expect(all.flatMap(reasonsOf)).toEqual([expect.stringMatching(line)]);
    },
  );

  test("every instance says what is wrong with the target, and they found once it is repaired", async () => {
    const { world, target, options } = await afterGroup();
    target.fail();
    const all = world.add(2, options);
    await world.run(8000);
    expect(all.map(reasonsOf)).toEqual(all.map(() => [expect.stringContaining("no route")]));
    target.repair();
    await world.until(() => all.every(({ replica }) => replica !== undefined), 100);
    expect(await world.read(all[1])).toBe("ab");
  });

  test.each([
    [{ clusterId: "other" }, true, 'cluster "test", not to "other"'],
    [{ clusterId: "other" }, false, 'cluster "test", not to "other"'],
    [{ names: ["shop"] }, true, 'service "bank", not to "shop"'],
  ])(
    "the backups of another group are refused: %j, with claims: %s",
    async (other, hasClaims, words) => {
      const { world, target, options } = await afterGroup({ names: ["bank"] });
      for (const { name } of hasClaims ? [] : filesIn(await target.list()).claims) {
        target.files.delete(name);
      }
      const before = new Map(target.files);
      const all = world.add(1, { ...options, ...other, expect: 1 });
      await world.run(5000);
      expect(all.flatMap(reasonsOf)).toEqual([expect.stringContaining(words)]);
      expect(target.files).toEqual(before);
    },
  );

  test("a snapshot that a person has put into an empty target is begun from, and kept", async () => {
    const { world, target } = await afterGroup();
    const seeded = new MemoryTarget();
    const [newest, older] = target.backups.map(
      ({ name }) => target.files.get(name) ?? new Uint8Array(0),
    );
    seeded.files
      .set("monday.snap", older ?? new Uint8Array(0))
      .set("b.snap", newest ?? new Uint8Array(0));
    const [one] = world.add(1, { backupTarget: seeded });
    await world.run(5000);
    expect(reasonsOf(one)).toEqual([expect.stringContaining("Leave only the one to begin from")]);
    seeded.files.delete("b.snap");
    await world.until(() => seeded.backups.length > 0 && one?.replica !== undefined, 100);
    expect([await world.read(one), seeded.files.has("monday.snap")]).toEqual(["a", true]);
  });

  test("a restore that a crash interrupts asks mayFound about the same origin", async () => {
    const { world, options } = await afterGroup();
    const asked: string[] = [];
    const mayFound = (origin: string) => asked.push(origin) > 1 || new Promise<boolean>(() => {});
    const { pid } = at(world.add(1, { ...options, mayFound }), 0);
    await world.until(() => asked.length > 0, 50);
    const [back] = await world.joined(1, { ...options, mayFound, disk: world.kill(pid).main });
    expect(asked).toEqual([back?.events[0]?.origin, back?.events[0]?.origin]);
  });

  test("a damaged claim only delays the founding", async () => {
    const { world, target, options } = await afterGroup();
    target.change(filesIn(await target.list()).claims[0]?.name, (bytes) => bytes.subarray(0, 20));
    const [one] = world.add(1, options);
    await world.run(25_000);
    expect(kindsOf(one)).toEqual([]);
    await world.until(() => one?.replica !== undefined, 200);
    expect(await world.read(one)).toBe("ab");
  });

  test.each([true, false])(
    "of two foundings at once only one takes place, with a backup: %s",
    async (has) => {
      const { world, target, options } = has ? await afterGroup() : backedUp();
      const waiting: (() => void)[] = [];
      target.before = (method) =>
        method === "create" ? new Promise((go) => void waiting.push(go)) : undefined;
      world.discover = () => [];
      const all = world.add(2, { ...options, expect: 1 });
      await world.until(() => waiting.length === 2, 50);
      target.repair();
      for (const go of waiting) go();
      await world.run(20_000);
      expect(all.flatMap(kindsOf)).toEqual(["founded", "joined"]);
      expect(all.flatMap(reasonsOf)).toContainEqual(
        expect.stringContaining("may still be running"),
      );
    },
  );

  test("a claim that arrives after its name has become free again counts for nothing", async () => {
    const { world, target, options } = await afterGroup();
    const far = new MemoryTarget(target.files);
    let arrive: (() => void) | undefined;
    far.before = async (method) => {
      if (method === "create" && !arrive) await new Promise<void>((go) => void (arrive = go));
    };
    world.discover = () => [];
    const [late] = world.add(1, { ...options, backupTarget: far });
    await world.until(() => arrive !== undefined, 50);
    const claim = claimNameOf(at(filesIn(await target.list()).claims, 0).number + 1);
    // The other group saves nothing, so only its claims show that it exists.
    target.before = (method, name) => {
      if (method === "create" && name.endsWith(".snap")) throw new Error("no room");
    };
    await world.joined(1, { ...options, expect: 1 });
    await world.until(() => !target.files.has(claim), 50);
    arrive?.();
    await world.run(100);
    expect([target.files.has(claim), kindsOf(late)]).toEqual([true, []]);
  });

  test("a founder that dies after its claim only delays the next, whatever its clock says", async () => {
    const { world, target, options } = await afterGroup();
    world.clock.setWall(86_400_000);
    const dying = at(world.add(1, options), 0);
    const claim = claimNameOf(at(filesIn(await target.list()).claims, 0).number + 1);
    target.before = () => (target.files.has(claim) ? new Promise(() => {}) : undefined);
    await world.until(() => target.files.has(claim), 50);
    world.kill(dying.pid);
    world.clock.setWall(-86_400_000);
    target.repair();
    expect(await world.read((await world.joined(1, options))[0])).toBe("ab");
  });
});

/** A group of one has saved `file` with "a", and has then written "b". It has ended, and left its `disk`. */
async function afterBadChange(name: string | undefined) {
  const { world, target, options } = backedUp();
  const one = at(await world.joined(1, { ...options, expect: 1 }), 0);
  await world.write(one, "a");
  await saved(world, target, one);
  const own = at(target.backups, 0).name;
  const file = [name ?? own, target.files.get(own) ?? expect.unreachable()] as const;
  await world.write(one, "b");
  return { world, file, options: { ...options, expect: 1 }, disk: world.kill(one.pid).main };
}

const isOfUnrestored = (reason: string): boolean => reason.includes("was not restored");

describe.for(["shop.snap", undefined])("going back to a backup that was renamed to %s", (name) => {
  test("an instance that still has its data goes on with that, and says so once", async () => {
    const { world, file, options, disk } = await afterBadChange(name);
    const backupTarget = new MemoryTarget(new Map([file]));
    const one = at(await world.joined(1, { ...options, backupTarget, disk }), 0);
    await saved(world, backupTarget, one);
    expect(await world.read(one)).toBe("ab");
    expect(reasonsOf(one)).toEqual([
      expect.stringContaining(`log_lost: ${file[0]} in the backup target was not restored`),
    ]);
  });

  test("a restore gets no such warning, and nor does the next restart", async () => {
    const { world, file, options } = await afterBadChange(name);
    const backupTarget = new MemoryTarget(new Map([file]));
    const one = at(await world.joined(1, { ...options, backupTarget }), 0);
    const disk = world.kill(one.pid).main;
    const [again] = await world.joined(1, { ...options, backupTarget, disk });
    await saved(world, backupTarget, again);
    expect(await world.read(again)).toBe("a");
    expect([one, again].flatMap(reasonsOf).filter(isOfUnrestored)).toEqual([]);
  });

  test("a rolling deploy restores nothing, and says so", async () => {
    const { world, file, options, disk } = await afterBadChange(name);
    const old = await world.joined(1, { ...options, disk });
    const backupTarget = new MemoryTarget(new Map([file]));
    const [next] = await world.joined(1, { ...options, backupTarget });
    await world.leave(old);
    await saved(world, backupTarget, next);
    expect(await world.read(next)).toBe("ab");
    expect(reasonsOf(next).filter(isOfUnrestored)).toHaveLength(1);
  });
});
