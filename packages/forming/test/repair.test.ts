import { expect, test } from "vitest";
import { turnBitOf } from "../../runtime/test/rot.ts";
import { replicaOf, World } from "./world.ts";

test("an instance of a group that forms itself says once that it waits for a repair", async () => {
  const world = new World();
  const [first, , last] = await world.joined(3);
  if (last === undefined) throw new Error("there are three");
  await world.write(first, "precious");
  await world.write(first, " and more");
  await world.run(1000);
  const { id } = replicaOf(last);
  const disk = world.kill(last.pid).main;
  await turnBitOf(disk, "precious");
  const [again] = await world.joined(1, { address: last.address, disk });
  expect(await world.read(again)).toBe("precious and more");
  expect(again?.warnings.map(({ message }) => message)).toEqual([
    expect.stringMatching(`^corrupt: the log of node ${id} is damaged .* its start waits until`),
  ]);
});
