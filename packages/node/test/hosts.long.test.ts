import { readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { freeRange } from "../src/addresses/free-ports.ts";
import { startHostProcess, WriteOutcomes } from "./host-process.ts";
import { startProgram, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

test("a fourth host takes its share under load, across a kill, and no write is lost", async () => {
  const directory = await temporaryDirectory();
  const [a, b, c, d] = await freeAddresses(4);
  const writes = new WriteOutcomes();
  const start = (id: number, run: string, more?: object) => {
    const options = { id, cluster: { 1: a, 2: b, 3: c }, dataDir: join(directory, `${id}`) };
    return startHostProcess({ ...options, ...more, run, count: 12 }, writes);
  };
  const logsOf = (id: number) => readdir(join(directory, `${id}`, "host-logs"));
  const [one, killed, three] = [start(1, "one"), start(2, "two"), start(3, "three")];
  await writes.by(killed);

  const four = start(4, "four", { cluster: { 4: d }, join: true });
  await killed.ask("burst");
  await one.ask("add", { id: 4, address: d });
  await until("the first copy is on its way", async () => (await logsOf(4)).length > 1);
  await killed.kill();
  await writes.by(four);
  const two = start(2, "again");
  const shared = (hosts: (typeof one)[], share: object): Promise<void> =>
    until(`each has ${JSON.stringify(share)}`, async () => {
      const shares = await Promise.all(hosts.map((host) => host.ask("share")));
      return shares.every((own) => isDeepStrictEqual(own, share));
    });
  await shared([one, two, three, four], { copies: 9, leaders: 3 });

  await Promise.all([one, two, three, four].map((host) => writes.by(host)));
  await three.ask("drain", 1);
  await shared([two, three, four], { copies: 12, leaders: 4 });
  await until("host 1 has only the catalog", async () => (await logsOf(1)).length === 1);
  await writes.by(one);

  const hosts = [one, two, three, four];
  await Promise.all(hosts.map((host) => host.ask("stop")));
  writes.expectIn(await one.ask("read"));
  await Promise.all(hosts.map((host) => host.ask("close")));
  expect(await Promise.all(hosts.map((host) => host.exit))).toEqual([0, 0, 0, 0]);
});

test("the example of shards moves them to another host, and ends by itself", async () => {
  const program = resolve(import.meta.dirname, "../../../examples/shards/shards.ts");
  const example = startProgram(program, [String(await freeRange(4))]);
  expect((await example.exited).status, example.output).toBe(0);
  expect(example.output).toBe(
    "host 1 has 0 copies\nhost 2 has 8 copies\nhost 3 has 8 copies\nhost 4 has 8 copies\n" +
      "ada has [ 'apple', 'pear' ]\n",
  );
});
