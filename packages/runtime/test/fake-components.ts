import type { Timer } from "../src/api/ports.ts";
import type { Components } from "../src/loop/components.ts";
import { ManualClock } from "../src/testing/manual-clock.ts";
import { BackgroundTasks } from "../src/time/background.ts";

/** Any part of `T`, at any depth, also in the results of its functions. */
export type Partly<T> = T extends (...given: infer Given) => infer Result
  ? (...given: Given) => Partly<Result>
  : T extends object
    ? { [Key in keyof T]?: Partly<T[Key]> }
    : T;

/**
 * Returns the `Components` for the test of one component, with only what the test gives, a clock and background
 * tasks. The loop runs all work at once. If the component calls anything else, it throws a `TypeError`.
 */
export function fakeComponents(given: Partly<Components>): Components {
  const clock = (given.clock ?? new ManualClock()) as Components["clock"];
  const run = (work: () => void): void => work();
  const after = (ms: number, work: () => void): Timer =>
    clock.setTimer(ms, () => loop.resume(work));
  const loop = {
    wake() {},
    resumeTicks() {},
    resume: run,
    resumeAtOnce: run,
    after,
    ...given.loop,
  };
  const { tickMs = 100, electionTimeoutTicks = 10 } = given.options ?? {};
  const options = { clock, electionTimeoutMs: tickMs * electionTimeoutTicks, ...given.options };
  return { background: new BackgroundTasks(clock), ...given, options, clock, loop } as Components;
}
