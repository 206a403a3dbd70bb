// What the command tells the operator of a program that calls `startReplica`.
import { mkdir, readdir, rename, stat } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { addOwn, patiently, startOwn } from "../../app/test/own-replicas.ts";
import { newText } from "../../forming/test/world.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { freeAddresses } from "../../node/test/tcp-nodes.ts";
import { until } from "../../node/test/until.ts";
import { runHere } from "./run-here.ts";

test("snapshot save passes over a witness if another endpoint has the state", async () => {
  const first = await startOwn();
  await addOwn(first, 2);
  const witness = await addOwn(first, 3, { witness: true });
  const save = ["snapshot", "save", join(await temporaryDirectory(), "notes.snap"), "--endpoints"];
  expect((await runHere([...save, witness.endpoint])).stderr).toContain("node 3 is a witness");
  const { stdout } = await runHere([...save, `${witness.endpoint},${first.endpoint}`]);
  expect(stdout).toContain(`${first.endpoint} took a snapshot`);
});

test("a copy that breaks off leaves no file, and says where its cause is", async () => {
  const own = await startOwn();
  await own.replica.propose("a", patiently);
  const directory = await temporaryDirectory();
  const hasBegun = async (): Promise<boolean> => {
    const part = (await readdir(directory)).find((name) => name.includes(".part-")) ?? "";
    return (await stat(join(directory, part))).size > 0;
  };
  own.machine.rest = async function* () {
    yield new Uint8Array(3 * 2 ** 20);
    await until("a part has arrived", hasBegun);
    throw new Error("the database is locked");
  };
  const file = join(directory, "notes.snap");
  const { stderr } = await runHere(["snapshot", "save", file, "--endpoints", own.endpoint]);
  expect(stderr).toMatch(/unavailable: the copy broke off .* says why in its log/);
  expect(await readdir(directory)).toEqual([".gitignore"]);
});

test("the status of a group without backups names the option, and no variable", async () => {
  const [listen = ""] = await freeAddresses(1);
  const stateMachine = {
    apply: (entries: unknown[]) => entries.map(() => new Uint8Array(0)),
    query() {},
    snapshots: { kind: "memory", save: () => [], async restore() {} },
  };
  const own = await startOwn({
    discover: [listen],
    listen,
    expect: 1,
    insecure: true,
    stateMachine,
  });
  const status = async (): Promise<string> =>
    (await runHere(["status", "--endpoints", own.endpoint])).stdout;
  await expect.poll(status, { timeout: patiently.timeoutMs }).toContain("no backups");
  expect(await status()).not.toMatch(/QUORATE_|\bstore\b/);
});

test("a path without its prefix is refused with the form that would do", async () => {
  expect((await runHere(["status", "--endpoints", "data/1"])).stderr).toContain("dir:PATH");
});

test('a restored instance starts with discover: "local" after the step that restore names', async () => {
  const directory = await temporaryDirectory();
  const local = { discover: "local", stateMachine: newText() };
  const own = await startOwn(local);
  await own.replica.propose("a", patiently);
  const { answer } = await own.replica.read(null, patiently);
  const [file, dataDir] = [join(directory, "text.snap"), join(directory, "restored")];
  await runHere(["snapshot", "save", file, "--endpoints", own.endpoint]);
  const names = ["--data-dir", dataDir, "--cluster-id", "second"];
  const { stdout } = await runHere(["snapshot", "restore", file, ...names]);
  const folder = join(dataDir, "1");
  expect(stdout).toContain(`With discover: "local", first move its files to ${folder}.`);

  const files = await readdir(dataDir);
  await mkdir(folder);
  for (const name of files) await rename(join(dataDir, name), join(folder, name));
  const again = { ...local, stateMachine: newText(), dataDir, clusterId: "second" };
  const { replica } = await startOwn(again);
  expect(await replica.read(null, patiently)).toMatchObject({ answer });
});

test("restore and recover name all options that the program needs, before any server", async () => {
  const own = await startOwn();
  await own.replica.propose("a", patiently);
  const directory = await temporaryDirectory();
  const file = join(directory, "notes.snap");
  await runHere(["snapshot", "save", file, "--endpoints", own.endpoint]);
  const restore = async (name: string, ...more: string[]): Promise<string> =>
    (await runHere(["snapshot", "restore", file, "--data-dir", join(directory, name), ...more]))
      .stdout;
  expect(await restore("instance")).toMatch(/option discover.*--id and --cluster/s);
  expect(await restore("fixed", "--id", "1", "--cluster", "1=a:1")).toContain("join: true");

  const second = await addOwn(own, 2);
  await Promise.all([own.replica.close(), second.replica.close()]);
  const from = ["--data-dir", own.dataDir, "--into", join(directory, "recovered")];
  const { stdout } = await runHere(["recover", ...from, "--address", "a:1", "--yes"]);
  expect(stdout).toMatch(/id: 1, cluster: { 1: "a:1" }, dataDir: .*join: true.*quorate serve/s);
});
