import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { PoolWatch } from "./pool-watch.ts";

function watched(aheadCount: number) {
  const clock = new ManualClock();
  const probes: (() => void)[] = [];
  const watch = new PoolWatch({ clock, probe: (done) => probes.push(done), threadCount: () => 4 });
  watch.callCount = aheadCount;
  /** A write waits for a thread, and then for the disk. Returns what is reported at the end of the two. */
  const write = (poolMs: number, diskMs: number) => {
    clock.advance(250);
    const onEnded = watch.beforeWrite();
    clock.advance(poolMs);
    const waiting = watch.waitMs();
    probes.pop()?.();
    clock.advance(diskMs);
    onEnded?.();
    return [waiting, watch.waitMs()];
  };
  return { clock, watch, probes, write };
}

const nothing = [undefined, undefined];

test("a wait behind other work is reported while it lasts, and until a write is quick", () => {
  const { write } = watched(0);
  expect(write(2000, 1)).toEqual([2000, 2000]);
  expect(write(0, 1)).toEqual([2000, undefined]);
});

test("a wait is forgotten if no write follows", () => {
  const { clock, watch, write } = watched(0);
  write(2000, 1);
  clock.advance(5000);
  expect(watch.waitMs()).toBeUndefined();
});

test("a slow disk is not taken for a full pool, even if its calls fill the pool", () => {
  expect(watched(0).write(0, 9000)).toEqual(nothing);
  const { write } = watched(40);
  for (let count = 0; count < 3; count++) expect(write(10_000, 1000)).toEqual(nothing);
});

test("a disk that hangs is named, although the pool was full before", () => {
  const { clock, watch, probes, write } = watched(0);
  write(2000, 1);
  clock.advance(250);
  watch.beforeWrite();
  probes.pop()?.();
  clock.advance(5000);
  expect(watch.waitMs()).toBeUndefined();
});

test("behind many calls of our own, it takes two samples with a fast disk", () => {
  const { write } = watched(40);
  expect(write(2000, 1)).toEqual(nothing);
  expect(write(2000, 1)).toEqual([undefined, 2000]);
});

test("a busy log is sampled only four times a second", () => {
  const { clock, watch, probes } = watched(0);
  for (let count = 0; count < 100; count++) {
    watch.beforeWrite()?.();
    clock.advance(10);
  }
  expect(probes).toHaveLength(4);
});
