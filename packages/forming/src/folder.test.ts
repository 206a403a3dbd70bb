// @module-tag long
import { hasCode, newEntry } from "@quorate/core";
import { SeededRandom } from "@quorate/runtime/testing";
import { inspectLog, openWal, parseFileName, type ReadableDisk } from "@quorate/wal";
import { type DiskFault, MemoryDisk } from "@quorate/wal/testing";
import { expect, test } from "vitest";
import { sampled, sized } from "../../../scripts/suite/effort.ts";
import { Folder } from "./folder.ts";
import { stateName } from "./state-name.ts";
import { type LogPlace, writeContinuedLog, writeFounderLog, writeJoinerLog } from "./logs.ts";
import { newOriginId } from "./rules/origin.ts";

const random = new SeededRandom(1);
const [clusterId, segmentBytes] = ["test", 4096];
const origin = newOriginId(random, 1000);
const founding = { origin, founders: [{ token: "a", address: "a:1" }] };

function placeOn(disk: MemoryDisk): LogPlace {
  return { disk, random, clusterId, segmentBytes };
}

/** The log of a fixed member with the id 1 and 9 entries, in several files. */
async function writeFixedLog(disk: MemoryDisk): Promise<void> {
  await writeFounderLog(placeOn(disk), 1, founding);
  const identity = { clusterId, nodeId: 1 };
  const incarnation = new Uint8Array(16);
  const { wal, snapshots } = await openWal(disk, { identity, incarnation, segmentBytes });
  for (let index = 1; index <= 9; index++) {
    const entries = [newEntry({ term: 1, index }, "command", new Uint8Array(600))];
    await wal.append({ entries, hardState: { term: 1, vote: 1, commitIndex: index - 1 } });
  }
  await snapshots.close();
  await wal.close();
}

async function join(folder: Folder, disk: MemoryDisk): Promise<void> {
  const owner = { id: 7, origin };
  await folder.becomeMember(() => writeJoinerLog(placeOn(disk), 7, origin).then(() => owner));
}

async function copy(folder: Folder, disk: MemoryDisk): Promise<void> {
  const next = { wallMs: 2000, address: "a:1" };
  await folder.becomeMember(() => writeContinuedLog(placeOn(disk), folder.abandoned, next));
}

async function logOn(disk: ReadableDisk): Promise<string> {
  if (!(await disk.list()).some((name) => parseFileName(name) !== undefined)) return "none";
  const { identity, last, damages } = await inspectLog(disk);
  return damages[0]?.message ?? `${last.index} entries of ${identity?.nodeId}`;
}

/** Describes the state in which the next start finds `disk`. */
async function outcomeOn(disk: MemoryDisk): Promise<string> {
  const folder = await Folder.open(disk);
  if (folder.state.kind === "continuing") await copy(folder, disk);
  const { state } = folder;
  if (state.kind === "accepted") return "accepted";
  const kind = state.kind === "member" ? `member ${state.id}` : state.kind;
  return `${kind}, log: ${await logOn(disk)}, aside: ${await logOn(folder.abandoned)}`;
}

interface Change {
  readonly hasLog: boolean;
  readonly make: (folder: Folder, disk: MemoryDisk) => Promise<void>;
  /** The states in which a crash may leave the folder, in order. */
  readonly outcomes: readonly string[];
}

const empty = "empty, log: none, aside: none";
const member = "member 1, log: 9 entries of 1, aside: none";
const joined = "member 7, log: 0 entries of 7, aside: none";
const changes: Readonly<Record<string, Change>> = {
  founding: {
    hasLog: false,
    make: async (folder, disk) => {
      await folder.set({ kind: "accepted", token: "a", founding });
      const owner = { id: 1, origin };
      await folder.becomeMember(() =>
        writeFounderLog(placeOn(disk), 1, founding).then(() => owner),
      );
    },
    outcomes: [empty, "accepted", "member 1, log: 0 entries of 1, aside: none"],
  },
  joining: { hasLog: false, make: join, outcomes: [empty, joined] },
  discarding: {
    hasLog: true,
    make: (folder) => folder.set({ kind: "empty" }),
    outcomes: [member, empty],
  },
  "joining anew": {
    hasLog: true,
    make: async (folder, disk) => {
      await folder.retire("removed");
      await join(folder, disk);
      await folder.dropRemoved();
    },
    outcomes: [member, empty, joined],
  },
  yielding: {
    hasLog: true,
    make: (folder, disk) => folder.retire("yielded").then(() => join(folder, disk)),
    outcomes: [
      member,
      "empty, log: none, aside: 9 entries of 1",
      "member 7, log: 0 entries of 7, aside: 9 entries of 1",
    ],
  },
  continuing: {
    hasLog: true,
    make: (folder, disk) => folder.retire("continued").then(() => copy(folder, disk)),
    outcomes: [member, "member 2, log: 9 entries of 2, aside: 9 entries of 1"],
  },
};

const faults = sized<DiskFault[]>(["kill-after"], ["kill-after", "fail", "full"]);

test.each(sampled(Object.entries(changes), 2))(
  "a fault at any operation of the disk, while %s, leaves a whole state",
  async (_, { hasLog, make, outcomes }) => {
    const start = new MemoryDisk();
    if (hasLog) await writeFixedLog(start);
    const seen = new Set<string>();
    for (const fault of faults) {
      for (let number = 1, isHit = true; isHit; number++) {
        const disk = start.afterKill();
        disk.intercept = (operation) => (operation.number === number ? fault : undefined);
        await Folder.open(disk)
          .then((folder) => make(folder, disk))
          .catch((error: unknown) => {
            if (!hasCode(error, "storage_failed") && !hasCode(error, "disk_full")) throw error;
          });
        isHit = disk.operationCount >= number;
        if (!isHit) expect(await outcomeOn(disk.afterPowerLoss(() => false))).toBe(outcomes.at(-1));
        seen.add(await outcomeOn(disk.afterKill()));
        for (let count = 0; count < sized(1, 2, 4); count++) {
          seen.add(await outcomeOn(disk.afterPowerLoss(() => random.uint32() % 2 === 0)));
        }
      }
    }
    expect([...seen]).toEqual(outcomes);
  },
);

test("the log of a fixed member is taken over, also where an instance has waited in vain", async () => {
  const disk = new MemoryDisk();
  const folder = await Folder.open(disk);
  await folder.set({ kind: "accepted", token: "a", founding });
  await folder.set({ kind: "empty" });
  await writeFixedLog(disk);
  expect((await Folder.open(disk)).state).toEqual({ kind: "member", id: 1, origin, address: "" });
});

test("a state that cannot be read is refused, with a remedy", async () => {
  const disk = new MemoryDisk();
  disk.writeFile(stateName, new Uint8Array(3));
  await expect(Folder.open(disk)).rejects.toThrow(/^corrupt: .* empty data directory/);
});
