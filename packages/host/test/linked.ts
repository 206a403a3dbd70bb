import { assert, type NodeId } from "@quorate/core";
import type { Network, Replica, ReplicaOptions } from "@quorate/runtime";
import { SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { decodeFrame } from "@quorate/wire";
import { Journal, type JournalQuery } from "../../runtime/test/journal.ts";
import { MemoryGroup, type MemoryProcess } from "../../runtime/test/memory-group.ts";
import { type GroupId, hostOf } from "../src/api/ids.ts";
import type { Links } from "../src/api/links.ts";
import { type Bundle, decodeBundle } from "../src/links/bundle.ts";
import { openLinks } from "../src/links/links.ts";

export const tickMs = 100;
export const timeoutMs = 1000;

type CopyOptions = Partial<ReplicaOptions<JournalQuery, readonly string[]>>;

/** One copy of a group. */
export interface Copy {
  readonly replica: Replica<JournalQuery, readonly string[]>;
  readonly journal: Journal;
  readonly disk: MemoryDisk;
}

/** One run of a host. */
interface Run {
  readonly links: Links;
  readonly copies: Map<GroupId, Copy>;
}

const ignore = (): void => {};

/** Hosts with nothing but their links and the copies that a test opens, on a virtual clock. */
export class Linked extends MemoryGroup<Run> {
  readonly random: SeededRandom = new SeededRandom(1);
  /** All that was sent. */
  readonly sent: { from: NodeId; to: NodeId; bundle: Bundle }[] = [];
  /** After how many milliseconds each copy of a frame arrives: none to lose it. */
  delaysOf: (from: NodeId, to: NodeId, bytes: number) => readonly number[] = () => [0];

  /** What `Network.answers` finds out about any machine. */
  answers: (timeoutMs: number) => Promise<boolean> = async () => true;

  private constructor() {
    super((process) => this.#openLinks(process));
  }

  static async of(count: number): Promise<Linked> {
    const world = new Linked();
    for (let id = 1; id <= count; id++) await world.launch(id);
    await world.until(() =>
      world.ids.every((a) => world.ids.every((b) => world.links(a).isAlive(b))),
    );
    return world;
  }

  links(id: NodeId): Links {
    return this.node(id).links;
  }

  copy(group: GroupId, host: NodeId): Copy {
    const copy = this.node(host).copies.get(group);
    assert(copy !== undefined, "the copy was opened");
    return copy;
  }

  /** Opens the copy `id` of `group`, by default one of the voters 1, 2 and 3. */
  async open(group: GroupId, id: NodeId, options: CopyOptions = {}): Promise<Copy> {
    const { links, copies } = this.node(hostOf(id));
    const journal = new Journal();
    const disk = options.disk instanceof MemoryDisk ? options.disk : new MemoryDisk();
    this.disksOf(hostOf(id)).directories.set(String(group), disk);
    const replica = await this.done(
      links.openCopy(group, {
        id,
        voters: options.join === true ? [] : [1, 2, 3],
        clusterId: `group ${group}`,
        stateMachine: journal,
        random: this.random,
        segmentBytes: 65_536,
        reserveBytes: 0,
        flightRecorderBytes: 0,
        ...options,
        disk,
      }),
    );
    copies.set(group, { replica, journal, disk });
    return { replica, journal, disk };
  }

  /** Opens `group` on all hosts, lets `leader` lead it, and waits until it is idle. */
  async found(group: GroupId, leader: NodeId, options: CopyOptions = {}): Promise<void> {
    for (const id of this.ids) await this.open(group, id, { voters: this.ids, ...options });
    const { replica } = this.copy(group, leader);
    await this.done(replica.propose("first"));
    await this.done(replica.transferLeadership(leader));
    await this.untilIdle();
  }

  /** The copy of `group` that leads, among `hosts`; 0 if none does. */
  leaderOf(group: GroupId, hosts: readonly NodeId[] = this.ids): NodeId {
    return hosts.find((id) => this.copy(group, id).replica.status().role === "leader") ?? 0;
  }

  /** The groups that send frames within `ms`. */
  async talking(ms: number): Promise<GroupId[]> {
    this.sent.length = 0;
    await this.run(ms, tickMs);
    const groups = this.sent.flatMap(({ bundle }) => bundle.parcels.map(({ group }) => group));
    return [...new Set(groups)].sort((a, b) => a - b);
  }

  /** How many timers of each host fire within `ms`. */
  async timerCounts(ms: number): Promise<number[]> {
    const clocks = this.ids.map((id) => this.clockOf(id));
    for (const clock of clocks) clock.firedCount = 0;
    await this.run(ms, tickMs);
    return clocks.map(({ firedCount }) => firedCount);
  }

  /** Waits until no group has sent anything for two election timeouts. */
  async untilIdle(): Promise<void> {
    for (let count = 0; (await this.talking(2 * timeoutMs)).length > 0; count++) {
      assert(count < 20, "the groups become idle");
    }
  }

  async #openLinks(process: MemoryProcess): Promise<Run> {
    const { id, clock } = process;
    const [network, random] = [this.#tapped(process), this.random];
    const links = openLinks({ id, network, clock, random, tickMs, electionTimeoutTicks: 10 });
    const deaf = { onFrame: ignore, onConnected: ignore, onDisconnected: ignore };
    await links.catalogNetwork.open({ ...deaf, onRemoved: ignore, onPeerSeen: ignore });
    return { links, copies: new Map() };
  }

  /** The network of a process, with its frames recorded in `sent` and delayed by `delaysOf`. */
  #tapped({ id: from, network }: MemoryProcess): Network {
    return {
      ...network,
      answers: (_, withinMs) => this.answers(withinMs),
      send: (to, chunks) => {
        const { payload } = decodeFrame(chunks);
        this.sent.push({ from, to, bundle: decodeBundle(payload) });
        for (const ms of this.delaysOf(from, to, payload.length)) {
          if (ms === 0) network.send(to, chunks);
          else this.clock.setTimer(ms, () => network.send(to, chunks));
        }
        return true;
      },
    };
  }
}
