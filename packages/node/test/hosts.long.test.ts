import { fork } from "node:child_process";
import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { freeRange } from "../src/addresses/free-ports.ts";
import { startProgram, temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";

const count = 12;

/** What the clients of all hosts were told. */
interface Writes {
  readonly acknowledged: string[];
  readonly refused: string[];
}

interface Told {
  readonly acknowledged?: string;
  readonly refused?: string;
  readonly answer?: unknown;
}

/** Starts `host-child.mjs`. Its calls are made one at a time, and the first waits for its shards. */
function startProcess(run: string, options: object, writes: Writes) {
  const settings = JSON.stringify({ ...options, run, count });
  const child = fork(new URL("host-child.mjs", import.meta.url), [settings], { execArgv: [] });
  const exit = once(child, "close").then(([status]: unknown[]) => status);
  const kill = (): Promise<unknown> => {
    child.kill("SIGKILL");
    return exit;
  };
  onTestFinished(async () => void (await kill()));
  let onAnswer: (answer: unknown) => void;
  child.on("message", ({ acknowledged, refused, answer }: Told) => {
    if (acknowledged !== undefined) writes.acknowledged.push(acknowledged);
    else if (refused !== undefined) writes.refused.push(refused);
    else onAnswer(answer);
  });
  const answered = (): Promise<unknown> =>
    new Promise((done, fail) => {
      onAnswer = done;
      void exit.then((status) => fail(new Error(`${run} has ended with ${String(status)}`)));
    });
  const started = answered();
  // Whoever asks it something is told.
  started.catch(() => {});
  const ask = async (call: string, argument?: unknown): Promise<unknown> => {
    await started;
    child.send({ call, argument });
    return answered();
  };
  return { ask, kill, exit };
}

test("a fourth host takes its share under load, across a kill, and no write is lost", async () => {
  const directory = await temporaryDirectory();
  const [a, b, c, d] = await freeAddresses(4);
  const writes: Writes = { acknowledged: [], refused: [] };
  const start = (id: number, run: string, more?: object) => {
    const options = { id, cluster: { 1: a, 2: b, 3: c }, dataDir: join(directory, `${id}`) };
    return startProcess(run, { ...options, ...more }, writes);
  };
  const logsOf = (id: number) => readdir(join(directory, `${id}`, "host-logs"));
  const writtenBy = (run: string): Promise<void> => {
    const before = writes.acknowledged.length;
    const since = () => writes.acknowledged.slice(before).filter((key) => key.startsWith(run));
    return until(`${run} has written`, () => since().length >= 20);
  };
  const [one, killed, three] = [start(1, "one"), start(2, "two"), start(3, "three")];
  await writtenBy("two");

  const four = start(4, "four", { cluster: { 4: d }, join: true });
  await one.ask("add", { id: 4, address: d });
  await until("the first copy is on its way", async () => (await logsOf(4)).length > 1);
  await killed.kill();
  await writtenBy("four");
  const two = start(2, "again");
  const shared = (hosts: (typeof one)[], share: object): Promise<void> =>
    until(`each has ${JSON.stringify(share)}`, async () => {
      const shares = await Promise.all(hosts.map((host) => host.ask("share")));
      return shares.every((own) => isDeepStrictEqual(own, share));
    });
  await shared([one, two, three, four], { copies: 9, leaders: 3 });

  await three.ask("drain", 1);
  await shared([two, three, four], { copies: 12, leaders: 4 });
  await until("host 1 has only the catalog", async () => (await logsOf(1)).length === 1);
  await writtenBy("one");

  const hosts = [one, two, three, four];
  await Promise.all(hosts.map((host) => host.ask("stop")));
  const times = new Map(Object.entries((await one.ask("read")) ?? {}));
  expect(writes.acknowledged.filter((key) => !times.has(key))).toEqual([]);
  expect(writes.refused.filter((key) => times.has(key))).toEqual([]);
  expect(new Set(times.values())).toEqual(new Set([1]));
  await Promise.all(hosts.map((host) => host.ask("close")));
  expect(await Promise.all(hosts.map((host) => host.exit))).toEqual([0, 0, 0, 0]);
});

test("the example of shards moves them to another host, and ends by itself", async () => {
  const program = resolve(import.meta.dirname, "../../../examples/shards/dist/shards.js");
  const example = startProgram(program, [String(await freeRange(4))]);
  expect(await example.exit, example.output()).toBe(0);
  expect(example.output()).toBe(
    "host 1 has 0 copies\nhost 2 has 8 copies\nhost 3 has 8 copies\nhost 4 has 8 copies\n" +
      "ada has [ 'apple', 'pear' ]\n",
  );
});
