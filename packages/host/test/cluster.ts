// Whole hosts in one process, on a clock that moves only while a test waits.
import { assert, type Entry, joinChunks, type NodeId, RaftError } from "@quorate/core";
import type { Clock, Disk, StateMachine } from "@quorate/runtime";
import { LoopbackHub, ManualClock, SeededRandom } from "@quorate/runtime/testing";
import { decodeData, encodeData } from "@quorate/typed";
import { MemoryDisk } from "@quorate/wal/testing";
import { type Disks, type Host, type HostSettings, openHost } from "../src/index.ts";

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** `value`, which a test is sure to have. */
export function found<T>(value: T | undefined): T {
  assert(value !== undefined, "a test has what it counts on");
  return value;
}

/** Keeps the commands as words. */
export class Words implements StateMachine<undefined, string[]> {
  words: string[] = [];
  readonly snapshots = {
    kind: "memory" as const,
    save: () => [encoder.encode(this.words.join(" "))],
    restore: async (chunks: AsyncIterable<Uint8Array>) => {
      const read: Uint8Array[] = [];
      for await (const chunk of chunks) read.push(chunk);
      this.words = decoder.decode(joinChunks(read)).match(/\S+/g) ?? [];
    },
  };

  apply(entries: readonly Entry[]): Uint8Array[] {
    this.words.push(...entries.map(({ data }) => decoder.decode(data)));
    return entries.map(() => new Uint8Array(0));
  }

  query(): string[] {
    return [...this.words];
  }
}

/** The options of a group of words. */
export const words = { stateMachine: (): Words => new Words() };

/** The directories of one run of a host. */
class MemoryDisks implements Disks {
  readonly directories = new Map<string, MemoryDisk>();

  #isDead = false;

  async list(): Promise<readonly string[]> {
    return [...this.directories.keys()];
  }

  async open(name: string): Promise<Disk> {
    if (!this.directories.has(name)) this.#change(name, new MemoryDisk());
    return found(this.directories.get(name));
  }

  async remove(name: string): Promise<void> {
    this.#change(name, undefined);
  }

  /** What the next run finds. */
  afterKill(): MemoryDisks {
    const next = new MemoryDisks();
    for (const [name, disk] of this.directories) next.directories.set(name, disk.afterKill());
    this.#isDead = true;
    return next;
  }

  #change(name: string, disk: MemoryDisk | undefined): void {
    if (this.#isDead) throw new RaftError("storage_failed", "the process is dead");
    if (disk === undefined) this.directories.delete(name);
    else this.directories.set(name, disk);
  }
}

/** Hosts with the ids from 1, and an election timeout of 1,000 ms. */
export class Cluster {
  readonly clock = new ManualClock();
  readonly hub = new LoopbackHub(this.clock);
  readonly hosts = new Map<NodeId, Host>();
  readonly disks = new Map<NodeId, MemoryDisks>();
  /** What `onError` was told, after the id of the host. */
  readonly errors: string[] = [];
  readonly #founders: readonly NodeId[];
  readonly #settings: Partial<HostSettings>;
  readonly #runs = new Map<NodeId, { isDead: boolean }>();
  #seed = 0;

  private constructor(count: number, settings: Partial<HostSettings>) {
    this.#founders = Array.from({ length: count }, (_, at) => at + 1);
    this.#settings = settings;
  }

  /** Starts `count` hosts. */
  static async start(count: number, settings: Partial<HostSettings> = {}): Promise<Cluster> {
    const cluster = new Cluster(count, settings);
    await Promise.all(cluster.#founders.map((id) => cluster.start(id)));
    return cluster;
  }

  host(id: NodeId): Host {
    return found(this.hosts.get(id));
  }

  disksOf(id: NodeId): MemoryDisks {
    return found(this.disks.get(id));
  }

  /** Starts a host, which joins unless it is one of the first. */
  async start(id: NodeId, settings: Partial<HostSettings> = {}): Promise<Host> {
    const join = !this.#founders.includes(id);
    const disks = this.disks.get(id) ?? new MemoryDisks();
    const run = { isDead: false };
    this.disks.set(id, disks);
    this.#runs.set(id, run);
    const unlessDead = (callback: () => void) => () => void (run.isDead || callback());
    const clock: Clock = {
      now: () => this.clock.now(),
      wall: () => this.clock.wall(),
      setTimer: (ms, callback) => this.clock.setTimer(ms, unlessDead(callback)),
      defer: (callback) => this.clock.defer(unlessDead(callback)),
    };
    const opening = openHost({
      id,
      clusterId: "test",
      voters: join ? [] : this.#founders,
      join,
      network: this.hub.network(id),
      disks,
      clock,
      random: new SeededRandom(++this.#seed),
      values: { encode: encodeData, decode: decodeData },
      onError: (error) => void (run.isDead || this.errors.push(`${id} ${error.message}`)),
      ...this.#settings,
      ...settings,
    });
    const host = await this.run(opening);
    this.hosts.set(id, host);
    return host;
  }

  /** Starts a host, and adds it. */
  async add(id: NodeId, settings: Partial<HostSettings> = {}): Promise<Host> {
    const [member] = this.hosts.values();
    const host = await this.start(id, settings);
    await this.run(found(member).members.add({ id, address: "" }));
    return host;
  }

  kill(id: NodeId): void {
    found(this.#runs.get(id)).isDead = true;
    this.hub.kill(id);
    this.disks.set(id, this.disksOf(id).afterKill());
    this.hosts.delete(id);
  }

  /** Calls all hosts at once, and returns the result of the one that was started first. */
  async onAll<T>(call: (host: Host) => Promise<T>): Promise<T> {
    const calls = [...this.hosts.values()].map(call);
    await this.run(Promise.all(calls));
    return found(calls[0]);
  }

  /** Lets time pass until `work` has settled. */
  async run<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    await this.until(() => isOver);
    return work;
  }

  /** Lets time pass until `holds`. It passes only while there is nothing else to do. */
  async until(holds: () => boolean, msMax = 120_000): Promise<void> {
    const endMs = this.clock.now() + msMax;
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      if (holds()) return;
      if (this.clock.now() > endMs) {
        throw new Error(`never: ${holds.toString()}\n${this.errors.join("\n")}`);
      }
      if (this.clock.hasDeferred) this.clock.runDeferred();
      else this.clock.advance(50);
    }
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.clock.now() + ms;
    await this.until(() => this.clock.now() >= endMs, Infinity);
  }

  /** The directories of copies on a host. */
  directoriesOf(id: NodeId): string[] {
    return [...this.disksOf(id).directories.keys()].filter((name) => name !== "catalog").sort();
  }

  /** How many directories of copies each running host has, by id. */
  get copyCounts(): number[] {
    return this.#ids.map((id) => this.directoriesOf(id).length);
  }

  /** How many groups each running host leads, by id. */
  get leaderCounts(): number[] {
    return this.#ids.map((id) => {
      const { groups } = this.host(id).status();
      return groups.filter(({ leader }) => leader === id).length;
    });
  }

  get #ids(): NodeId[] {
    return [...this.hosts.keys()].sort((a, b) => a - b);
  }
}
