// The command at the socket of a host.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { connectInDirectory } from "@quorate/node";
import type { HostsAnswer } from "@quorate/server/internal";
import { expect, test } from "vitest";
import { Notes, patiently, startOwn } from "../../app/test/own-replicas.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { outcomeOf, startOwnHost, untilStatus } from "./hosts.ts";
import { runHere } from "./run-here.ts";

test("an operator adds a host, drains it, and removes it through its own socket", async () => {
  const first = await startOwnHost();
  await first.write("acme", "a");
  // On a busy machine, a finding about the event loop can come between any two calls.
  await expect
    .poll(async () => outcomeOf(await first.quorate("status")), { timeout: patiently.timeoutMs })
    .toContain(
      "0 Host 1 is ready. Hosts that answer: 1 of 1. Groups with trouble: 0 of 1. Findings: none.",
    );
  const second = await startOwnHost({ id: 2, join: true });
  expect(outcomeOf(await second.quorate("status"))).toMatch(/^1 Host 2 is not ready/);
  expect(outcomeOf(await first.quorate("member", "add", "2", second.address))).toMatch(
    /^0 host 2 was added/,
  );
  await untilStatus(second, 0);
  await expect
    .poll(() => second.machines.get("acme")?.notes, { timeout: patiently.timeoutMs })
    .toEqual(["a"]);
  expect((await second.quorate("member", "list")).stdout).toContain(first.address);
  expect(outcomeOf(await first.quorate("member", "drain", "2"))).toMatch(/^2 .*add a host first/);
  expect(outcomeOf(await first.quorate("member", "remove", "7"))).toMatch(
    /^2 .*there is no host 7/,
  );
  await first.quorate("group", "remove", "acme");
  expect(outcomeOf(await first.quorate("member", "drain", "2"))).toMatch(
    /^0 host 2 holds no copies/,
  );
  expect(JSON.parse((await first.quorate("member", "list", "--json")).stdout)).toMatchObject({
    hosts: [{ id: 1 }, { id: 2, isDrained: true }],
  });
  expect(outcomeOf(await second.quorate("member", "remove", "2"))).toBe(
    "0 host 2 was removed for good\n",
  );
  await untilStatus(second, 3);
  await untilStatus(first, 0);
});

test("without a majority, the status still has each group's id and name", async () => {
  const first = await startOwnHost();
  const second = await startOwnHost({ id: 2, join: true });
  await first.quorate("member", "add", "2", second.address);
  await first.write("acme", "a");
  await untilStatus(first, 0);
  await second.host.close();
  await expect
    .poll(() => first.host.status().hosts[1]?.isAlive, { timeout: patiently.timeoutMs })
    .toBe(false);
  const { exit, stdout } = await first.quorate("status", "--json");
  const [{ status }] = JSON.parse(stdout) as [{ status: HostsAnswer }];
  expect([exit.status, status.isReady]).toEqual([1, true]);
  expect(status.groups).toMatchObject([{ id: 1, name: "acme", hosts: [1, 2] }]);
  expect((await first.quorate("status")).stdout).toMatch(/ 2 .* down .*\n[^]* acme /);
  const save = ["snapshot", "save", await temporaryDirectory(), "--all", "--timeout-ms", "50"];
  expect(outcomeOf(await first.quorate(...save))).toMatch(/^3 .*a majority of the hosts/);
});

