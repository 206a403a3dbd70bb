// A semaphore with callers in several processes, and what may happen to them.
import { at } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { expect } from "vitest";
import { storeOn } from "../src/facade/view.ts";
import type { Lock } from "../src/locks/coordination.ts";
import { type Holder, Holders } from "./holders.ts";

interface Call {
  readonly process: Holder;
  readonly aborter: AbortController;
  lock?: Lock;
  error?: unknown;
}

/** One semaphore with its calls, which are numbered in the order in which they were made. */
export async function semaphore(holders: number) {
  const world = await Holders.ready();
  const { members } = world;
  const calls: Call[] = [];
  const dead = new Set<Holder>();
  /** The numbers of the calls that hold a place, by their own belief. */
  const held = (): number[] =>
    calls.flatMap(({ lock, process }, number) =>
      !dead.has(process) && lock?.signal.aborted === false ? [number] : [],
    );
  let heldCountMax = 0;
  const ask = (process: Holder): void => {
    const call: Call = { process, aborter: new AbortController() };
    calls.push(call);
    process.lock("x", { holders, timeoutMs: Infinity, signal: call.aborter.signal }).then(
      (lock) => {
        call.lock = lock;
        heldCountMax = Math.max(heldCountMax, held().length);
      },
      (error: unknown) => (call.error = error),
    );
  };
  const settle = async (ms = 40): Promise<number[]> => {
    await members.run(ms);
    expect(heldCountMax).toBeLessThanOrEqual(holders);
    return held();
  };
  return {
    world,
    calls,
    ask,
    settle,
    async askInTurn(...processes: Holder[]): Promise<void> {
      for (const process of processes) {
        ask(process);
        await settle();
      }
    },
    /** Releases these calls, or lets them give up. */
    end(...numbers: number[]): void {
      for (const { lock, aborter } of numbers.map((number) => at(calls, number))) {
        if (lock === undefined) aborter.abort();
        else void lock.release();
      }
    },
    kill(process: Holder): void {
      dead.add(process);
      process.kill();
    },
  };
}

/** Returns how the process with a name opens its store. */
type Versions = (name: string) => typeof storeOn;

/** The processes `a` to `d` run on machines of their own, so only the end of a lease shows a death. */
export async function mixed(holders: number, versions: Versions = () => storeOn) {
  const pool = await semaphore(holders);
  const start = (name: string): Holder => pool.world.start(name, false, versions(name));
  return { a: start("a"), b: start("b"), c: start("c"), d: start("d"), ...pool };
}

/** Events after which every free place must be filled in order. Only the last uses its seed. */
export const scenarios = Object.entries<(seed: number, versions?: Versions) => Promise<void>>({
  async "several holders expire at once"(_, versions) {
    const { a, b, c, d, askInTurn, kill, settle } = await mixed(4, versions);
    await askInTurn(a, a, a, d, b, c, b, c, b);
    kill(a);
    expect(await settle(11_000)).toEqual([3, 4, 5, 6]);
  },

  async "a waiter gives up as it is woken"(_, versions) {
    const { a, b, c, askInTurn, end, settle } = await mixed(3, versions);
    await askInTurn(a, a, a, b, c, b, c);
    b.delayMs = 100;
    end(0);
    await settle(150);
    end(3);
    b.delayMs = 0;
    expect(await settle(300)).toEqual([1, 2, 4]);
    end(1);
    expect(await settle()).toEqual([2, 4, 5]);
  },

  async "a waiter dies as it is woken"(_, versions) {
    const { a, b, c, d, askInTurn, end, kill, settle } = await mixed(3, versions);
    await askInTurn(a, a, a, b, c, d, c);
    end(0);
    kill(b);
    end(1, 2);
    // Until its lease ends, the dead waiter has one place, and keeps nobody from the others.
    expect(await settle()).toEqual([4, 5]);
    expect(await settle(11_000)).toEqual([4, 5, 6]);
  },

  async "all waiters just ahead give up"(_, versions) {
    const { a, b, c, askInTurn, end, settle } = await mixed(2, versions);
    await askInTurn(a, a, b, b, b, b, c);
    end(2, 3, 4, 5);
    expect(await settle()).toEqual([0, 1]);
    end(1);
    expect(await settle()).toEqual([0, 6]);
  },

  async "callers come, release and give up at random"(seed, versions) {
    const random = new SeededRandom(seed);
    const below = (count: number): number => random.uint32() % count;
    const holders = 2 + (seed % 4);
    const { a, b, c, d, calls, askInTurn, end, settle } = await mixed(holders, versions);
    const queue: number[] = [];
    for (let step = 0; step < 12; step++) {
      for (let count = below(7); count > 0; count--) {
        queue.push(calls.length);
        await askInTurn(at([a, b, c, d], below(4)));
      }
      for (let count = Math.min(below(6), queue.length); count > 0; count--) {
        end(...queue.splice(below(queue.length), 1));
      }
      expect(await settle()).toEqual(queue.slice(0, holders));
    }
  },
});
