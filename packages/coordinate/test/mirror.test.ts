import { inspect } from "node:util";
import { at, type RaftError } from "@quorate/core";
import type { Clock } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import type { RawStore, RawWatch } from "@quorate/store";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { backUp, restore } from "../../store/test/backups.ts";
import { Stores } from "../../store/test/instances.ts";
import { Members } from "../../store/test/members.ts";
import { storeOn } from "../src/facade/view.ts";

/** A program whose calls go to `link.raw`. While `link.isDeaf`, its watches lose what they would report. */
function program(clock: Clock, raw: RawStore) {
  const link = { raw, isDeaf: false, scanCount: 0 };
  const warnings: RaftError[] = [];
  const own: Partial<RawStore> = {
    scan(...given) {
      link.scanCount += 1;
      return link.raw.scan(...given);
    },
    async watch(...given) {
      const watch = await link.raw.watch(...given);
      const next: RawWatch["next"] = async () => {
        const [outcome] = await Promise.allSettled([watch.next()]);
        if (link.isDeaf) await new Promise(() => {});
        if (outcome.status === "rejected") throw outcome.reason;
        return outcome.value;
      };
      return { revision: watch.revision, next, close: () => watch.close() };
    },
  };
  const get = (_: unknown, name: "range"): unknown => own[name] ?? link.raw[name].bind(link.raw);
  const platform = {
    clock,
    random: new SeededRandom(1),
    encodeText: String,
    decodeText: (bytes: unknown) => String(bytes).replaceAll("\xff", "\ufffd"),
    newAbortController: () => new AbortController(),
    warn: (error: RaftError) => void warnings.push(error),
  };
  const store = storeOn(platform, new Proxy(own, { get }) as RawStore);
  return { store, link, told: () => warnings.splice(0).map(({ message }) => message) };
}

/** A group of `ids`, a program with a mirror of `f/` that has `a`, and another that writes. */
async function mirrored(ids = [1], bytesMax?: number) {
  const members = new Members(undefined, ids);
  for (const id of ids) await members.start(id);
  await members.until(() => members.all.every(({ store }) => store.revision > 0));
  const raw = (ids.length === 1 ? members.leader : members.followers[0]).store;
  const reader = program(members.clock, raw);
  const writer = program(members.clock, members.leader.store).store;
  await members.done(writer.put("f/a", 1));
  const mirror = await members.done(reader.store.mirror("f/", { bytesMax }));
  const shown = (): unknown => Object.fromEntries(mirror);
  return { members, ...reader, writer, mirror, shown };
}

test("what cannot be decoded is left out, and said once", async () => {
  const { members, store, mirror, shown, told } = await mirrored();
  const heard: unknown[] = [];
  mirror.onChange((keys) => heard.push(...keys));
  const put = (key: string | Uint8Array, text: string) =>
    members.done(store.as("text").put(key, text));
  await put("f/a", "dark");
  await put("f/a", "light");
  await put("f/b", "2");
  expect([shown(), heard, mirror.isCurrent]).toEqual([{ b: 2 }, ["a", "b"], true]);
  expect(told()).toEqual([
    expect.stringMatching(/"f\/" leaves out a key: .*"f\/a": it is not JSON/),
  ]);
  expect([...(await members.done(store.mirror("f/a")))]).toEqual([]);
  expect(told()).toHaveLength(1);
  await put("f/a", '"dark"');
  await put(Uint8Array.of(0x66, 0x2f, 0xff), "1");
  expect([shown(), told()]).toEqual([{ a: "dark", b: 2 }, [expect.stringMatching(/not UTF-8/)]]);
  for (let count = 0; count < 20; count++) await put(`f/many${count}`, "dark");
  expect(told()).toHaveLength(4);
});

test("a listener that fails stops neither the mirror nor other listeners", async () => {
  const { members, store, mirror, told } = await mirrored();
  const heard: unknown[] = [];
  const stop = mirror.onChange(() => JSON.parse("{") as unknown);
  mirror.onChange(() => heard.push(mirror.get("a")));
  await members.done(store.put("f/a", 2));
  stop();
  await members.done(store.put("f/a", 3));
  expect([heard, told()]).toEqual([[2, 3], [expect.stringMatching(/a listener that failed/)]]);
});

longTest("one that is cut off says so once, and catches up over a compaction", async () => {
  const { members, writer, mirror, shown, told, link } = await mirrored([1, 2, 3]);
  const heard: unknown[] = [];
  mirror.onChange((keys) => heard.push(keys));
  const { id } = members.followers[0];
  members.hub.isolate(id);
  // oxlint-disable-next-line unicorn/no-thenable -- not a function
  await members.done(writer.transaction({ then: [{ delete: "f/a" }, { put: "f/b", value: 2 }] }));
  await members.done(writer.compact((await members.done(writer.put("other", 1))).revision));
  await members.run(5000);
  expect([mirror.isCurrent, told()]).toEqual([true, []]);
  await members.run(25_000);
  expect([shown(), mirror.isCurrent]).toEqual([{ a: 1 }, false]);
  expect(told()).toEqual([
    expect.stringMatching(/"f\/" gets no updates.*\w[.?] Check that a majority/),
  ]);
  await members.done(members.leader.replica.snapshot());
  members.hub.rejoin(id);
  await members.until(() => mirror.isCurrent);
  expect([shown(), heard, told(), link.scanCount]).toEqual([{ b: 2 }, [["a", "b"]], [], 2]);
});

