import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";

async function measure(way: string): Promise<{ mebibytes: number; counts: number[] }> {
  const script = new URL("watch-memory-child.mjs", import.meta.url);
  const args = [way, testProcesses().directory(), ...(await freeAddresses(1))];
  const line = await testProcesses()
    .node(["--expose-gc", script, ...args])
    .printed(/^(\{.*\})\n/m);
  return JSON.parse(line) as { mebibytes: number; counts: number[] };
}

test.each(["member", "thread", "client"])(
  "60 watches of a %s hold the delete of 10,000 keys only once",
  async (way) => {
    const { mebibytes, counts } = await measure(way);
    expect(mebibytes).toBeLessThan(16);
    expect(counts).toEqual([10_000]);
  },
);

test("20 clients of etcd's API that stop reading hold the delete of 10,000 keys only once", async () => {
  expect((await measure("etcd")).mebibytes).toBeLessThan(16);
});

test("1,000 watches that nobody reads take little memory, and miss nothing", async () => {
  const { mebibytes, counts } = await measure("unread");
  expect(mebibytes).toBeLessThan(32);
  expect(counts).toEqual([5000]);
});
