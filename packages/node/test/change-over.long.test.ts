import { join } from "node:path";
import { at } from "@quorate/core";
import { expect, onTestFinished, test } from "vitest";
import { newText } from "../../forming/test/world.ts";
import { startMember } from "../src/replica/start.ts";
import { startJoined } from "./joined.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

test("fixed members with host names become instances beside a fixed leader, and keep their ids", async () => {
  const [root, addresses] = [await temporaryDirectory(), await freeAddresses(3)];
  const names = addresses.map((address) => address.replace("127.0.0.1", "localhost"));
  const cluster = new Map(names.map((name, place) => [place + 1, name]));
  const common = (id: number) => ({
    listen: at(addresses, id - 1),
    dataDir: join(root, `${id}`),
    stateMachine: newText(),
    onError() {},
  });
  const running = await Promise.all(
    [1, 2, 3].map((id) => startMember({ id, cluster, ...common(id) })),
  );
  onTestFinished(async () => void (await Promise.all(running.map((replica) => replica.close()))));
  await at(running, 0).propose("a", { timeoutMs: 600_000 });
  await Promise.all(running.map((replica) => replica.read(undefined, { timeoutMs: 600_000 })));
  const { leader } = at(running, 0).status();
  for (const id of [1, 2, 3].filter((each) => each !== leader)) {
    await at(running, id - 1).close();
    const forming = { discover: names, insecure: true, leavesAtSignal: false, dataDirLasts: true };
    running[id - 1] = await startJoined({ ...forming, ...common(id) });
  }
  expect(running.map(({ id }) => id)).toEqual([1, 2, 3]);
});
