// @module-tag long
// Somebody deletes or moves the data directory of a member that is running, on a real file system.
import fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { backupFilesIn } from "@quorate/forming";
import { openReplica, type Replica } from "@quorate/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { longTest, sampled } from "../../../scripts/suite/effort.ts";
import { needs } from "../../../scripts/suite/needs.ts";
import { Ledger } from "../../runtime/test/ledger.ts";
import { openNodeDisk, saveRescued } from "../src/disk/disk.ts";
import { hostFolderName } from "../src/disk/host-directory.ts";
import { startMember } from "../src/replica/start.ts";
import { startBareHost } from "../src/host/open.ts";
import { restoreSnapshot } from "../src/recovery/restore-snapshot.ts";
import { NodeClock } from "../src/system/clock.ts";
import { NodeRandom } from "../src/system/random.ts";
import { startJoined } from "./joined.ts";
import { temporaryDirectory } from "./processes.ts";
import { smallBuffers } from "./small-buffers.ts";
import { freeAddresses } from "./tcp-nodes.ts";
import { until } from "./until.ts";
import { untilTestEnds } from "./witnessed.ts";

type Member = Replica<null, readonly string[]>;

const patient = { timeoutMs: 60_000 };

/** Where a group of one runs, and the warnings that it has given. */
async function newPlace() {
  const [address = ""] = await freeAddresses(1);
  const dataDir = join(await temporaryDirectory(), "parent", "data");
  const warnings: string[] = [];
  // A busy machine causes other warnings.
  const onError = ({ message }: Error): void => {
    if (/^(storage_failed|log_lost)/.test(message)) warnings.push(message);
  };
  return { warnings, dataDir, options: { id: 1, cluster: { 1: address }, dataDir, onError } };
}

type Place = Awaited<ReturnType<typeof newPlace>>;

function startFixed({ options }: Place, clusterId = "default"): Promise<Member> {
  const own = { clusterId, leadsAlone: true, stateMachine: new Ledger() };
  return untilTestEnds(startMember({ ...options, ...smallBuffers, ...own }));
}

function startInstance({ options: { dataDir, onError } }: Place): Promise<Member> {
  const own = { discover: "local", stateMachine: new Ledger(), leavesAtSignal: false } as const;
  return untilTestEnds(startJoined({ dataDir, onError, ...own }));
}

async function startCopy({ options }: Place): Promise<Member> {
  const host = await untilTestEnds(startBareHost(options));
  return host.replica("a", { stateMachine: () => new Ledger(), ...patient, create: true });
}

async function startBare({ dataDir, warnings }: Place): Promise<Member> {
  const network = {
    async open() {},
    send: () => false,
    setPeers() {},
    setRemoved() {},
    async close() {},
  };
  const ports = { network, clock: new NodeClock(), random: new NodeRandom() };
  const group = { id: 1, voters: [1], clusterId: "bare", leadsAlone: true };
  const disk = await openNodeDisk(dataDir);
  const replica = await untilTestEnds(
    openReplica({ ...group, ...ports, disk, stateMachine: new Ledger() }),
  );
  replica.subscribe((event) => event.kind === "failed" && warnings.push(event.error.message));
  return replica;
}

function deleteFiles(directory: string, pattern: RegExp): void {
  for (const name of fs.readdirSync(directory, { recursive: true, encoding: "utf8" })) {
    if (pattern.test(name)) fs.rmSync(join(directory, name));
  }
}

/** Waits for a warning that has `pattern`, and returns its first group. */
async function warned({ warnings }: Place, pattern: RegExp): Promise<string> {
  await until(`a warning has ${pattern}`, () => pattern.test(warnings.join("\n")));
  return pattern.exec(warnings.join("\n"))?.[1] ?? "";
}

/** The commands of a new group that begins with the file `snapshot`. */
async function restored(snapshot: string): Promise<readonly string[]> {
  const place = await newPlace();
  const { clusterId } = await restoreSnapshot({ snapshot, ...place.options });
  return (await (await startFixed(place, clusterId)).read(null, patient)).answer;
}

const savedIn = /is saved in (\S+\.qsnap)/;
const deleteAll = (path: string): void => fs.rmSync(path, { recursive: true });

