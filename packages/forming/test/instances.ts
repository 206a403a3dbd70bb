import { assert, type NodeId, RaftError } from "@quorate/core";
import type { FormingEvent, Network, Peer, Replica } from "@quorate/runtime";
import { LoopbackHub } from "@quorate/runtime/testing";
import type { MemoryDisk } from "@quorate/wal/testing";
import type { MemoryDisks } from "../../runtime/test/memory-disks.ts";
import { MemoryGroup, type MemoryProcess } from "../../runtime/test/memory-group.ts";
import { Instance } from "../src/instance.ts";
import { decodeQuestion, type Question } from "../src/messages.ts";
import type { InstanceOptions } from "../src/options.ts";
import type { Endpoint } from "../src/ports.ts";
import { times } from "../src/rules/limits.ts";

/** What a test chooses for an instance. */
export type Chosen<Query, Answer> = Pick<InstanceOptions<Query, Answer>, "stateMachine"> &
  Partial<Omit<InstanceOptions<Query, Answer>, "disk">> & { address?: string; disk?: MemoryDisk };

/** One process. */
export interface Started<Query, Answer> {
  /** Names the process to `stop` and `kill`. The node id of its replica is chosen by the group. */
  readonly pid: number;
  readonly address: string;
  readonly instance: Instance<Query, Answer>;
  readonly disk: MemoryDisk;
  readonly events: FormingEvent[];
  readonly warnings: RaftError[];
  /** Undefined until it has joined. */
  replica: Replica<Query, Answer> | undefined;
}

/** Instances that find one another by address. Each group that they found gets a hub of its own. */
export class Instances extends MemoryGroup<Started<unknown, unknown>, [Chosen<unknown, unknown>]> {
  /** What discovery tells the instance at an address. */
  discover: (asker: string) => readonly string[] = () => [...this.#listening.keys()];
  /** How many questions were asked. Each would take a connection of its own. */
  questionCount = 0;
  /** Called before a question sets out. */
  onAsking: (question: Question) => void = () => {};
  readonly #listening = new Map<string, (question: Uint8Array) => Promise<Uint8Array>>();
  /** Ids mean something only within one origin. */
  readonly #hubs = new Map<string, LoopbackHub>();
  readonly #nodes = new Map<string, { readonly hub: LoopbackHub; readonly id: NodeId }>();
  #apart: ReadonlySet<string> = new Set();
  #startCount = 0;

  constructor() {
    super((process, chosen) => this.#open(process, chosen), {
      close: ({ instance }) => instance.close(),
    });
  }

  /** Starts an instance in a new process, and does not wait until it has joined. */
  spawn<Query, Answer>(chosen: Chosen<Query, Answer>): Started<Query, Answer> {
    const pid = ++this.#startCount;
    void this.launch(pid, chosen);
    return this.node(pid) as Started<Query, Answer>;
  }

  /** Kills a process, and frees its address. */
  override kill(pid: number): MemoryDisks {
    const { address } = this.node(pid);
    const node = this.#nodes.get(address);
    this.#listening.delete(address);
    this.#nodes.delete(address);
    node?.hub.kill(node.id);
    return super.kill(pid);
  }

  /** The instance that says it is at `address` answers only at `to` from now on, and asks nobody. */
  move(address: string, to: string): void {
    const answer = this.#listening.get(address);
    assert(answer !== undefined, "it listens");
    this.#listening.delete(address);
    this.#listening.set(to, answer);
  }

  /** Puts a question to the instance at `address`, in the name of any other. */
  put(address: string, question: Uint8Array): Promise<Uint8Array> {
    const answer = this.#listening.get(address);
    assert(answer !== undefined, "it listens");
    return answer(question);
  }

  /** Cuts these addresses off from all others, in place of those that were. */
  split(addresses: readonly string[]): void {
    this.#apart = new Set(addresses);
    for (const [one, { hub, id }] of this.#nodes) {
      for (const [other, peer] of this.#nodes) {
        if (peer.hub !== hub || one === other) continue;
        if (this.#reaches(one, other)) hub.join(id, peer.id);
        else hub.cut(id, peer.id);
      }
    }
  }

  /** Loses all frames between members until the returned function is called. Connections stay open. */
  loseFrames(): () => void {
    let copyCount = 0;
    for (const hub of this.#hubs.values()) hub.meddle(() => copyCount);
    return () => void (copyCount = 1);
  }

  override run(ms: number, stepMs = 50): Promise<void> {
    return super.run(ms, stepMs);
  }

  #open(process: MemoryProcess, chosen: Chosen<unknown, unknown>): Started<unknown, unknown> {
    const { id: pid, clock, random, disks } = process;
    const { address = `host-${pid}:7001`, disk = disks.main } = chosen;
    disks.main = disk;
    const [events, warnings]: [FormingEvent[], RaftError[]] = [[], []];
    const instance = new Instance({
      clusterId: "test",
      clock,
      random,
      segmentBytes: 16 * 1024,
      flightRecorderBytes: 0,
      ...chosen,
      disk,
      endpoint: this.#endpoint(address),
      onForming: (event) => events.push(event),
      warn: (error) => warnings.push(error),
    });
    const started: Started<unknown, unknown> = {
      pid,
      address,
      instance,
      disk,
      events,
      warnings,
      replica: undefined,
    };
    instance.joined.then(
      (replica) => (started.replica = replica),
      () => {},
    );
    return started;
  }

  #reaches(one: string, other: string): boolean {
    return this.#apart.has(one) === this.#apart.has(other);
  }

  #endpoint(address: string): Endpoint {
    let own: unknown;
    const isAlive = (): boolean => this.#listening.get(address) === own;
    return {
      address,
      open: async (answer) => void this.#listening.set(address, (own = answer)),
      discover: async () => this.discover(address),
      ask: (to, question, timeoutMs) =>
        new Promise((resolve, reject) => {
          this.questionCount += 1;
          const waitMs = this.#reaches(address, to) ? timeoutMs : times.connect;
          const timer = this.clock.setTimer(waitMs, () =>
            reject(new RaftError("deadline_exceeded", "silence")),
          );
          this.onAsking(decodeQuestion(question));
          if (!isAlive() || !this.#reaches(address, to)) return;
          const answer =
            this.#listening.get(to)?.(question) ??
            Promise.reject(new RaftError("unavailable", "refused"));
          answer
            .then(resolve, reject)
            .finally(() => timer.cancel())
            .catch(reject);
        }),
      network: (id) => this.#network(address, id),
      close: async () => void (isAlive() && this.#listening.delete(address)),
    };
  }

  /** The origin is told after the peers, and before the network is opened. */
  #network(address: string, id: NodeId): Network {
    let below: Network | undefined;
    let peers: readonly Peer[] = [];
    return {
      setOrigin: (origin) => {
        // After the repair of a log, the replica tells it again.
        if (below !== undefined) return;
        const hub = this.#hubs.get(origin.id.toHex()) ?? new LoopbackHub(this.clock);
        this.#hubs.set(origin.id.toHex(), hub);
        this.#nodes.set(address, { hub, id });
        this.split([...this.#apart]);
        below = hub.network(id);
        below.setPeers(peers);
        below.setOrigin?.(origin);
      },
      setPeers: (given) => below?.setPeers((peers = given)) ?? void (peers = given),
      setRemoved: (ids) => below?.setRemoved(ids),
      open: async (receiver, incarnation) => below?.open(receiver, incarnation),
      send: (to, chunks) => below?.send(to, chunks) ?? false,
      close: async () => below?.close(),
    };
  }
}
