import { describe, expect, test } from "vitest";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { addressOf, placeOf } from "./address.ts";
import { opened } from "./files.ts";
import { packed, unpacked } from "./packing.ts";

const place = (hash: string) => placeOf(new URLSearchParams(hash));

describe("placeOf", () => {
  test.each([
    ["nodes=3", { kind: "group", size: 3, seed: 1, preVote: false }],
    ["nodes=7&seed=9&pre-vote=on", { kind: "group", size: 7, seed: 9, preVote: true }],
    ["seed=0", { kind: "core-seed", seed: 0, flaw: "none" }],
    ["seed=4&level=core&flaw=lying-disk", { kind: "core-seed", seed: 4, flaw: "lying-disk" }],
    ["seed=4&level=whole&service=store", { kind: "whole-seed", seed: 4, service: "store" }],
  ])("finds the origin of %s", async (hash, origin) => {
    expect(await place(hash)).toEqual({ origin, edits: [], position: undefined });
  });

  test("reads what addressOf writes", async () => {
    const edits = [
      { at: 4, act: "drop", target: 12 },
      { at: 5, act: "client", target: 0 },
    ] as const;
    const address = addressOf(new URLSearchParams("story=lease&at=1&do=1cut1"), edits, 70);
    expect(address).toBe("#story=lease&do=4drop12-5client0&at=70");
    expect(await place(address.slice(1))).toEqual({
      origin: { kind: "story", name: "lease" },
      edits,
      position: 70,
    });
  });

  test.each([
    ["nodes=8", /nodes is "8", must be an integer from 3 to 7/],
    ["seed=1e3", /seed is "1e3"/],
    ["seed=1&level=half", /must be one of core, whole/],
    ["nodes=3&do=4dro", /do has "4dro"/],
    ["nodes=3&do=4cut1-4cut2", /out of order/],
    ["nodes=3&at=-1", /at is "-1"/],
    ["scenario=!", /cut short/],
  ])("refuses %s", async (hash, reason) => {
    await expect(place(hash)).rejects.toThrow(reason);
  });
});

longTest("unpacked refuses what is cut short, or unfolds without end", async () => {
  const letters = await packed("§5.2 ".repeat(100));
  expect(await unpacked(letters)).toBe("§5.2 ".repeat(100));
  await expect(unpacked(letters.slice(0, -4))).rejects.toThrow(/cut short/);
  await expect(unpacked(await packed(" ".repeat(17 * 2 ** 20)))).rejects.toThrow(/too long/);
});

describe("opened", () => {
  const scenario = "# seed 5\r\nlevel core\r\nnode n1 simple memory\r\n";

  test.each([
    ["UTF-8 with a mark", Buffer.from(`\uFEFF${scenario}`)],
    ["UTF-16", Buffer.from(`\uFEFF${scenario}`, "utf16le")],
    ["UTF-16 without a mark", Buffer.from(scenario, "utf16le")],
    ["UTF-16, big-endian", Buffer.from(`\uFEFF${scenario}`, "utf16le").swap16()],
  ])("puts a scenario in %s into an address", async (_, bytes) => {
    const parameters = (await opened(new Blob([bytes]))) as URLSearchParams;
    expect((await placeOf(parameters)).origin).toEqual({ kind: "scenario", text: scenario });
  });

  test.each([
    [" 17\n", "seed=17&level=core"],
    ["seed 17: Violation: I1: two leaders\nnode 1 leads", "seed=17&level=core"],
    [
      "npm run sim -- --level whole --service store --seed 3 --print",
      "seed=3&level=whole&service=store",
    ],
    [
      '{"level":"core","seed":1}\r\n{"level":"whole","seed":2,"what":"x"}\r\n',
      "seed=2&level=whole",
    ],
  ])("finds the seed in %j", async (text, address) => {
    expect((await opened(new Blob([text]))) as URLSearchParams).toEqual(
      new URLSearchParams(address),
    );
  });

  test.each(["", "hello", "\0\0\0"])("says what it takes instead of %j", async (text) => {
    await expect(opened(new Blob([text]))).rejects.toThrow(/no flight record/);
  });
});
