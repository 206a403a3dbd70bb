// The built command saves and restores groups on hosts, while it or the host is killed.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { testProcesses } from "../../../../scripts/processes/of-test.ts";
import { patiently } from "../../../app/test/own-replicas.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { freeAddresses } from "../../../node/test/tcp-nodes.ts";
import { until } from "../../../node/test/until.ts";
import { run, startCommand } from "../command-process.ts";
import { outcomeOf, startOwnHost } from "../hosts.ts";

/** Saves the group `acme` of a new host, and returns the folder. */
async function savedFolder(): Promise<string> {
  const { write, endpoint, host } = await startOwnHost();
  await write("acme", "paid");
  const folder = await temporaryDirectory();
  expect(
    outcomeOf(await run(["snapshot", "save", folder, "--group", "acme", "--endpoints", endpoint])),
  ).toBe(`0 saved acme to ${join(folder, "acme.qsnap")}\n`);
  await host.close();
  return folder;
}

test("a save that is killed leaves the older file, and the host lets go of the state", async () => {
  const { write, endpoint, machines } = await startOwnHost();
  await write("acme", "paid");
  const folder = await temporaryDirectory();
  const save = ["snapshot", "save", folder, "--all", "--endpoints", endpoint];
  await run(save);
  const older = await readFile(join(folder, "acme.qsnap"));
  let [chunkCount, isEndless] = [0, true];
  Object.assign(machines.get("acme") ?? {}, {
    async *rest() {
      for (; isEndless; chunkCount++) yield new Uint8Array(65_536);
    },
  });
  const command = startCommand(save);
  await until("the file is on its way", () => chunkCount > 100);
  await command.kill();
  await until("the state is released", () => machines.get("acme")?.pinCount === 0);
  expect(await readFile(join(folder, "acme.qsnap"))).toEqual(older);
  isEndless = false;
  await expect
    .poll(async () => (await run(save)).exit.status, { timeout: patiently.timeoutMs })
    .toBe(0);
});

test("restore --all can be repeated after the command was killed", async () => {
  const folder = await savedFolder();
  let release: (() => void) | undefined;
  const { endpoint, read } = await startOwnHost({}, ({ snapshots }) => {
    if (release !== undefined) return;
    const restore = snapshots.restore.bind(snapshots);
    snapshots.restore = async (...given) => {
      await new Promise<void>((resolve) => (release = resolve));
      await restore(...given);
    };
  });
  const restoreAll = ["snapshot", "restore", folder, "--all", "--endpoints", endpoint];
  const command = startCommand(restoreAll);
  await until("the copy is being restored", () => release !== undefined);
  await command.kill();
  release?.();
  expect(outcomeOf(await run(restoreAll))).toMatch(/^0 [^]* 0 failed\n$/);
  expect(await read("acme")).toEqual(["paid"]);
});

test("a restore whose host is killed says that its outcome is unknown, and can be repeated", async () => {
  const folder = await savedFolder();
  const [address] = await freeAddresses(1);
  const dataDir = await temporaryDirectory();
  const start = async (hangs: boolean) => {
    const options = JSON.stringify({ id: 1, cluster: { 1: address }, dataDir, hangs });
    const child = testProcesses().fork([new URL("host-program.mjs", import.meta.url), options]);
    await child.nextMessage((told: object) => "isStarted" in told);
    return child;
  };
  const restore = [
    "snapshot",
    "restore",
    folder,
    "--group",
    "acme",
    "--endpoints",
    `dir:${dataDir}`,
  ];
  const first = await start(true);
  const interrupted = run(restore);
  await first.nextMessage((told: object) => "isRestoring" in told);
  await first.kill();
  // The host may have been killed before the command had ended its request.
  expect(outcomeOf(await interrupted)).toMatch(
    /^(4 .*no_answer.*\nIt may or may not|3 .*unavailable)/,
  );
  expect(outcomeOf(await run(restore))).toMatch(/^3 .*needs a running host/);

  const second = await start(false);
  expect(outcomeOf(await run(restore))).toBe("0 restored acme on host 1\n");
  second.send("acme");
  expect(await second.nextMessage((told: object) => "answer" in told)).toEqual({
    answer: '["paid"]',
  });
  // Nothing of the socket keeps the process alive.
  expect(await second.exited).toMatchObject({ status: 0 });
});
