// Whole hosts in one process, on a clock that moves only while a test waits.
import { assert, type Entry, joinChunks, type NodeId } from "@quorate/core";
import type { Network, StateMachine } from "@quorate/runtime";
import { decodeData, encodeData } from "@quorate/typed";
import {
  foundingOrJoining,
  MemoryGroup,
  type MemoryProcess,
} from "../../runtime/test/memory-group.ts";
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
      const read = await Array.fromAsync(chunks);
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
export const words = { stateMachine: (): Words => new Words(), create: true };

/** Hosts with the ids from 1, and an election timeout of 1,000 ms. Hosts beyond the first ones join. */
export class Cluster extends MemoryGroup<
  Host,
  [settings?: Partial<HostSettings> & { network?: Network; disks?: Disks }]
> {
  /** What `onError` was told, after the id of the host. */
  readonly errors: string[] = [];
  readonly #founders: readonly NodeId[];

  private constructor(count: number, settings: Partial<HostSettings>) {
    super((process, own) => this.#open(process, { ...settings, ...own }), {
      close: (host) => host.close(),
      stepMs: 50,
      waitMsMax: 120_000,
      checksEveryTurn: true,
    });
    this.#founders = Array.from({ length: count }, (_, at) => at + 1);
  }

  /** Starts `count` hosts. */
  static async start(count: number, settings: Partial<HostSettings> = {}): Promise<Cluster> {
    const cluster = new Cluster(count, settings);
    await Promise.all(cluster.#founders.map((id) => cluster.start(id)));
    return cluster;
  }

  /** Starts a host, and adds it. */
  async add(id: NodeId, settings: Partial<HostSettings> = {}): Promise<Host> {
    const [member] = this.nodes;
    const host = await this.start(id, settings);
    await this.done(found(member).members.add({ id, address: "" }));
    return host;
  }

  /** Calls all hosts at once, and returns the result of the one that was started first. */
  async onAll<T>(call: (host: Host) => Promise<T>): Promise<T> {
    const calls = this.nodes.map(call);
    await this.done(Promise.all(calls));
    return found(calls[0]);
  }

  /** The directories of copies on a host. */
  directoriesOf(id: NodeId): string[] {
    return [...this.disksOf(id).directories.keys()].filter((name) => name !== "catalog").sort();
  }

  /** How many directories of copies each running host has, by id. */
  get copyCounts(): number[] {
    return this.#sortedIds.map((id) => this.directoriesOf(id).length);
  }

  /** How many groups each running host leads, by id. */
  get leaderCounts(): number[] {
    return this.#sortedIds.map((id) => {
      const { groups } = this.node(id).status();
      return groups.filter(({ leader }) => leader === id).length;
    });
  }

  get #sortedIds(): NodeId[] {
    return this.ids.sort((a, b) => a - b);
  }

  #open(process: MemoryProcess, settings: Partial<HostSettings>): Promise<Host> {
    const { id, network, disks, clock, random } = process;
    return openHost({
      id,
      clusterId: "test",
      ...foundingOrJoining(id, this.#founders),
      network,
      disks,
      clock,
      random,
      values: { encode: encodeData, decode: decodeData },
      onError: (error) => void (clock.isDead || this.errors.push(`${id} ${error.message}`)),
      ...settings,
    });
  }
}
