import os from "node:os";
import { freePorts, newSecret } from "@quorate/node";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { startHost } from "../src/host/start.ts";
import { longTest } from "../../../scripts/suite/effort.ts";
import { temporaryDirectory } from "../../node/test/processes.ts";
import { defaultStore } from "../src/default-store.ts";
import { openStore } from "../src/open-store.ts";

const idle = (): void => {};
/** The refusals of this file apply only to its own thread. */
const thread = false;
let dataDir: string;

function refuse(): never {
  throw new Error("A system error occurred: Unknown system error 13");
}

beforeEach(async () => {
  dataDir = await temporaryDirectory();
  const questions = [
    "networkInterfaces",
    "hostname",
    "totalmem",
    "uptime",
    "userInfo",
    "cpus",
  ] as const;
  for (const name of questions) vi.spyOn(os, name).mockImplementation(refuse);
  vi.spyOn(process, "constrainedMemory").mockImplementation(refuse);
  return () => {
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  };
});

test("a store opens and schedules jobs on a machine that tells nothing about itself", async () => {
  await using store = await openStore({ dataDir, onError: idle });
  store.schedule("@yearly", "report", idle);
  await store.lock("a");
  expect((await store.locks()).items[0]?.holders[0]?.process).toBe(`unknown:${process.pid}`);
});

test("a host starts there", async () => {
  const [port] = await freePorts(1);
  const cluster = { 1: `127.0.0.1:${port}` };
  const host = await startHost({ id: 1, cluster, dataDir, onError: idle });
  onTestFinished(() => host.close());
  expect(host.id).toBe(1);
});

longTest("an instance that is told where to listen founds its group there", async () => {
  const [port] = await freePorts(1);
  const discover = `127.0.0.1:${port}`;
  await using store = await openStore({
    discover,
    expect: 1,
    thread,
    secret: newSecret(),
    dataDir,
    onError: idle,
  });
  await store.put("a", 1);
  expect((await store.get("a"))?.value).toBe(1);
});

test("an instance that cannot know its address names the variable that gives it", async () => {
  const options = { discover: () => [], listen: "0.0.0.0:0", secret: newSecret(), dataDir };
  await expect(openStore({ ...options, thread })).rejects.toThrow(
    /invalid_options: .* set QUORATE_ADVERTISE/,
  );
});

test("a fixed member that cannot know its id names the variable, and a misspelt one", async () => {
  const print = vi.spyOn(console, "error").mockImplementation(idle);
  vi.stubEnv("QUORATE_CLUSTER", "a.invalid:7001,b.invalid:7001");
  vi.stubEnv("QUORATE_IDS", "1");
  await expect(defaultStore()).rejects.toThrow("whose name is not available: set QUORATE_ID");
  expect(print.mock.calls.join()).toMatch(
    /QUORATE_IDS is unknown.* QUORATE_ID\. See quorate\/docs\S+$/,
  );
});