test("checks read no keys while the watch works, and all once it is silent", async () => {
  const { members, writer, mirror, shown, link } = await mirrored();
  for (const key of ["f/b", "other", "f/c"]) await members.done(writer.put(key, 2));
  await members.done(writer.delete("f/c"));
  const { revision } = await members.done(writer.put("other", 3));
  await members.run(5000);
  expect([mirror.revision, link.scanCount]).toEqual([revision, 1]);
  link.isDeaf = true;
  await members.done(writer.delete("f/a"));
  await members.until(() => link.scanCount === 2);
  expect(shown()).toEqual({ b: 2 });
});

test("a write that its mirror does not show in time succeeds, and the mirror says so", async () => {
  const { members, store, mirror, link } = await mirrored();
  link.isDeaf = true;
  await members.done(store.put("other", 2));
  expect(mirror.isCurrent).toBe(true);
  const startMs = members.clock.now();
  await members.done(store.put("f/a", 2, { timeoutMs: 300 }));
  expect(members.clock.now() - startMs).toBeLessThan(400);
  expect([mirror.get("a"), mirror.isCurrent]).toEqual([1, false]);
  await members.until(() => mirror.isCurrent);
  expect(mirror.get("a")).toBe(2);
});

test("the reads of one that outgrows its limit throw, until the keys fit again", async () => {
  const { members, store, mirror, shown, told, link } = await mirrored([1], 1000);
  const heard: unknown[] = [];
  mirror.onChange((keys) => heard.push([keys, mirror.get("a")]));
  expect(shown()).toEqual({ a: 1 });
  const large = { put: "f/large", value: "x".repeat(1000) };
  // oxlint-disable-next-line unicorn/no-thenable -- not a function
  await members.done(store.transaction({ then: [{ put: "f/a", value: 2 }, large] }));
  for (const read of [shown, () => mirror.get("a"), () => mirror.has("a"), () => mirror.size]) {
    expect(read).toThrow(/^too_large: .*"f\/".*raise bytesMax/);
  }
  expect([mirror.isCurrent, inspect(mirror)]).toEqual([false, expect.stringMatching(/bytesMax/)]);
  await members.run(40_000);
  expect(shown).toThrow("too_large");
  expect(told()).toEqual([expect.stringMatching(/^too_large: .*reads throw.*raise bytesMax/)]);
  const { scanCount } = link;
  await members.run(60_000);
  expect(link.scanCount - scanCount).toBeLessThanOrEqual(2);
  await members.done(store.delete("f/large"));
  await members.until(() => mirror.isCurrent);
  expect([shown(), heard]).toEqual([{ a: 2 }, [[["a"], 2]]]);
});

test("one that is too large only for a moment recovers within seconds", async () => {
  const { members, writer, shown } = await mirrored([1], 1000);
  for (let round = 0; round < 4; round++) {
    await members.done(writer.put("f/large", "x".repeat(1000)));
    await members.run(100);
    expect(shown).toThrow("too_large");
    await members.done(writer.delete("f/large"));
    await members.run(4000);
    expect(shown()).toEqual({ a: 1 });
  }
});

test.each([false, true])("it follows a restore, and its watch is silent: %s", async (isDeaf) => {
  const { members, writer, mirror, shown, link } = await mirrored([1, 2, 3]);
  const backup = await backUp(members);
  const { revision } = await members.done(writer.put("f/a", 2));
  await members.until(() => mirror.get("a") === 2);
  link.isDeaf = isDeaf;
  const restored = await restore(members, backup);
  link.raw = at(restored.all, 0).store;
  await restored.until(() => mirror.revision > revision);
  expect(shown()).toEqual({ a: 1 });
});

test("it follows an empty store that takes the place of its own", async () => {
  const { members, mirror, link } = await mirrored();
  link.isDeaf = true;
  const empty = new Members(members.clock, [1]);
  link.raw = (await empty.start(1)).store;
  await empty.until(() => mirror.size === 0);
  expect(mirror.revision).toBe(1);
});

longTest("it follows its instance into another group, at a later revision", async () => {
  const world = new Stores();
  const { older, younger } = await world.twoGroups();
  const { store } = program(world.clock, younger.store);
  await world.done(program(world.clock, older.store).store.put("f/older", 1));
  await world.done(store.put("f/younger", 1));
  const mirror = await world.done(store.mirror("f/"));
  const { revision } = mirror;
  const heard: unknown[] = [];
  mirror.onChange(() => heard.push([[...mirror.keys()], mirror.revision > revision]));
  world.split([]);
  await world.until(() => heard.length > 0 && mirror.isCurrent, 50);
  expect(heard).toEqual([[["older"], true]]);
});

longTest("a program that keeps making mirrors is stopped", async () => {
  const { members, store, mirror } = await mirrored();
  await members.done(Promise.all(Array.from({ length: 999 }, () => store.mirror("none"))));
  await expect(store.mirror("none")).rejects.toMatchObject({ code: "busy" });
  mirror.close();
  await members.done(store.mirror("none"));
});
