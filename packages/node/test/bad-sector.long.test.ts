import { at } from "@quorate/core";
import { expect, test } from "vitest";
import type { Subprocess } from "../../../scripts/processes/group.ts";
import { testProcesses } from "../../../scripts/processes/of-test.ts";
import { freeAddresses } from "./tcp-nodes.ts";

const script = new URL("bad-sector-child.mjs", import.meta.url);

function ask(child: Subprocess, call: string): Promise<{ count: number; leader: number }> {
  child.send(call);
  return child.nextMessage();
}

test("a follower catches up although its leader cannot read a sector of its log", async () => {
  const processes = testProcesses();
  const addresses = await freeAddresses(3);
  const cluster = Object.fromEntries(addresses.map((address, place) => [place + 1, address]));
  const directories = addresses.map(() => processes.directory());
  const start = async (id: number): Promise<Subprocess> => {
    const options = { id, cluster, dataDir: at(directories, id - 1) };
    const child = processes.node([script, JSON.stringify(options)], { ipc: true });
    await child.nextMessage();
    return child;
  };
  const children = await Promise.all([1, 2, 3].map(start));
  await Promise.all(children.map((child) => ask(child, "look")));
  await at(children, 2).kill();
  await ask(at(children, 0), "writeMuch");
  const leader = at(children, (await ask(at(children, 0), "look")).leader - 1);
  await ask(leader, "loseSector");

  expect((await ask(await start(3), "look")).count).toBe(100);
  await leader.printed(/cannot read its log.*EIO/);
});
