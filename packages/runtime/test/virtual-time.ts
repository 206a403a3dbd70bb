import { setImmediate } from "node:timers/promises";
import { assert } from "@quorate/core";
import type { ManualClock } from "../src/testing/manual-clock.ts";

/** A world in one thread, whose clock moves only while a test waits for something. */
export class VirtualTime {
  readonly clock: ManualClock;

  constructor(clock: ManualClock) {
    this.clock = clock;
  }

  /** Lets time pass until `call` has settled. */
  async done<Result>(call: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => (isSettled = true));
    await this.until(() => isSettled);
    return call;
  }

  async run(ms: number, stepMs?: number): Promise<void> {
    const end = this.clock.now() + ms;
    await this.until(() => this.clock.now() >= end, stepMs);
  }

  async until(condition: () => boolean, stepMs = 10): Promise<void> {
    for (const end = this.clock.now() + 300_000; ; this.clock.advance(stepMs)) {
      do {
        this.clock.runDeferred();
        await setImmediate();
      } while (this.clock.hasDeferred);
      if (condition()) return;
      assert(this.clock.now() < end, "it happens within five minutes");
    }
  }
}
