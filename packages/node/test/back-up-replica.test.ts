// @module-tag long
import { readdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  decodeSessionResult,
  encodeSessionCommand,
  exactlyOnce,
  type StateMachine,
} from "@quorate/runtime";
import { expect, onTestFinished, test } from "vitest";
import { sampled } from "../../../scripts/suite/effort.ts";
import { Database } from "../../runtime/test/database.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { startMember } from "../src/replica/start.ts";
import { startBareHost } from "../src/host/open.ts";
import { backUpReplica } from "../src/recovery/back-up-replica.ts";
import { restoreSnapshot } from "../src/recovery/restore-snapshot.ts";
import { startJoined } from "./joined.ts";
import { temporaryDirectory } from "./processes.ts";
import { freeAddresses } from "./tcp-nodes.ts";

type Machine = StateMachine<null, readonly string[]>;

const patient = { timeoutMs: 60_000 };
const command = Buffer.from("a");
const once = encodeSessionCommand({ kind: "once", stamp: 1, ttlMs: 1, key: command, command });
const durable = (): Machine => exactlyOnce(new Database());

async function newPlace() {
  const [address = ""] = await freeAddresses(1);
  return { id: 1, cluster: { 1: address }, dataDir: await temporaryDirectory() };
}

function closedLater<Open extends { close(): Promise<void> }>(open: Open): Open {
  onTestFinished(() => open.close());
  return open;
}

async function startFixed(make: () => Machine) {
  return closedLater(
    await startMember({ ...(await newPlace()), leadsAlone: true, stateMachine: make() }),
  );
}

async function startInstance(make: () => Machine) {
  const dataDir = await temporaryDirectory();
  return closedLater(await startJoined({ discover: "local", dataDir, stateMachine: make() }));
}

async function startCopy(stateMachine: () => Machine) {
  return closedLater(await startBareHost(await newPlace())).replica("a", {
    stateMachine,
    create: true,
  });
}

async function startRestored(snapshot: string, stateMachine: Machine) {
  const place = await newPlace();
  const { clusterId } = await restoreSnapshot({ snapshot, ...place });
  return closedLater(await startMember({ clusterId, leadsAlone: true, stateMachine, ...place }));
}

const kinds = [
  ["a database", startFixed, durable],
  ["a database on a host", startCopy, durable],
  ["an instance's state in memory", startInstance, () => exactlyOnce(new Ledger())],
] as const;

test.each(sampled(kinds, 1))(
  "a backup of %s starts a new group, with its sessions",
  async (_, start, make) => {
    const path = join(await temporaryDirectory(), "backups", "state.snap");
    const replica = await start(make);
    const { index } = await replica.propose(once, patient);
    await backUpReplica(replica, path, patient);
    const long = "b".repeat(600_000);
    await replica.propose(long, patient);
    await backUpReplica(replica, path, patient);
    await replica.propose("too late", patient);
    expect(await readdir(dirname(path))).toEqual([".gitignore", "state.snap"]);

    const restored = await startRestored(path, make());
    const { result } = await restored.propose(once, patient);
    expect(decodeSessionResult(result)).toMatchObject({ kind: "replayed", index });
    expect((await restored.read(null, patient)).answer).toEqual(["a", long]);
  },
);

test("a restored directory refuses a database that is newer than the backup", async () => {
  const path = join(await temporaryDirectory(), "state.snap");
  const database = new Database();
  const replica = await startFixed(() => exactlyOnce(database));
  await backUpReplica(replica, path, patient);
  await replica.propose("a", patient);
  await replica.close();
  await expect(startRestored(path, exactlyOnce(database))).rejects.toThrow(
    /log_lost.*empty database/,
  );
});

test("a backup that fails leaves the previous file, and nothing else", async () => {
  const path = join(await temporaryDirectory(), "state.snap");
  await writeFile(path, "previous");
  const replica = await startFixed(() => ({ apply: () => [], query: () => [] }));
  await expect(backUpReplica(replica, path, patient)).rejects.toThrow("does not support snapshots");
  await expect(backUpReplica(replica, path, { signal: AbortSignal.abort() })).rejects.toThrow(
    "aborted",
  );
  await expect(backUpReplica(replica, "")).rejects.toThrow("path must name a file");
  await expect(backUpReplica({} as never, path)).rejects.toThrow("a backup needs a replica");
  expect(await readdir(dirname(path))).toEqual(["state.snap"]);
  expect(await readFile(path, "utf8")).toBe("previous");
});
