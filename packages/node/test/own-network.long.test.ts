import { at } from "@quorate/core";
import { expect, test } from "vitest";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const script = new URL("own-network-child.mjs", import.meta.url);

interface Report {
  readonly count: number;
  readonly refusedCount: number;
  readonly leader: number;
}

/** Starts three replicas, and returns a function that makes a call at one of them. */
async function startGroup(): Promise<(id: number, call: string) => Promise<Report>> {
  const processes = testProcesses();
  const addresses = await freeAddresses(3);
  const children = [1, 2, 3].map((id) =>
    processes.fork([script, JSON.stringify({ id, addresses, dataDir: processes.directory() })]),
  );
  await Promise.all(children.map((child) => child.nextMessage()));
  return (id, call) => {
    at(children, id - 1).send(call);
    return at(children, id - 1).nextMessage();
  };
}

test("replicas give a network of 0.6.0 only frames that it knows, also for large commands", async () => {
  const ask = await startGroup();
  for (const id of [1, 2, 3]) await ask(id, "writeLarge");
  for (const id of [1, 2, 3]) {
    expect(await ask(id, "look")).toMatchObject({ count: 3, refusedCount: 0 });
  }
});

test("a command that the network repeats after 10,000 others is applied once", async () => {
  const ask = await startGroup();
  const follower = ((await ask(1, "look")).leader % 3) + 1;
  for (let round = 0; round < 100; round++) await ask(follower, "writeHundred");
  await ask(follower, "repeatFirst");
  // These commands follow the repeated one on its connection.
  expect((await ask(follower, "writeHundred")).count).toBe(10_100);
});
