import type { Ticks } from "@quorate/core";
import { IdleGroup } from "./idle-group.ts";
import { IdleTicks } from "../time/idle-ticks.ts";
import type { TickSchedule } from "../time/idle.ts";
import { Ticker } from "../time/ticker.ts";
import type { Components } from "./components.ts";

/**
 * Passes ticks to the modules and to the core, and lets an idle group take fewer of them.
 *
 * While the disk is full (see `DiskGuard`), the core receives no ticks as long as nothing can be written, and
 * also for a while so that a replica with space can take over. Without ticks, a leader falls silent and a
 * follower does not campaign. Messages are still answered, unless the answer would promise something about
 * the disk.
 */
export class ReplicaTicks {
  /** Withholds ticks while the group is idle. Present only on a host. */
  readonly idleGroup: IdleGroup | undefined;
  readonly schedule: TickSchedule | undefined;
  readonly #components: Components;
  #ticker: Ticker | undefined;

  constructor(components: Components) {
    const { options, node } = components;
    this.#components = components;
    this.idleGroup = options.liveness && new IdleGroup(components, options.liveness);
    this.schedule = options.instance ? new IdleTicks(options, node) : this.idleGroup;
  }

  start(): void {
    const { options, loop } = this.#components;
    this.#ticker = new Ticker(
      options.clock,
      options.tickMs,
      options.tickCatchUpMax,
      (count, lateMs) => loop.resume(() => this.#onTicks(count, lateMs)),
    );
  }

  /**
   * Decides after each pass of the loop over the core's Readys when the next ticks come, and whether their timer
   * keeps the process alive.
   */
  adjust(): void {
    this.#ticker?.keepAlive(!this.#components.leadership.own.isAlone);
    if (this.schedule !== undefined) this.#ticker?.setStride(this.schedule.stride(this.#isCalm()));
  }

  stop(): void {
    this.#ticker?.stop();
    this.idleGroup?.stop();
  }

  #isCalm(): boolean {
    const { options, members } = this.#components;
    return options.instance?.isCalm?.() === true && members.change === undefined;
  }

  #onTicks(count: Ticks, lateMs: number): void {
    const { node, loop, background } = this.#components;
    const { network, state, disk, calls, gate, leadership, observer } = this.#components;
    leadership.leaderMonitor.onTicks(count);
    network.onTicks(count, this.#isCalm());
    disk.onTicks(count);
    background.checkWaits();
    state.lag.onTicks(count);
    calls.onTicks(lateMs);
    observer.onTicks(lateMs, loop.isDiskFull());
    gate?.onTicks();
    this.#components.keys.onTicks();
    this.#components.witnesses.onTicks(count);
    const unheld = this.schedule?.onTicks(count) ?? count;
    if (unheld === 0) calls.memory.onTicksHeld();
    if (!disk.guard.isAtRest) {
      leadership.own.onTicks(count, lateMs);
      const isHeld = leadership.own.isFrozen || leadership.turn?.holdsTick() === true;
      const passing = isHeld ? 0 : unheld;
      for (let tick = 0; tick < passing; tick++) node.tick();
      if (passing > 0) this.#components.witnesses.own?.campaignIfDue();
    }
    loop.wake();
  }
}
