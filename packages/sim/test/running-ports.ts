// The simulator's ports without a world, for the suites that they share with the real ports.
import type { BackupTarget } from "@quorate/forming";
import type { NetworkHarness } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { Draw } from "../src/engine/draw.ts";
import { Trace } from "../src/engine/trace.ts";
import { SimulatedTarget } from "./services/platform/ports/backup-target.ts";
import { FrameNetwork } from "../src/whole/ports/frame-network.ts";
import type { NetworkDeps } from "../src/whole/ports/network-deps.ts";
import { TimedDisk } from "../src/whole/ports/timed-disk.ts";
import { type Life, Timeline } from "../src/whole/ports/timeline.ts";

export const aliveOn = (node: number): Life => ({ node, isAlive: true, isPaused: false });

/** Advances a timeline until `condition` holds, for at most a minute of simulated time. */
export function untilOf(timeline: Timeline): (condition: () => boolean) => Promise<void> {
  return async (condition) => {
    let ticks = 0;
    const tick = (): void => {
      ticks += 1;
      if (ticks < 60_000) timeline.add(1000, "world", tick);
    };
    tick();
    while (!condition()) {
      if (ticks >= 60_000) throw new Error(`never: ${condition.toString()}`);
      await timeline.advance();
    }
  };
}

const calmHost: NetworkDeps = {
  ids: [1, 2, 3],
  deadConnectionUs: 1000,
  connectUs: 100,
  lookupUs: 0,
  isNarrow: () => false,
  delay: () => 50,
  fate: () => undefined,
  sent: () => {},
  happened: () => {},
};

export async function simulatedNetworks(): Promise<NetworkHarness> {
  const timeline = new Timeline(new Trace(undefined));
  const network = new FrameNetwork(timeline, calmHost);
  return {
    network: (id) => network.network(aliveOn(id)),
    address: () => "",
    until: untilOf(timeline),
    close: async () => {},
  };
}

/** A disk whose time advances by itself: each call completes before the next one is examined. */
export function simulatedDisk(): TimedDisk {
  const timeline = new Timeline(new Trace(undefined));
  const host = {
    latency: (): number => {
      // The call is added after this function returns, and can then be awaited.
      void Promise.resolve().then(() => timeline.advance());
      return 5;
    },
    before: (): undefined => undefined,
    after: (): void => {},
  };
  return new TimedDisk(new MemoryDisk(), timeline, aliveOn(1), host);
}

/** A target whose time advances while a call is under way. */
export function simulatedTarget(): BackupTarget {
  const timeline = new Timeline(new Trace(undefined));
  const observer = { stored() {}, removed() {}, torn() {}, emptied() {}, copied() {} };
  const target = new SimulatedTarget(timeline, new Draw(1, 1), observer, "").portOf(aliveOn(1));
  const done = async <Result>(call: Promise<Result>): Promise<Result> => {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => (isSettled = true));
    await untilOf(timeline)(() => isSettled);
    return call;
  };
  return {
    list: () => done(target.list()),
    read: (...args) => done(target.read(...args)),
    create: (...args) => done(target.create(...args)),
    remove: (name) => done(target.remove(name)),
  };
}
