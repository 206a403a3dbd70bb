import { assert, type NodeId } from "@quorate/core";
import type { Clock, Network, Receiver, Replica, ReplicaOptions } from "@quorate/runtime";
import { LoopbackHub, ManualClock, SeededRandom } from "@quorate/runtime/testing";
import { MemoryDisk } from "@quorate/wal/testing";
import { decodeFrame } from "@quorate/wire";
import { Journal, type JournalQuery } from "../../runtime/test/journal.ts";
import { VirtualTime } from "../../runtime/test/virtual-time.ts";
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
  /** How many of its timers have fired. */
  timerCount: number;
  /** What waits while it is paused, or for ever once it is killed. */
  held: (() => void)[] | undefined;
}

const ignore = (): void => {};

/** Hosts with nothing but their links and the copies that a test opens, on a virtual clock. */
export class Linked extends VirtualTime {
  readonly hub: LoopbackHub = new LoopbackHub(this.clock);
  readonly random: SeededRandom = new SeededRandom(1);
  /** All that was sent. */
  readonly sent: { from: NodeId; to: NodeId; bundle: Bundle }[] = [];
  /** After how many milliseconds each copy of a frame arrives: none to lose it. */
  delaysOf: (from: NodeId, to: NodeId, bytes: number) => readonly number[] = () => [0];
  readonly #runs = new Map<NodeId, Run>();

  static async of(count: number): Promise<Linked> {
    const world = new Linked(new ManualClock());
    for (let id = 1; id <= count; id++) await world.start(id);
    await world.until(() =>
      world.ids.every((a) => world.ids.every((b) => world.links(a).isAlive(b))),
    );
    return world;
  }

  /** The hosts that run. */
  get ids(): NodeId[] {
    return [...this.#runs.keys()];
  }

  links(id: NodeId): Links {
    return this.#run(id).links;
  }

  copy(group: GroupId, host: NodeId): Copy {
    const copy = this.#run(host).copies.get(group);
    assert(copy !== undefined, "the copy was opened");
    return copy;
  }

  async start(id: NodeId): Promise<void> {
    const enter = (work: () => void): void =>
      run.held === undefined ? work() : void run.held.push(work);
    const { clock: base, random } = this;
    const clock: Clock = {
      now: () => base.now(),
      wall: () => base.wall(),
      defer: (work) => base.defer(() => enter(work)),
      setTimer: (ms, work) => {
        let isCancelled = false;
        const timer = base.setTimer(ms, () => {
          run.timerCount++;
          enter(() => isCancelled || work());
        });
        const cancel = (): void => {
          isCancelled = true;
          timer.cancel();
        };
        return { cancel };
      },
    };
    const network = this.#network(id, enter);
    const options = { id, network, clock, random, tickMs, electionTimeoutTicks: 10 };
    const links = openLinks(options);
    const run: Run = { links, copies: new Map(), timerCount: 0, held: undefined };
    this.#runs.set(id, run);
    const deaf = { onFrame: ignore, onConnected: ignore, onDisconnected: ignore };
    await links.catalogNetwork.open({ ...deaf, onRemoved: ignore, onPeerSeen: ignore });
  }

  /** Ends the process of a host. Returns the disks of its copies. */
  kill(id: NodeId): Map<GroupId, MemoryDisk> {
    const { copies } = this.#run(id);
    this.pause(id);
    this.#runs.delete(id);
    this.hub.kill(id);
    return new Map([...copies].map(([group, { disk }]) => [group, disk.afterKill()]));
  }

  /** Stops the process of a host, until the returned function is called. */
  pause(id: NodeId): () => void {
    const run = this.#run(id);
    const held = (run.held = []);
    return () => {
      run.held = undefined;
      for (const work of held as (() => void)[]) work();
    };
  }

  /** Opens the copy `id` of `group`, by default one of the voters 1, 2 and 3. */
  async open(group: GroupId, id: NodeId, options: CopyOptions = {}): Promise<Copy> {
    const { links, copies } = this.#run(hostOf(id));
    const journal = new Journal();
    const disk = options.disk instanceof MemoryDisk ? options.disk : new MemoryDisk();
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
    for (const run of this.#runs.values()) run.timerCount = 0;
    await this.run(ms, tickMs);
    return [...this.#runs.values()].map(({ timerCount }) => timerCount);
  }

  /** Waits until no group has sent anything for two election timeouts. */
  async untilIdle(): Promise<void> {
    for (let count = 0; (await this.talking(2 * timeoutMs)).length > 0; count++) {
      assert(count < 20, "the groups become idle");
    }
  }

  #run(id: NodeId): Run {
    const run = this.#runs.get(id);
    assert(run !== undefined, "the host runs");
    return run;
  }

  #network(from: NodeId, enter: (work: () => void) => void): Network {
    const network = this.hub.network(from);
    const gated = (receiver: Receiver): Receiver => ({
      ...receiver,
      onFrame: (...news) => enter(() => receiver.onFrame(...news)),
      onConnected: (...news) => enter(() => receiver.onConnected(...news)),
      onDisconnected: (...news) => enter(() => receiver.onDisconnected(...news)),
    });
    return {
      ...network,
      open: (receiver) => network.open(gated(receiver)),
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
