import { join } from "node:path";
import { at } from "@quorate/core";
import { freePorts } from "@quorate/app/testing";
import { ProcessGroup, type Subprocess } from "@quorate/scripts/processes";
import type { Figure } from "../figure.ts";
import { inSteps } from "../progress.ts";
import { Samples } from "../samples.ts";

/** A process with a replica, which does one of its tasks at a time. */
export class Member {
  readonly #child: Subprocess;
  readonly #started: Promise<unknown>;

  constructor(
    processes: ProcessGroup,
    kind: "bare" | "store" | "skeleton",
    id: number,
    dir: string,
    ports: number[],
    role = "founds",
  ) {
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const given = [kind, String(id), join(dir, `${kind}-${id}`), role, ...addresses];
    const program = new URL("./member-process.js", import.meta.url);
    this.#child = processes.fork([...process.execArgv, "--expose-gc", program, ...given]);
    this.#started = this.#child.nextMessage();
  }

  async ask(task: string, ...given: number[]): Promise<number[]> {
    await this.#started;
    this.#child.send([task, ...given]);
    return this.#child.nextMessage();
  }

  kill(): Promise<void> {
    return this.#child.kill();
  }
}

/** What the store costs, with keys of 32 bytes and values of 100. */
export async function measureStore(dir: string, isQuick: boolean): Promise<Figure[]> {
  const ports = await freePorts(6);
  const processes = new ProcessGroup();
  const bare = [1, 2, 3].map((id) => new Member(processes, "bare", id, dir, ports.slice(0, 3)));
  const store = [1, 2, 3].map((id) => new Member(processes, "store", id, dir, ports.slice(3)));
  let figures: Figure[];
  try {
    figures = await measureGroup(at(bare, 0), store, isQuick ? 2 : 7);
  } finally {
    await processes.close();
  }
  return [...figures, ...(await measureLarge(join(dir, "large"), isQuick ? 100_000 : 1_000_000))];
}

async function measureGroup(bare: Member, store: Member[], rounds: number): Promise<Figure[]> {
  const leader = at(store, 0);
  const follower = at(store, 1);
  await Promise.all([bare.ask("lead"), leader.ask("lead")]);
  const figures: Figure[] = [];
  /** Measures a figure and its floor in turns, after a round that warms them up. */
  const compare = async (
    name: string,
    unit: string,
    floorName: string,
    floor: () => Promise<number[]>,
    own: () => Promise<number[]>,
  ): Promise<void> => {
    const floors: number[] = [];
    const owns: number[] = [];
    for (let round = 0; round <= rounds; round++) {
      floors.push(...(await floor()));
      owns.push(...(await own()));
    }
    const value = new Samples(floors.slice(1)).median;
    figures.push({ ...figureOf(name, unit, owns.slice(1)), floor: { name: floorName, value } });
  };
  for (const clients of inSteps([1024, 64, 1], 0, 0.5)) {
    const write = (member: Member) => () =>
      member.ask("write", Math.min(1e5, 1000 * clients), clients);
    await compare(`writes, ${clients} clients`, "/s", "a bare replica", write(bare), write(leader));
  }
  // All members at once. The slowest decides.
  const inAll =
    (task: string, count: number, clients = 1) =>
    async () => {
      const rates = await Promise.all(store.map((member) => member.ask(task, count, clients)));
      return [store.length * Math.min(...rates.flat())];
    };
  const puts = inAll("putOne", 20_000, 200);
  await compare(
    "increments of one key, 600 clients",
    "/s",
    "puts",
    puts,
    inAll("increment", 20_000, 200),
  );
  await compare(
    "600 updates of one key at once",
    "/s",
    "600 puts",
    inAll("putOne", 200, 200),
    inAll("update", 200),
  );
  figures.push(await measureReads(follower, 10_000));
  await follower.ask("listen");
  const ping = (): Promise<number[]> => leader.ask("ping", 200);
  await compare("write to watcher on a follower", "ms", "that write", ping, () =>
    follower.ask("heard"),
  );
  const watched = (first: number, count: number) => async () => {
    await leader.ask("watch", first, count);
    return leader.ask("write", 50_000, 1024);
  };
  for (const [first, concerned] of [
    [10_000, "none"],
    [0, "one"],
  ] as const) {
    const name = `writes that concern ${concerned} of 10,000 watchers`;
    await compare(name, "/s", "without watchers", watched(0, 0), watched(first, 10_000));
  }
  return figures;
}

async function measureReads(member: Member, keyCount: number): Promise<Figure> {
  const rates: number[] = [];
  for (let round = 0; round < 9; round++) rates.push(...(await member.ask("read", 100_000)));
  return figureOf(`local reads, ${keyCount} keys`, "/s", rates);
}

/** A group of one, so that its pauses are not those of processes that wait for a core. */
async function measureLarge(dir: string, count: number): Promise<Figure[]> {
  const ports = await freePorts(2);
  const processes = new ProcessGroup();
  const figures: Figure[] = [];
  const add = (name: string, unit: string, value = 0): void => {
    figures.push(figureOf(`${count} keys: ${name}`, unit, [value]));
  };
  let member = new Member(processes, "store", 1, dir, ports.slice(0, 1));
  const learner = new Member(processes, "store", 2, dir, ports, "joins");
  const watchPauses = async (task: string, ...given: number[]): Promise<void> => {
    const [ms, pauseMs] = await member.ask(task, ...given);
    add(task, "ms", ms);
    add(`${task}, longest pause`, "ms", pauseMs);
  };
  try {
    const [empty = 0] = await member.ask("heap");
    await member.ask("fill", count);
    const [full = 0] = await member.ask("heap");
    add("heap per key", "B", (full - empty) / count);
    figures.push(await measureReads(member, count));
    for (const task of ["list", "compact", "snapshot"]) await watchPauses(task, count);
    await member.kill();
    let startMs = performance.now();
    member = new Member(processes, "store", 1, dir, ports.slice(0, 1));
    await member.ask("reach", count);
    add("restart", "ms", performance.now() - startMs);
    startMs = performance.now();
    await Promise.all([member.ask("add", at(ports, 1)), learner.ask("reach", count)]);
    add("a new member catches up", "ms", performance.now() - startMs);
    await learner.kill();
    await watchPauses("expire", count, 5000 + count / 12);
  } finally {
    await processes.close();
  }
  return figures;
}

/** The median of `values`, as a figure of the store. */
export function figureOf(name: string, unit: string, values: readonly number[]): Figure {
  const { median: value, min, max } = new Samples(values);
  const isRate = unit === "/s";
  return {
    group: isRate ? "throughput" : "latency",
    name: `store, ${name}`,
    value,
    unit,
    ...(values.length > 1 && { spread: [min, max] }),
    better: isRate ? "more" : "less",
  };
}
