import type { StateMachine } from "@quorate/runtime";
import { ManualClock } from "@quorate/runtime/testing";
import { expect, test } from "vitest";
import { Instances } from "../../forming/test/instances.ts";
import { MemoryTarget } from "../../forming/test/memory-target.ts";
import { ReplicaWarnings } from "../src/replica/warnings.ts";

const stateMachine: StateMachine<undefined, undefined> = {
  apply: (entries) => entries.map(() => new Uint8Array(0)),
  query: () => undefined,
  snapshots: { kind: "memory", save: () => [], restore: async () => {} },
};

test("an instance prints nothing during a deploy, and each loss after it once", async () => {
  const looks = new ManualClock();
  const world = new Instances();
  const options = { stateMachine, backupTarget: new MemoryTarget(), onLoss: "auto" } as const;
  const join = async (count: number) => {
    const all = Array.from({ length: count }, () => world.spawn(options));
    for (const { instance, warnings } of all) {
      new ReplicaWarnings((error) => warnings.push(error), looks).watch(
        await world.done(instance.joined),
      );
    }
    return all;
  };
  const run = async (seconds: number): Promise<void> => {
    for (let count = 0; count < seconds; count++) {
      const endMs = world.clock.now() + 1000;
      await world.until(() => world.clock.now() >= endMs, 100);
      looks.advance(1000);
    }
  };
  const old = await join(3);
  const [first, second, last] = await join(3);
  if (!first || !second || !last) throw new Error("three have joined");
  const told = (): string[] => last.warnings.splice(0).map(({ message }) => message);
  await run(20);
  await world.done(Promise.all(old.map(({ instance }) => instance.close())));
  await run(20);
  expect(told()).toEqual([]);

  world.kill(first.pid);
  await run(120);
  expect(told()).toEqual([
    expect.stringMatching(/would stop the group.*Start another instance\.$/),
  ]);
  world.kill(second.pid);
  await run(50);
  expect(told()).toEqual([
    expect.stringMatching(/has no leader.*take over by themselves in about/),
  ]);
  await run(25);
  expect(told()).toEqual([expect.stringMatching(/this instance continues it as .* may be lost$/)]);
});
