// An instance of a group that forms itself, behind a link.
import { innerOf } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { encodePlainCommand } from "@quorate/store";
import { expect, test } from "vitest";
import { Stores } from "../../store/test/instances.ts";
import { type LinkedStore, openLinked, platformOf } from "./linked-stores.ts";

function open(world: Stores, address: string, expect = 1): Promise<LinkedStore> {
  return openLinked(platformOf(world.clock, new SeededRandom(1)), (program, { onInstance }) => {
    const { instance } = world.spawn({ ...program, tickMs: 250, address, expect });
    onInstance(instance);
    return instance.joined;
  });
}

test("an instance refuses a proposal that was made for the group which it has left since", async () => {
  const world = new Stores();
  await world.ready(3);
  const { discover } = world;
  world.split(["apart:7001"]);
  world.discover = (asker) => (asker === "apart:7001" ? [asker] : discover(asker));
  const { replica, far, pair } = await world.done(open(world, "apart:7001"));
  const resume = pair.toApplication.stall();
  world.discover = discover;
  world.split([]);
  await world.until(() => innerOf(far.replica).life?.originCount === 2, 50);
  const command = encodePlainCommand({ kind: "delete", key: Uint8Array.of(1) });
  const late = replica.propose(command);
  resume();
  await expect(world.done(late)).rejects.toThrow("has joined another group meanwhile");
  expect([innerOf(replica).life?.originCount, replica.id]).toEqual([2, far.replica.id]);
  await world.done(replica.propose(command));
});

test("an instance stops the application's jobs when it finishes", async () => {
  const world = new Stores();
  const { store, connection } = await world.done(open(world, "alone:7001"));
  let runCount = 0;
  store.schedule("1000", "job", () => (runCount += 1));
  await world.until(() => runCount > 0);
  await world.done(connection.depart("finish"));
  const count = runCount;
  await world.run(5000);
  expect(runCount).toBe(count);
});
