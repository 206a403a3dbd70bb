import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Figure } from "../figure.ts";
import { ReplicaGroup, withGroup } from "../replica-group.ts";
import { reportShare } from "../progress.ts";
import { Samples } from "../samples.ts";
import { thirdsOf } from "./thirds.ts";

const tickMs = 100;
const mebi = 1 << 20;
const clients = 256;
const bytes = 256;
/** How long a client's load runs before a new one starts, which releases the recorded times. */
const secondsPerLoad = 5;
/** The minimum number of samples of the memory. */
const sampleCountMin = 60;
/** The size of the state, of which snapshots are taken at the default intervals. */
const stateBytes = 4 * mebi;

/** One sample of a replica, in bytes. */
interface MemorySample {
  readonly resident: number;
  readonly heap: number;
  readonly files: number;
}

/**
 * Measures memory and files of three replicas with default options under load for `minutes`, and compares the
 * median of the last third of the time with that of the first.
 */
export async function measureMemory(parent: string, minutes: number): Promise<Figure[]> {
  const start = (dir: string): Promise<ReplicaGroup> =>
    ReplicaGroup.start(3, dir, tickMs, {
      state: { kind: "memory", bytes: stateBytes },
    });
  return withGroup(parent, start, async (group) => {
    const leader = await group.leader();
    const end = Date.now() + minutes * 60_000;
    const writing = writeUntil(group, leader, end);
    const looks = new Map<number, MemorySample[]>(group.ids.map((id) => [id, []]));
    const everyMs = Math.min(5000, (minutes * 60_000) / sampleCountMin);
    for (; Date.now() < end; await delay(everyMs)) {
      for (const [id, seen] of looks) seen.push(await lookAt(group, id));
      reportShare(1 - (end - Date.now()) / (minutes * 60_000));
    }
    const count = await writing;
    const name = `${minutes} min of load, ${Math.round(count / 1000)}k entries of ${bytes} B`;
    return [...looks].flatMap(([id, seen]) => {
      return figuresOf(`${name}, ${id === leader ? "the leader" : "a follower"}`, seen);
    });
  });
}

/** Keeps the clients writing until `endMs`. Returns the number of entries written. */
async function writeUntil(group: ReplicaGroup, leader: number, endMs: number): Promise<number> {
  let count = 0;
  while (Date.now() < endMs) {
    const seconds = Math.min(secondsPerLoad, Math.max(0.1, (endMs - Date.now()) / 1000));
    const writes = Number.MAX_SAFE_INTEGER;
    const command = { kind: "load", clients, bytes, writes, seconds } as const;
    count += (await group.ask(leader, command, "load")).result.writes;
  }
  return count;
}

async function lookAt(group: ReplicaGroup, id: number): Promise<MemorySample> {
  const { usage } = await group.ask(id, { kind: "usage" }, "usage");
  const files = filesBytes(group.directoryOf(id));
  return { resident: usage.rssBytes, heap: usage.heapUsedBytes, files };
}

/** The total size of the files in `directory`; a file that disappears meanwhile does not count. */
function filesBytes(directory: string): number {
  let sum = 0;
  for (const name of readdirSync(directory)) {
    sum += statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0;
  }
  return sum;
}

function figuresOf(name: string, looks: readonly MemorySample[]): Figure[] {
  const kinds = [
    [name, "in memory", (look: MemorySample) => look.resident],
    ["…", "of it on the heap", (look: MemorySample) => look.heap],
    ["…", "in files", (look: MemorySample) => look.files],
  ] as const;
  return kinds.map(([who, what, bytesOf]) => {
    const { first, last } = thirdsOf(looks.map((look) => bytesOf(look) / mebi));
    const late = new Samples(last);
    return {
      group: "growth",
      name: `${who}, ${what}`,
      value: late.median,
      unit: "MiB",
      spread: [late.min, late.max],
      floor: { name: "in the first third", value: new Samples(first).median },
      better: "less",
    };
  });
}