test("groups are listed, saved, removed and restored, and no state machine is asked anything", async () => {
  const { host, quorate, write, read, machines } = await startOwnHost();
  // This is larger than a chunk, and than the buffers of a socket.
  const notes = Array.from({ length: 3 }, () => randomBytes(250_000).toString("hex"));
  await write("acme", ...notes);
  await write("A/b\n&?", "odd");
  await host.shards("carts", { count: 2, stateMachine: () => new Notes() });
  expect((await quorate("group", "list")).stdout).toMatch(/acme[^]*\$'A\/b\\n&\?'[^]*carts\/1/);
  const folder = join(await temporaryDirectory(), "backups");
  const file = join(folder, "acme.qsnap");
  const saved = await quorate("snapshot", "save", folder, "--all");
  expect(outcomeOf(saved)).toMatch(/^0 [^]*\n3 saved, 0 removed meanwhile, 0 failed\n$/);
  expect(machines.get("acme")).toMatchObject({ notes, queryCount: 0 });
  expect((await runHere(["snapshot", "inspect", join(folder, "carts@1.qsnap")])).stdout).toContain(
    'group    "carts", shard 1 of 2, id 4',
  );

  const restore = async (...words: string[]) =>
    outcomeOf(await quorate("snapshot", "restore", ...words));
  expect(await restore(file)).toMatch(/^1 quorate: group_exists/);
  expect(await restore(file, "--group", "globex")).toMatch(/^2 .*is a backup of "acme"/);
  expect(await restore(folder)).toMatch(/^2 .*choose one with --group/);
  expect(await restore(folder, "--group", "carts", "--as", "old")).toBe(
    "0 restored old with 2 shards on host 1\n",
  );
  expect(outcomeOf(await quorate("group", "remove", "acme"))).toBe("0 removed acme\n");
  expect(outcomeOf(await quorate("group", "remove", "acme"))).toMatch(
    /^1 .*there is no group acme/,
  );
  expect(outcomeOf(await quorate("group", "remove", "carts/1"))).toMatch(/^1 .*removed together/);
  expect(outcomeOf(await quorate("snapshot", "save", folder, "--group", "acme"))).toMatch(
    /^1 quorate: group_not_found/,
  );
  expect((await quorate("snapshot", "save", folder, "--all")).stderr).toBe(
    `quorate: acme no longer exists, and restore --all would bring it back from ${file}\n`,
  );
  await quorate("group", "remove", "A/b\n&?");
  expect(await restore(folder, "--all")).toMatch(/^0 [^]*\n2 restored, 2 existed, 0 failed\n$/);
  expect([await read("acme"), await read("A/b\n&?")]).toEqual([notes, ["odd"]]);

  await quorate("group", "remove", "acme");
  await quorate("group", "remove", "old");
  const bytes = await readFile(file);
  await writeFile(file, bytes.fill(0, 1_200_000, 1_200_001));
  await writeFile(join(folder, "junk.qsnap"), "junk");
  const partly = await restore(folder, "--all");
  expect(partly).toMatch(/^1 [^]*\n1 restored, 2 existed, 2 failed\n/);
  expect(partly).toMatch(/could not restore acme: .*checksum/);
  await expect(read("acme")).rejects.toThrow("group_not_found");
});

test("save --all goes on after a failure, and skips a group that is removed meanwhile", async () => {
  const { host, quorate, write, machines } = await startOwnHost();
  for (const name of ["broken", "leaving", "sound"]) await write(name, name);
  Object.assign(machines.get("broken") ?? {}, {
    async *rest() {
      yield new Uint8Array(300_000);
      throw new Error("the database is gone");
    },
  });
  Object.assign(machines.get("leaving") ?? {}, {
    async *rest() {
      void host.remove("leaving").catch(() => {});
      for (;;) yield new Uint8Array(65_536);
    },
  });
  const folder = await temporaryDirectory();
  const outcome = outcomeOf(await quorate("snapshot", "save", folder, "--all"));
  expect(outcome).toMatch(/^1 [^]*\n1 saved, 1 removed meanwhile, 1 failed\n/);
  expect(outcome).toMatch(/could not save broken: .*the database is gone/);
  expect(await readdir(folder)).toEqual([".gitignore", "sound.qsnap"]);
  const piped = await quorate("snapshot", "save", "-", "--group", "sound");
  expect(piped.stderr).toBe("saved sound to standard output\n");
  expect(piped.stdoutBytes.length).toBeGreaterThan(0);
});

