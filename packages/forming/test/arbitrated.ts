import { at, expected } from "@quorate/core";
import { expect } from "vitest";
import type { Chosen } from "./instances.ts";
import { MemoryTarget } from "./memory-target.ts";
import { type Process, replicaOf, World } from "./world.ts";

type Options = Partial<Chosen<undefined, string>>;

/** A claim holds for 6 s, and lapses after 12 s. */
export const lossWaitMs = 12_000;

/** Three voters have written "a". Each process has its own way to the target. */
export async function group(chosen: Options = {}) {
  const [world, target] = [new World(), new MemoryTarget()];
  const ways = new Map<Process, MemoryTarget>();
  const add = (more: Options = {}): Process => {
    const backupTarget = new MemoryTarget(target.files);
    const one = at(
      world.add(1, {
        backupTarget,
        onLoss: "auto",
        lossWaitMs,
        backupIntervalMs: 2000,
        ...chosen,
        ...more,
      }),
      0,
    );
    ways.set(one, backupTarget);
    return one;
  };
  const wayOf = (one: Process): MemoryTarget => ways.get(one) ?? expect.unreachable();
  const ready = (some: readonly Process[]) =>
    world.until(() => some.every((one) => one.replica), 100);
  const started = [add(), add(), add()];
  await ready(started);
  const leads = (one: Process): number => Number(replicaOf(one).status().role === "leader");
  const all = started.toSorted((one, other) => leads(other) - leads(one));
  await world.write(all[0], "a");
  /** Returns the code with which a write fails, or "ok". */
  const attempt = (one: Process): Promise<string> =>
    world.done(
      replicaOf(one)
        .propose("x", { timeoutMs: 300 })
        .then(
          () => "ok",
          (error: unknown) => expected(error).code,
        ),
    );
  const [leader, second, third] = [at(all, 0), at(all, 1), at(all, 2)];
  return { world, target, add, wayOf, ready, attempt, all, leader, second, third };
}
