// @module-tag long
import { expect, test } from "vitest";
import { sized } from "../suite/effort.ts";
import { tryProbes } from "./boundaries.ts";
import { probes } from "./boundary-probes.ts";

const ofCore = probes.filter((probe) => /core|node/.test(probe.package));
const probed = await tryProbes(sized(ofCore, probes));

test.each(probed)("$probe.package $probe.what: refused by [$probe.refusedBy]", (one) => {
  expect(one.refusedBy).toEqual(one.probe.refusedBy);
});

test("every pure package is probed, with what it must not and with what it may do", () => {
  for (const name of [
    "core",
    "wire",
    "wal",
    "runtime",
    "typed",
    "host",
    "forming",
    "store",
    "coordinate",
    "sim",
  ]) {
    const own = probes.filter((probe) => probe.package === `@quorate/${name}`);
    expect(own.filter(({ refusedBy }) => refusedBy.length === 0).length).toBeGreaterThan(1);
    expect(own.filter(({ refusedBy }) => refusedBy.length > 0).length).toBeGreaterThan(20);
  }
});
