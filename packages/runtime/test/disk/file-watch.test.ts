// When a running replica checks its files, and what it does without proof that they were deleted.
import { at } from "@quorate/core";
import { describe, expect, test } from "vitest";
import { DeletableDisk } from "../deletable-disk.ts";
import { findingsOf, Scene, segmentsOf, stateOf } from "./deletion-scene.ts";

describe("without proof, a member goes on", () => {
  test("and warns until its directory is moved back", async () => {
    const scene = await Scene.of(1);
    const disk = scene.disk(1);
    disk.atPath = undefined;
    expect(await scene.writeFor(5000)).toHaveLength(25);
    expect(findingsOf(scene.cluster.node(1))).toEqual(["warning log_files_missing"]);
    disk.atPath = disk;
    await scene.cluster.run(1100);
    expect(findingsOf(scene.cluster.node(1))).toEqual([]);
  });

  test("if another log has taken the place of its directory", async () => {
    const [scene, other] = [await Scene.of(1), await Scene.of(1)];
    await scene.cluster.done(scene.cluster.node(1).replica.snapshot());
    scene.disk(1).atPath = other.disk(1);
    expect(await scene.writeFor(5000)).toHaveLength(25);
    expect(findingsOf(scene.cluster.node(1))).toEqual(["warning log_files_missing"]);
  });

  test.for(["counts nothing", "fails"] as const)("in silence, if stat %s", async (stat) => {
    const disk = Object.assign(new DeletableDisk(), { stat });
    const scene = await Scene.of(1, () => ({ disk }));
    expect(await scene.writeFor(5000)).toHaveLength(25);
    expect(findingsOf(scene.cluster.node(1))).toEqual([]);
  });

  test("in silence, while it removes and reuses files by itself", async () => {
    const scene = await Scene.of(3, () => ({ snapshotEveryCount: 4, snapshotTailCount: 0 }));
    for (let round = 0; round < 20; round++) {
      expect(await scene.writeFor(600, 1, 5000)).toHaveLength(3);
      expect(scene.cluster.nodes.flatMap(findingsOf)).toEqual([]);
    }
    expect(segmentsOf(scene.disk(1))[0]).not.toMatch(/^0+1\./);
  });
});

test("an idle group checks nothing, and a busy one once a second", async () => {
  const scene = await Scene.of(3);
  const counts = (): number[] => [1, 2, 3].map((id) => scene.disk(id).statCount);
  const before = counts();
  await scene.cluster.run(20_000, 100);
  expect(counts()).toEqual(before);
  await scene.writeFor(5000);
  expect(counts().every((count, place) => count - at(before, place) <= 5)).toBe(true);
});

test("no write waits for a check that hangs, and close waits for half a minute", async () => {
  const scene = await Scene.of(1);
  const member = scene.cluster.node(1);
  scene.disk(1).stat = "hangs";
  expect(await scene.writeFor(5000)).toHaveLength(25);
  void member.replica.close();
  await scene.cluster.within(31_000, () => stateOf(member) === "closed", 500);
});
