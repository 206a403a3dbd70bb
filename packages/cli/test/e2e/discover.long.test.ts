import { promises as dns } from "node:dns";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Client, connectStore } from "@quorate/client";
import { newSecret } from "@quorate/node";
import { test, vi } from "vitest";
import { run } from "../command-process.ts";
import { Instances, until } from "../instances.ts";
import { runHere } from "../run-here.ts";

const timeoutMs = 120_000;

test.concurrent("an instance says what it waits for, and outlasts its removal", async (context) => {
  const { expect } = context;
  const group = await Instances.prepare(context);
  const status = (place: number): ReturnType<typeof run> =>
    run(["status", "--endpoints", group.url(place)], { env: { NO_COLOR: "1" } });
  group.start(1, ["--zone", "east"], { env: { QUORATE_ZONE: "overridden" } });
  await until("it is alive", async () => (await group.probe(1, "/healthz")) === 200);
  expect(await group.probe(1, "/readyz")).toBe(503);
  expect(await group.probe(1, "/v1/kv/a?consistency=local")).toBe(503);
  await until("it says that it is alone", () =>
    group.log(1).some(({ event }) => event === "waiting"),
  );
  const waiting = await status(1);
  expect(waiting.exit.status).toBe(3);
  expect(waiting.stdout).toContain(
    `${group.url(1)} waits: this instance sees only 1 of the 3 instances`,
  );

  const file = join(group.directory, "secret");
  await writeFile(file, `${group.secret}\n`);
  group.start(2, ["--secret-file", file], { env: { QUORATE_SECRET: "", QUORATE_ZONE: "west" } });
  group.start(3);
  await group.ready(1, 2, 3);
  const { id } = await group.status(1);
  await until("it has logged", () => group.log(1).some(({ event }) => event === "joined"));
  // On a busy machine, a founding may start over.
  const founded = group.log(1).filter(({ message }) => /has founded/.test(String(message)));
  expect(founded.at(-1)).toMatchObject({ level: "warn", event: "founded", node: id });
  expect(founded.filter(({ event }) => event !== "founded")).toEqual([]);
  expect(group.log(1)[0]).not.toHaveProperty("node");

  const learner = group.start(4);
  await group.ready(4);
  const client = new Client({ endpoints: [group.url(1)], timeoutMs });
  context.onTestFinished(() => client.close());
  const first = (await group.status(4)).id;
  expect(await client.changeMembers({ kind: "remove", id: first })).toMatchObject({
    isSelfForming: true,
  });
  const { id: next } = await group.status(4, (own) => {
    const isKnown = own.forming?.instances.some(
      (one) => one.id === own.id && one.health === "healthy",
    );
    return own.id !== first && isKnown === true;
  });
  const { stdout } = await status(4);
  expect(stdout).toMatch(new RegExp(`${id} │ (leader|voter) .* east `));
  expect(stdout).toMatch(new RegExp(`:${learner.pid} +│ +${next} │ learner `));
  expect(stdout).toMatch(/^The group .*\nnext loss: [^]* west /);
  expect(learner.exit).toBeUndefined();
  expect(await group.stop(4)).toEqual({ status: 0, signal: null });
  const told = group.log(4).filter((line) => "origin" in line);
  expect(told.map(({ event, node }) => [event, node])).toEqual([
    ["joined", first],
    ["removed", first],
    ["joined", next],
    ["left", next],
  ]);
  expect(group.log(4).at(-1)).toMatchObject({ message: "stopped", node: next });
});

test.concurrent("clients that know one name outlast all instances, and so does a backup", async (context) => {
  const { expect, onTestFinished } = context;
  const group = await Instances.prepare(context);
  const [token, tokenFile] = [newSecret(), join(group.directory, "tokens")];
  await writeFile(tokenFile, token);
  const start = (place: number, env = {}): unknown =>
    group.start(place, ["--expect", "2", "--token-file", tokenFile], { env });
  // The name is stale, and its first address is that of an instance that never finds the group.
  const addresses = [1, 2, 3, 4, 5].map((place) => ({ address: `127.0.0.${place}`, family: 4 }));
  using _lookup = vi.spyOn(dns, "lookup").mockImplementation(() => delay(0, addresses as never));
  start(1, { QUORATE_DISCOVER: group.address(6), QUORATE_LISTEN: group.address(6) });
  const own = { QUORATE_DISCOVER: [2, 3, 4, 5].map((place) => group.address(place)).join() };
  for (const place of [2, 3]) start(place, own);
  await group.ready(2, 3);
  await until("the stray one is alive", async () => (await group.probe(1, "/healthz")) === 200);

  const name = `http://quorate.test:${group.httpPort}`;
  const store = await connectStore({ endpoints: [name], token, timeoutMs, onError: () => {} });
  onTestFinished(() => store.close());
  const { revision } = await store.put("count", 0);
  const seen: unknown[] = [];
  let [count, isDone] = [0, false];
  void (async () => {
    for await (const change of store.watch("count", { fromRevision: revision })) {
      seen.push(change.kind === "put" && change.value);
    }
  })();
  const writing = (async () => {
    for (; !isDone; await delay(20)) await store.put("count", ++count);
  })();
  for (const place of [4, 5]) start(place, own);
  await group.ready(4, 5);
  const stopped = { status: 0, signal: null };
  expect(await Promise.all([group.stop(2), group.stop(3)])).toEqual([stopped, stopped]);
  const goal = count + 5;
  await Promise.race([writing, until("writes go on", () => count >= goal)]);
  isDone = true;
  await writing;
  await until("the watch has seen all", () => seen.length > count);
  expect(seen).toEqual(Array.from({ length: count + 1 }, (_, number) => number));
  await store.close();

  const backup = join(group.directory, "backup");
  const command = async (...words: string[]): Promise<string> => {
    const flags = ["--endpoints", name, "--token-file", tokenFile, "--timeout-ms", "60000"];
    return (await runHere([...words, ...flags])).stdout;
  };
  expect(await command("snapshot", "save", backup)).toContain("1 keys, verified");
  await Promise.all([4, 5].map((place) => group.stop(place)));
  const [restored, empty] = [join(group.directory, "restored"), join(group.directory, "empty")];
  const restore = ["snapshot", "restore", backup, "--data-dir", restored, "--cluster-id", "again"];
  expect((await runHere(restore)).stdout).toContain("--discover NAME:PORT --cluster-id again");
  start(2, { ...own, QUORATE_CLUSTER_ID: "again", QUORATE_DATA_DIR: restored });
  start(3, { ...own, QUORATE_CLUSTER_ID: "again", QUORATE_DATA_DIR: empty });
  await group.ready(2, 3);
  await group.stop(2);
  expect(await command("get", "count")).toBe(String(count));
});
