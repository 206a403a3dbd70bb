import { expect, test } from "vitest";
import { Roster } from "./roster.ts";

test.each(["abc", "acb", "bac", "bca", "cab", "cba"])("items leave in the order %s", (order) => {
  const roster = new Roster<{ name: string }>();
  const removers = new Map(["a", "b", "c"].map((name) => [name, roster.add({ name })]));
  const names = (): string[] => roster.all().map(({ name }) => name);
  for (const name of order) {
    const remove = removers.get(name);
    removers.delete(name);
    expect([remove?.(), remove?.()]).toEqual([true, false]);
    expect([names(), roster.size]).toEqual([[...removers.keys()], removers.size]);
  }
  roster.add({ name: "d" });
  expect(names()).toEqual(["d"]);
});