test("commands that are not for hosts say what is, and the other way round", async () => {
  const { quorate, dataDir } = await startOwnHost();
  const empty = await temporaryDirectory();
  const ofStore = fileURLToPath(
    new URL("released/2c6eb60/node-1/0000000000000002.snap", import.meta.url),
  );
  for (const [words, expected] of [
    [["snapshot", "restore", ofStore, "--group", "a"], /^1 .*backup of the built-in store/],
    [["put", "a", "b"], /^3 .*host 1 runs many groups.*group list/],
    [["transfer"], /^3 .*chooses their leaders/],
    [["forget-leader"], /^3 .*host 1 runs many groups/],
    [["member", "replace", "1", "2", "a:1"], /^2 .*use member add for the new host/],
    [["member", "promote", "1"], /^2 .*not for hosts/],
    [["member", "remove", "1", "--dry-run"], /^2 .*--dry-run is not for hosts/],
    [["member", "drain", "10000"], /^2 .*from 1 to 9999/],
    [["status", "--index", "1"], /^2 .*not for hosts/],
    [["group", "remove", ""], /^2 .*a name must have/],
    [["snapshot", "save", join(empty, "a")], /^2 .*give --group NAME or --all/],
    [["snapshot", "save", "--all"], /^2 .*give the folder/],
    [["snapshot", "save", empty, "--all", "--group", "a"], /^2 .*cannot be used with/],
    [["snapshot", "restore", empty, "--all"], /^2 .*has no files/],
    [["snapshot", "restore", empty, "--all", "--as", "a"], /^2 .*cannot be used with/],
    [["snapshot", "restore", empty, "--data-dir", dataDir], /^2 .*cannot be combined/],
  ] as const) {
    expect(outcomeOf(await quorate(...words))).toMatch(expected);
  }
  const list = async (endpoint: string) =>
    outcomeOf(await runHere(["group", "list", "--endpoints", endpoint]));
  expect(await list((await startOwn()).endpoint)).toMatch(/^2 .*a member of a single group runs/);
  expect(await list(`dir:${empty}`)).toMatch(/^3 .*needs a running host/);
});

test("a host refuses a request that is malformed, and keeps no part of such a restore", async () => {
  const { dataDir, quorate } = await startOwnHost();
  const post = async (path: string, body: string): Promise<string> => {
    const { socket } = await connectInDirectory(dataDir);
    const headers = { "content-type": "application/json" };
    const sent = request({ createConnection: () => socket, method: "POST", path, headers }).end(
      body,
    );
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    return `${answer.statusCode} ${await text(answer)}`;
  };
  const head = (contentBytes: number): string =>
    `${JSON.stringify({ name: "a", count: 0, states: [{ index: 1, term: 1, contentBytes, checksum: 0 }] })}\n`;
  expect(await post("/v1/hosts", '{"kind":"add","id":2,"address":"x"}')).toMatch(
    /^400 .*HOST:PORT/,
  );
  expect(await post("/v1/hosts/restore", "{}\n")).toMatch(/^400 /);
  expect(await post("/v1/hosts/restore", `${head(3)}[]`)).toMatch(/^400 .*ends too early/);
  expect(await post("/v1/hosts/restore", `${head(0)}[]`)).toMatch(/^400 .*bytes follow/);
  expect(await post("/v1/hosts/restore", `${head(2)}[]`)).toMatch(/^409 .*corrupt/);
  expect(outcomeOf(await quorate("group", "remove", "a"))).toMatch(/^1 .*there is no group/);
});

test("the socket goes with its host, can be turned off, and is not needed for a start", async () => {
  const { host, dataDir } = await startOwnHost();
  expect(await readdir(join(dataDir, ".sockets"))).toHaveLength(1);
  await host.close();
  expect(await readdir(join(dataDir, ".sockets"))).toEqual([]);
  const without = await startOwnHost({ adminSocket: false });
  expect(existsSync(join(without.dataDir, ".sockets"))).toBe(false);

  const blocked = await temporaryDirectory();
  await writeFile(join(blocked, ".sockets"), "");
  const warnings: string[] = [];
  await startOwnHost({ dataDir: blocked, onError: ({ message }) => warnings.push(message) });
  expect(warnings).toContainEqual(expect.stringContaining("cannot reach this process"));
});
