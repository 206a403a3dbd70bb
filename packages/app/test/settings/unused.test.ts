import { processWide } from "@quorate/core";
import { freePorts, variableUse } from "@quorate/node";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { startHost } from "../../src/host/start.ts";
import { startReplica } from "../../src/replica/start.ts";
import { longTest } from "../../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../../node/test/processes.ts";
import { defaultStore } from "../../src/default-store.ts";
import { openStore } from "../../src/open-store.ts";
import { shared } from "../../src/shared.ts";

const quiet = { onError() {} };
let printed: string[] = [];

beforeEach(() => {
  printed = [];
  variableUse().hasDefaultStore = false;
  processWide("unknownVariables", () => new Set()).clear();
  vi.spyOn(console, "error").mockImplementation((_, line) => {
    const [, sentence] = /^quorate: (.*)\. See .*or-a-variable$/.exec(String(line)) ?? [];
    if (sentence !== undefined) printed.push(sentence);
  });
  set({ THREAD: "0" });
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  Object.assign(shared, { hooks: undefined, warn: undefined });
});

function set(variables: Record<string, string>): void {
  for (const [name, text] of Object.entries(variables)) vi.stubEnv(`QUORATE_${name}`, text);
}

function expectPrinted(...parts: string[]): void {
  expect(printed).toEqual(parts.map((part): unknown => expect.stringContaining(part)));
}

/** Opens and closes something with options that only JavaScript would allow. */
async function run(
  open: (options: never) => Promise<{ close(): Promise<void> }>,
  options: object,
): Promise<void> {
  await (await open({ ...quiet, ...options } as never)).close();
}

const freeAddress = async (): Promise<string> => `127.0.0.1:${(await freePorts(1)).join()}`;

longTest(
  "defaultStore names the options that it ignores, and keeps its variables to itself",
  async () => {
    set({ DISCOVER: "local", DATA_DIR: await temporaryDirectory(), BACKUP_INTERVAL_MS: "5000" });
    const options = {
      ...quiet,
      onLoss: "stop",
      tickMs: 5,
      zone: undefined,
      backupIntervalMs: 1000,
    };
    await defaultStore(options);
    await run(openStore, { dataDir: await temporaryDirectory() });
    await run(defaultStore, { ...options, backupIntervalMs: 2000 });
    expectPrinted(
      'ignores the option "onLoss". Set QUORATE_ON_LOSS instead',
      'ignores the option "tickMs"',
      "backupIntervalMs, since QUORATE_BACKUP_INTERVAL_MS is set",
      "no effect without QUORATE_BACKUP",
      "the new value of the option backupIntervalMs",
    );
  },
);

test("a client and a fixed member name the settings of an instance", async () => {
  set({
    ENDPOINTS: `http://${await freeAddress()}`,
    ON_LOSS: "stop",
    DATA_DIR: await temporaryDirectory(),
  });
  await run(defaultStore, {});
  set({ CLUSTER: await freeAddress(), SECRET: "hidden", INSECURE: "1" });
  await run(defaultStore, { mayFound: false });
  expectPrinted(
    "QUORATE_ENDPOINTS ignores QUORATE_ON_LOSS.",
    "ignores its secret in favour of the setting insecure",
    "QUORATE_CLUSTER ignores QUORATE_ON_LOSS.",
    "QUORATE_CLUSTER ignores the option mayFound.",
  );
});

longTest("openStore names the variables that were not passed on", async () => {
  const dataDir = await temporaryDirectory();
  set({ BACKUP: "backups", ON_LOSS: "stop", DATA_DIR: dataDir, EXPECT: "1", INSECURE: "1" });
  await run(openStore, { inMemory: true });
  await run(openStore, {
    discover: "local",
    dataDir,
    expect: 1,
    insecure: true,
    onLoss: "continue",
  });
  expectPrinted("openStore ignores QUORATE_BACKUP, QUORATE_ON_LOSS.");
});

test("openStore names options that are misspelt, or that need another", async () => {
  await run(openStore, {
    inMemory: true,
    backups: "b",
    raft: { prevote: false },
    backup: "b",
    secret: "s",
  });
  expectPrinted(
    '"backups" of openStore is unknown, and has no effect. The nearest known one is backup',
    "The nearest known one is raft.preVote",
    "backup of openStore has no effect without the option discover",
    "secret of openStore has no effect without the option cluster or discover",
  );
});

test.for([openStore, startReplica])("a fixed member refuses the option backup", async (start) => {
  const fixed = { id: 1, cluster: { 1: await freeAddress() }, dataDir: await temporaryDirectory() };
  const own = start === openStore ? {} : { stateMachine: { apply: () => [], query() {} } };
  await expect(run(start, { ...fixed, ...own, backup: "b" })).rejects.toThrow("snapshot save");
});

test.for([
  ["startReplica", startReplica, { stateMachine: { apply: () => [], query() {} } }],
  ["startHost", startHost, {}],
] as const)("%s names what it ignores", async ([name, start, own]) => {
  set({ BACKUP: "backups" });
  const [cluster, dataDir] = [{ 1: await freeAddress() }, await temporaryDirectory()];
  await run(start, { ...own, id: 1, cluster, dataDir, zone: "west" });
  expectPrinted("zone", `${name} ignores QUORATE_BACKUP.`);
});

longTest.for([false, true])("a variable limits the memory, with the thread: %s", async (thread) => {
  vi.stubEnv("QUORATE_MEMORY_BYTES", "1 GB");
  await expect(openStore({ inMemory: true, thread })).rejects.toThrow("must be a number of bytes");
  vi.stubEnv("QUORATE_MEMORY_BYTES", "12345678");
  await using store = await openStore({ inMemory: true, thread });
  expect(store.replica.status().memory).toMatchObject({ bytesMax: 12_345_678 });
});