const cases = [
  ["a fixed member", "its directory", startFixed, deleteAll],
  [
    "a fixed member",
    "the parent of its directory",
    startFixed,
    (path: string) => deleteAll(dirname(path)),
  ],
  ["a fixed member", "its segments", startFixed, (path: string) => deleteFiles(path, /\.wal$/)],
  ["a replica of openReplica", "its directory", startBare, deleteAll],
  ["an instance", "its directory", startInstance, deleteAll],
  ["a copy on a host", "its directory", startCopy, deleteAll],
] as const;

test.for(sampled(cases, 1))(
  "%s that loses %s saves a file that restores",
  async ([, , start, harm]) => {
    needs("POSIX files");
    const place = await newPlace();
    const member = await start(place);
    await member.propose("before", patient);
    place.warnings.length = 0;
    harm(place.dataDir);
    await member.propose("after", patient);
    const path = await warned(place, savedIn);
    expect(fs.statSync(path).mode & 0o777).toBe(0o600);
    expect(await restored(path)).toEqual(["before", "after"]);
  },
);

longTest(
  "a member that is closed just after a deletion saves into a private folder that git passes over",
  async () => {
    needs("POSIX files");
    const place = await newPlace();
    const member = await startFixed(place);
    await member.propose("before", patient);
    deleteAll(place.dataDir);
    await member.close();
    const [, path = ""] = savedIn.exec(place.warnings.join("\n")) ?? [];
    const folder = dirname(path);
    expect(fs.readdirSync(dirname(place.dataDir))).toEqual([basename(folder)]);
    expect(fs.statSync(folder).mode & 0o777).toBe(0o700);
    expect(fs.readFileSync(join(folder, ".gitignore"), "utf8")).toMatch(/^\*$/m);
    expect(await restored(path)).toEqual(["before"]);
  },
);

test("a save that fails leaves no folder", async () => {
  const dataDir = await temporaryDirectory();
  await expect(saveRescued(dataDir, () => Promise.reject(new Error("no way")))).rejects.toThrow(
    "no way",
  );
  expect(fs.readdirSync(dataDir)).toEqual([]);
});

test.for(
  sampled(
    [
      ["a fixed member", "is closed", startFixed],
      ["an instance", "is closed", startInstance],
      ["a fixed member", "writes", startFixed],
      ["a copy on a host", "writes", startCopy],
    ] as const,
    1,
  ),
)("%s that loses its snapshot and %s warns, and takes a new one", async ([, action, start]) => {
  needs("POSIX files");
  const place = await newPlace();
  const member = await start(place);
  await member.propose("before", patient);
  deleteFiles(place.dataDir, /\.qsnap$/);
  await (action === "writes" ? member.propose("after", patient) : member.close());
  await warned(place, /was deleted.* goes on/);
  if (action === "writes") await member.propose("later", patient);
  expect(member.status().failure).toBeUndefined();
  expect(fs.readdirSync(place.dataDir, { recursive: true })).toContainEqual(
    expect.stringMatching(/\b[\da-f]{16}\.qsnap$/),
  );
});

test.for(
  sampled(
    [
      ["a copy on a host", startCopy],
      ["an instance", startInstance],
    ] as const,
    1,
  ),
)("%s writes nothing into an empty next segment that was deleted", async ([, start]) => {
  needs("POSIX files");
  const place = await newPlace();
  const member = await start(place);
  const commands = ["a".repeat(9000), "b", "c".repeat(9000)] as const;
  const paths = (): string[] =>
    fs
      .readdirSync(place.dataDir, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith("02.wal") && !name.includes("catalog"))
      .map((name) => join(place.dataDir, name));
  await member.propose(commands[0], patient);
  await until("the next segment exists", () => paths().length === 1);
  await member.propose(commands[1], patient);
  const [path = ""] = paths();
  fs.rmSync(path);
  await member.propose(commands[2], patient);
  expect(fs.readFileSync(path, "latin1")).toContain("c".repeat(100));
  await member.close();
  expect(place.warnings.join("\n")).not.toContain("storage_failed");
});

