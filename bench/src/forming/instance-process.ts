import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { writeHeapSnapshot } from "node:v8";
import type * as Library from "@quorate/app";
import type { MemberStore } from "@quorate/app";
import { assert } from "@quorate/core";
import { callAtRate, callInLoops } from "../calling.ts";
import { type ComparedTask, comparedTasks } from "../redis/store-tasks.ts";
import type { Answer } from "../task-process.ts";
import { type ThreadTask, threadTasks } from "../thread/tasks.ts";
import { dataBytesIn } from "./heap.ts";

/** The first message to a process. Without `group`, it opens a store of one. */
export interface Launch {
  readonly dataDir: string;
  /** The URL of another build of the package, which it uses instead of this one. */
  readonly library?: string | undefined;
  readonly group?: {
    readonly listen: string;
    readonly secret: string;
    /** A file with the addresses of the instances, one a line. */
    readonly listPath: string;
    /** That option, which is used instead of the file. */
    readonly discover?: string | undefined;
    /**
     * Whether it is for many guests: it founds a group alone, keeps so little of the past that the limits
     * are soon reached, and does without TLS, whose handshakes would take most of the time. Its member
     * runs on the caller's thread, since the task `size` sees only the heap of that thread.
     */
    readonly isHost: boolean;
    /** The option `thread` of a store that is not for guests. */
    readonly thread: boolean | undefined;
    readonly backups?: { readonly backup: string; readonly backupIntervalMs?: number } | undefined;
  };
}

/** What a process can be asked to do. */
export type Task = keyof typeof tasks | ThreadTask | ComparedTask;

/** What it says: an answer, or at any time how long a write took, in milliseconds. */
export type Said = Answer | { readonly writeMs: number };

process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
const { dataDir, library, group } = await new Promise<Launch>((resolve) =>
  process.once("message", resolve),
);
// oxlint-disable-next-line typescript/no-unsafe-assignment -- another build has the same interface
const { openStore }: typeof Library = await import(library ?? "@quorate/app");
const say = (said: Said): void => void process.send?.(said);
const shortPast = {
  snapshotEveryCount: 200,
  snapshotTailCount: 100,
  history: { countMax: 100 },
  flightRecorderBytes: 65_536,
};
const store = await open(dataDir, group?.listen);
let writing: Promise<unknown> | undefined;
let guestCount = 0;

