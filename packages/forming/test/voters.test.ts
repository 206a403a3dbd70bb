import { RaftError } from "@quorate/core";
import { expect, test } from "vitest";
import { longTest } from "../../../scripts/suite/effort.ts";
import { replicaOf, World } from "./world.ts";

longTest(
  "a learner that may not vote is not ready, is passed over, and holds up no leaver",
  async () => {
    const world = new World();
    const companion = {
      start: () => {},
      answer: async () => new Uint8Array(0),
      stop: () => {},
      checkVoter: (id: number) =>
        id === 4 ? new RaftError("unsupported_version", "it is too old") : undefined,
    };
    const old = await world.joined(3, { companion });
    const [unfit] = world.add(1, { companion });
    await world.run(25_000);
    expect(unfit?.replica).toBeUndefined();
    expect(unfit?.warnings[0]?.reason).toContain("its version is too old");
    const [fit] = await world.joined(1, { companion });
    await world.run(100);
    expect(await world.leave(old)).toBeLessThan(1000);
    expect(replicaOf(fit).status().voters).toEqual([5]);
  },
);

longTest(
  "leavers wait for a voter that is cut off for a moment, and the group lives on",
  async () => {
    const world = new World();
    const all = await world.joined(3);
    const [staying] = all.filter((one) => replicaOf(one).status().role !== "leader");
    await world.write(staying, "a");
    world.split([staying?.address ?? ""]);
    await world.run(1500);
    const stopping = Promise.all(
      all.flatMap((one) => (one === staying ? [] : one.instance.close())),
    );
    await world.run(1000);
    world.split([]);
    await world.done(stopping);
    await world.write(staying, "b");
    expect(await world.read(staying)).toBe("ab");
  },
);

test("one of two voters does not leave with its vote because their link is down for a moment", async () => {
  const world = new World();
  const [leaver, staying] = await world.joined(2, { expect: 2 });
  world.split([staying?.address ?? ""]);
  const stopping = leaver?.instance.close();
  await world.run(1500);
  world.split([]);
  await world.done(Promise.resolve(stopping));
  await world.write(staying, "a");
  expect(await world.read(staying)).toBe("a");
});

test("two newcomers that die at once do not take down a service of one instance", async () => {
  const world = new World();
  const [single] = await world.joined(1, { expect: 1 });
  const newcomers = await world.joined(2, { expect: 1 });
  await world.run(500);
  for (const { pid } of newcomers) world.kill(pid);
  await world.write(single, "a");
  expect(await world.read(single)).toBe("a");
});