longTest(
  "a host saves its idle groups too before it stops, and its next start names the files",
  async () => {
    needs("POSIX files");
    const place = await newPlace();
    const host = await untilTestEnds(startBareHost(place.options));
    const open = (name: string) =>
      host.replica(name, { stateMachine: () => new Ledger(), ...patient, create: true });
    const [busy, idle] = [await open("busy"), await open("idle")];
    await idle.propose("idle", patient);
    await busy.propose("before", patient);
    deleteAll(place.dataDir);
    await busy.propose("after", patient);
    await warned(place, /host 1 has stopped, since its catalog has failed/);
    const path = await warned(place, /"idle".*is saved in (\S+\.qsnap)/);
    expect(await restored(path)).toEqual(["idle"]);
    await host.close();
    await untilTestEnds(startBareHost(place.options));
    await warned(place, /has no log.*was saved in .*rescued/);
  },
);

/** A host with the groups "busy" and "idle", each of which has its name as its only command. */
async function startTwoGroups(place: Place, busyMachine = new Ledger()) {
  const host = await untilTestEnds(startBareHost(place.options));
  const open = async (name: string, machine: Ledger) => {
    const group = await host.replica(name, {
      stateMachine: () => machine,
      ...patient,
      create: true,
    });
    await group.propose(name, patient);
    return group;
  };
  const busy = await open("busy", busyMachine);
  const folder = join(place.dataDir, hostFolderName);
  const first = fs.readdirSync(folder).map((name) => join(folder, name));
  await open("idle", new Ledger());
  return { host, busy, busyAndCatalog: first.filter((path) => fs.statSync(path).isDirectory()) };
}

longTest("a host saves a group that the deletion reaches after the catalog", async () => {
  needs("POSIX files");
  const place = await newPlace();
  const { host, busy, busyAndCatalog } = await startTwoGroups(place);
  for (const path of busyAndCatalog) deleteAll(path);
  await busy.propose("after", patient);
  await until("the host is not ready", () => !host.inspector.isReady(true));
  fs.rmSync(place.dataDir, { recursive: true, maxRetries: 100, retryDelay: 0 });
  await warned(place, /host 1 has stopped, since its catalog has failed/);
  expect(await restored(await warned(place, /"idle".*is saved in (\S+\.qsnap)/))).toEqual(["idle"]);
  const path = await warned(place, /"busy".*is saved in (\S+\.qsnap)/);
  expect(await restored(path)).toEqual(["busy", "after"]);
});

longTest("a state machine that hangs keeps no other group of its host from saving", async () => {
  needs("POSIX files");
  const place = await newPlace();
  const machine = new Ledger();
  const { busy } = await startTwoGroups(place, machine);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  vi.spyOn(machine.snapshots, "save").mockImplementation(async function* save() {
    yield released.then(() => new Uint8Array(0));
  });
  try {
    deleteAll(place.dataDir);
    await busy.propose("after", patient);
    await warned(place, /"idle".*is saved in/);
  } finally {
    release();
  }
});

longTest("a host that is closed while its groups save names their files", async () => {
  needs("POSIX files");
  const place = await newPlace();
  const machine = new Ledger();
  const { host, busy } = await startTwoGroups(place, machine);
  machine.saveFailure = new Error("not yet");
  deleteAll(place.dataDir);
  await busy.propose("after", patient);
  await warned(place, /"busy".*cannot save its state/);
  machine.saveFailure = undefined;
  await host.close();
  const [, path = ""] = /"busy".*is saved in (\S+\.qsnap)/.exec(place.warnings.join("\n")) ?? [];
  expect(await restored(path)).toEqual(["busy", "after"]);
});

test.for([
  "3.rescued-20270104T091500Z-3fa1c2d4.snap",
  "3/3.rescued-20270104T091500Z-3fa1c2d4.snap",
  "3.rescued-20270104T091500Z-3fa1c2d4/3.rescued-20270104T091500Z-3fa1c2d4.snap",
  "3.rescued-20270104T091500Z-3fa1c2d4/3.rescued-20270104T091500Z-3fa1c2d4.qsnap",
])(
  "a local process names the state that the holder of another folder has saved: %s",
  async (name) => {
    const place = await newPlace();
    const path = join(place.dataDir, name);
    for (const folder of [join(place.dataDir, "1"), dirname(path)]) {
      fs.mkdirSync(folder, { recursive: true });
    }
    fs.writeFileSync(path, "");
    await startInstance(place);
    expect(place.warnings.join("\n")).toContain(`was saved in ${path}.`);
  },
);