const tasks = {
  /** Writes until the process ends, and tells of each write that is not quick. */
  async write(): Promise<number[]> {
    const keepWriting = async (): Promise<never> => {
      for (;;) {
        const startMs = performance.now();
        await (writing = store.put(`written/${process.pid}`, startMs));
        const writeMs = performance.now() - startMs;
        if (writeMs > 1) say({ writeMs });
        await delay(10);
      }
    };
    void keepWriting();
    return [];
  },

  /** Writes keys of 10 kB each, until they have `megabytes` in all. */
  async fill(megabytes = 0): Promise<number[]> {
    const value = "x".repeat(10_000);
    for (let batch = 0; batch < megabytes; batch++) {
      await Promise.all(
        Array.from({ length: 100 }, (_, key) => store.put(`fill/${batch}/${key}`, value)),
      );
    }
    return [];
  },

  /**
   * Begins a write or a read every 5 ms, for `ms`. Answers with the time of day at which each was due, and
   * the milliseconds from then until it was done.
   */
  async pacedCalls(ms = 0): Promise<number[]> {
    const calls: Promise<number[]>[] = [];
    const [startMs, startWallMs] = [performance.now(), Date.now()];
    for (let dueMs = 0; dueMs < ms; dueMs += 5) {
      const leftMs = startMs + dueMs - performance.now();
      if (leftMs > 0) await delay(Math.ceil(leftMs));
      const call = calls.length % 2 === 0 ? store.put("paced", dueMs) : store.get("paced");
      calls.push(call.then(() => [startWallMs + dueMs, performance.now() - startMs - dueMs]));
    }
    return (await Promise.all(calls)).flat();
  },

  /** Has `clients` read or write for `ms`. Answers with the processor time in µs, and the calls. */
  async cost(isRead = 0, clients = 1, ms = 0): Promise<number[]> {
    const before = process.cpuUsage();
    const { length } = await callInLoops(
      (client) => (isRead === 1 ? store.get(`cost/${client}`) : store.put(`cost/${client}`, ms)),
      { clients, ms },
    );
    const { user, system } = process.cpuUsage(before);
    return [user + system, length];
  },

  /**
   * Begins 50 writes and reads a second, for `ms`. Answers with how many have succeeded, how many have
   * failed, and the milliseconds of the longest.
   */
  async endure(ms = 0): Promise<number[]> {
    let [count, failedCount] = [0, 0];
    const times = await callAtRate(
      () => (count++ % 2 === 0 ? store.put("paced", count) : store.get("paced")),
      { perSecond: 50, isOver: (passedMs) => passedMs >= ms, onFailure: () => void failedCount++ },
    );
    return [times.length, failedCount, Math.max(...times)];
  },

  /** Repeats a write until it succeeds. */
  async insist(): Promise<number[]> {
    const attempt = (): Promise<unknown> => store.put("insisted", true, { timeoutMs: 1000 });
    while ((await attempt().catch(() => undefined)) === undefined) await delay(50);
    return [];
  },

  /** Waits for the write that is under way. */
  async flush(): Promise<number[]> {
    await writing;
    return [];
  },

  /** The processor time so far and the time, in milliseconds, and 0 to 2 for leader, voter and learner. */
  async usage(): Promise<number[]> {
    const { user, system } = process.cpuUsage();
    const { id, role, voters } = store.replica.status();
    const rank = role === "leader" ? 0 : voters.includes(id) ? 1 : 2;
    return [(user + system) / 1000, performance.now(), rank];
  },

  /** Waits until this instance is a voter, and the change that has made it one is over. */
  async vote(): Promise<number[]> {
    for (; ; await delay(2)) {
      const { id, confState } = store.replica.status();
      if (confState.voters.includes(id) && confState.votersOutgoing.length === 0) return [];
    }
  },

  /** Has `count` more instances in this process join, schedule a job, write and leave, `atOnce` at a time. */
  async visit(count = 0, atOnce = 1): Promise<number[]> {
    const end = guestCount + count;
    const visitInTurn = async (): Promise<void> => {
      while (guestCount < end) {
        const folder = join(dataDir, `guest-${guestCount++}`);
        const guest = await open(folder, "127.0.0.1:0");
        guest.schedule("0 3 * * *", "report", () => {});
        await guest.put("visited", true);
        await guest.close();
        await rm(folder, { recursive: true });
      }
    };
    await Promise.all(Array.from({ length: atOnce }, visitInTurn));
    return [];
  },

  /** The bytes of a snapshot, of the data in the heap, and of all of it, with `count` members again. */
  async size(count = 0): Promise<number[]> {
    while (store.replica.members.list().members.length > count) await delay(100);
    // Connections linger for a second.
    await delay(2000);
    const { bytes } = await store.replica.snapshot();
    assert(gc !== undefined, "garbage can be collected");
    for (let round = 0; round < 3; round++) await delay(100).then(() => gc?.());
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    const heap = await readFile(writeHeapSnapshot(`${dataDir}.heapsnapshot`), "utf8");
    return [bytes, dataBytesIn(heap), heapUsed + arrayBuffers];
  },
};

const allTasks = { ...tasks, ...threadTasks(store), ...comparedTasks(store) };
process.on("message", ([name, ...given]: [Task, ...number[]]) => {
  void allTasks[name](...given).then((answer) => say({ answer }));
});
await store.put("ready", true);
say({ answer: [] });

function open(folder: string, listen: string | undefined): Promise<MemberStore> {
  if (group === undefined) return openStore({ dataDir: folder });
  const { secret, listPath, isHost, thread, backups } = group;
  return openStore({
    dataDir: folder,
    listen,
    ...backups,
    discover:
      group.discover ??
      (async () => (await readFile(listPath, "utf8")).split("\n").filter(Boolean)),
    onError: (error) => error.message.includes("has founded") || console.error(error.message),
    ...(isHost ? { expect: 1, insecure: true, thread: false, ...shortPast } : { secret, thread }),
  });
}
