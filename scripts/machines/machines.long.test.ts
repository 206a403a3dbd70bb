import { expect, test } from "vitest";
import { testProcesses } from "../processes/of-test.ts";
import { Machines } from "./machines.ts";

// A busy machine makes everything slower, so these tests set only lower limits on times. To show that
// something is not slowed, they give its neighbour a delay that no test could wait for.
const hourMs = 3_600_000;

const program = `
  const fs = require("node:fs"), net = require("node:net"), { once } = require("node:events");
  const udp = require("node:dgram").createSocket("udp4"), received = [];
  udp.on("message", (text) => received.push(String(text))).bind(7000);
  const tasks = {
    stream: (host, bytes) => once(net.connect(7000, host).end(Buffer.alloc(bytes)).resume(), "end"),
    send: (host, text) => new Promise((sent) => udp.send(text, 7000, host, sent)),
    received: () => received,
    addresses: () => Object.values(require("node:os").networkInterfaces()).flat()
      .filter(({ family }) => family === "IPv4").map(({ address }) => address),
    async write(how, ...sizes) {
      const { O_CREAT, O_WRONLY, O_DSYNC } = fs.constants;
      const file = await fs.promises.open("file", O_CREAT | O_WRONLY | (how === "O_DSYNC" ? O_DSYNC : 0));
      await file.writev(sizes.map((size) => Buffer.alloc(size)), 0);
      await file[how]?.();
      await file.close();
    },
  };
  process.on("message", async ([name, ...args]) => process.send([await tasks[name](...args)]));
  net.createServer((socket) => socket.resume()).listen(7000, () => process.send([]));`;

async function threeMachines(mtu?: number) {
  const processes = testProcesses();
  const machines = await Machines.create(processes, 3, mtu);
  const children = machines.ids.map((id) =>
    machines.node(id, ["-e", program], { ipc: true, cwd: processes.directory() }),
  );
  await Promise.all(children.map((child) => child.nextMessage()));
  async function ask(id: number, ...task: unknown[]): Promise<string[] | undefined> {
    children[id - 1]?.send(task);
    return (await children[id - 1]?.nextMessage<[string[]]>())?.[0];
  }
  async function msOf(id: number, ...task: unknown[]): Promise<number> {
    const startMs = performance.now();
    await ask(id, ...task);
    return performance.now() - startMs;
  }
  return { machines, ask, msOf };
}

test("a machine has no other addresses than its own and loopback", async () => {
  const { machines, ask } = await threeMachines();
  expect(await ask(2, "addresses")).toEqual(["127.0.0.1", machines.addressOf(2)]);
  expect(() => machines.setLink(1, 4, {})).toThrow("there is no machine 4");
});

test("each link has a delay and a rate of its own, which can change", async () => {
  const { machines, msOf } = await threeMachines();
  machines.setLinksOf(3, { roundTripMs: hourMs });
  machines.setLink(1, 2, { roundTripMs: 300 });
  // One round trip opens the connection, and another ends it.
  expect(await msOf(1, "stream", machines.addressOf(2), 1)).toBeGreaterThan(600);
  machines.setLink(1, 2, { megabitsPerSecond: 8 });
  expect(await msOf(2, "stream", machines.addressOf(1), 1e6)).toBeGreaterThan(1000);
});

test.for([1500, 65_535])("packets of up to %i bytes are carried and counted", async (mtu) => {
  const { machines, ask } = await threeMachines(mtu);
  expect(machines.sentPacketCount()).toBe(0);
  await ask(1, "stream", machines.addressOf(2), 1e6);
  expect(machines.sentPacketCount()).toBeGreaterThan(1e6 / mtu);
  expect(machines.sentPacketCount()).toBeLessThan(1e7 / mtu);
});

test("a link loses its share of packets", async () => {
  const { machines, ask } = await threeMachines();
  machines.setLink(1, 2, { lossShare: 0.5 });
  for (let count = 0; count < 200; count++) await ask(1, "send", machines.addressOf(2), "early");
  // Once this has passed the router, so have the earlier packets of its machine.
  await ask(1, "stream", machines.addressOf(3), 1);
  machines.setLink(1, 2, {});
  await ask(1, "send", machines.addressOf(2), "last");
  await expect.poll(() => ask(2, "received"), { timeout: 60_000 }).toContain("last");
  // The limits are seven standard deviations from the mean.
  expect((await ask(2, "received"))?.length).toSatisfy(
    (count: number) => count > 50 && count < 150,
  );
});

test("each disk has a time for syncs and a rate of its own, which can change", async () => {
  const { machines, msOf } = await threeMachines();
  machines.setDisk(1, { syncMs: 300 });
  machines.setDisk(2, { syncMs: hourMs, megabytesPerSecond: 1 });
  for (const how of ["sync", "datasync", "O_DSYNC"]) {
    expect(await msOf(1, "write", how, 1), how).toBeGreaterThan(300);
  }
  expect(await msOf(2, "write", "cached", 400_000)).toBeGreaterThan(400);
  expect(await msOf(2, "write", "cached", 200_000, 200_000)).toBeGreaterThan(400);
  machines.setDisk(2, { syncMs: 100 });
  expect(await msOf(2, "write", "sync", 1)).toBeGreaterThan(100);
});