longTest("a host that cannot save its groups stays, and is not ready", async () => {
  needs("POSIX files");
  const place = await newPlace();
  const host = await untilTestEnds(startBareHost(place.options));
  const group = await host.replica("a", {
    stateMachine: () => new Ledger(),
    ...patient,
    create: true,
  });
  await group.propose("before", patient);
  const parent = dirname(place.dataDir);
  deleteAll(parent);
  fs.writeFileSync(parent, "");
  await group.propose("after", patient);
  await warned(place, /"a".*cannot save its state/);
  await until("the host is not ready", () => !host.inspector.isReady(true));
  fs.rmSync(parent);
  const path = await warned(place, /"a".*is saved in (\S+\.qsnap)/);
  expect(await restored(path)).toEqual(["before", "after"]);
});

longTest(
  "a state that was saved in the data directory passes neither for a log nor for a backup",
  async () => {
    needs("POSIX files");
    const place = await newPlace();
    const member = await startFixed(place);
    await member.propose("before", patient);
    deleteFiles(place.dataDir, /\.(wal|qsnap)$/);
    await member.propose("after", patient);
    const path = await warned(place, savedIn);
    expect(dirname(dirname(path))).toBe(place.dataDir);
    await member.close();
    expect(backupFilesIn([{ name: basename(path), bytes: 1 }]).backups).toEqual([]);

    const again = await startFixed(place);
    await warned(place, new RegExp(`has no log.*was saved in \\S+${basename(path)}`));
    expect((await again.read(null, patient)).answer).toEqual([]);
    expect(await restored(path)).toEqual(["before", "after"]);
  },
);

longTest("a member whose files were replaced by copies saves its state", async () => {
  needs("POSIX files");
  const place = await newPlace();
  const member = await startFixed(place);
  await member.propose("before", patient);
  const segment = join(place.dataDir, "0000000000000001.wal");
  fs.copyFileSync(segment, `${segment}.copy`);
  fs.renameSync(`${segment}.copy`, segment);
  await member.propose("after", patient);
  expect(await restored(await warned(place, savedIn))).toEqual(["before", "after"]);
});

longTest(
  "a member whose parent directory was renamed warns, goes on, and loses nothing",
  async () => {
    needs("POSIX files");
    const place = await newPlace();
    const member = await startFixed(place);
    await member.propose("before", patient);
    const parent = dirname(place.dataDir);
    fs.renameSync(parent, `${parent}.moved`);
    await member.propose("after", patient);
    await warned(place, /cannot find 2 files, such as 0+1\.wal/);
    await member.propose("later", patient);
    fs.renameSync(`${parent}.moved`, parent);
    await member.close();
    const again = await startFixed(place);
    expect((await again.read(null, patient)).answer).toEqual(["before", "after", "later"]);
    expect(place.warnings).toHaveLength(1);
  },
);

longTest(
  "a member without a place for its state says so, and saves once there is one",
  async () => {
    needs("POSIX files");
    const place = await newPlace();
    const member = await startFixed(place);
    await member.propose("before", patient);
    const parent = dirname(place.dataDir);
    deleteAll(parent);
    fs.writeFileSync(parent, "");
    await member.propose("after", patient);
    await warned(place, /cannot save its state, and keeps trying/);
    expect(member.status().state).toBe("running");
    fs.rmSync(parent);
    expect(await restored(await warned(place, savedIn))).toEqual(["before", "after"]);
  },
);

test.for(
  sampled(
    [
      ["a fixed member", startFixed, /has no log, only remains of one \(closed-.*reserve\)/],
      ["an instance", startInstance, /the files of its log are gone/],
      ["a host", startCopy, /catalog has no log, only remains of one/],
    ] as const,
    1,
  ),
)("%s that starts with only the remains of a log says so", async ([, start, warning]) => {
  const place = await newPlace();
  const first = start === startCopy ? await startBareHost(place.options) : await start(place);
  onTestFinished(() => first.close());
  if ("propose" in first) await first.propose("before", patient);
  await first.close();
  expect(place.warnings.filter((text) => /no log|are gone/.test(text))).toEqual([]);
  deleteFiles(place.dataDir, /\.(wal|qsnap)$/);
  await start(place);
  await warned(place, warning);
});

test("a start after a crash in the very first start says nothing", async () => {
  const place = await newPlace();
  fs.mkdirSync(place.dataDir, { recursive: true });
  fs.writeFileSync(join(place.dataDir, "0000000000000001.wal.tmp"), "");
  await startFixed(place);
  expect(place.warnings).toEqual([]);
});
