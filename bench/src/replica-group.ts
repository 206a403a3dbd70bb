import { mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "quorate/testing";
import { Machines } from "@quorate/scripts/machines";
import { ProcessGroup } from "@quorate/scripts/processes";
import { clog } from "./clog.ts";
import { forkReplica, type ReplicaChannel, type Spawner } from "./replica-channel.ts";
import type { Command, ReplicaSettings, Reply } from "./replica-protocol.ts";

type Answer<K extends Reply["kind"]> = Extract<Reply, { readonly kind: K }>;
type Status = Answer<"status">;

function isAnswer<K extends Reply["kind"]>(reply: Reply, kind: K): reply is Answer<K> {
  return reply.kind === kind;
}

/** How long to wait without any progress before giving up, in milliseconds. */
const waitMsMax = 60_000;

/** Starts the process of replica `id` of `cluster`, with its files in `dir`. */
export type Launch = (
  processes: Spawner,
  id: number,
  cluster: Readonly<Record<number, string>>,
  dir: string,
) => ReplicaChannel;

/** Where the replicas of a group run: all on loopback, or each on an emulated machine. */
export type Placement = "loopback" | "machines";

/** Emulated links carry packets as large as loopback does, so that their router takes little of the cores. */
const mtu = 65_535;

/** A group of replicas, each in a separate process, with real files. */
export class ReplicaGroup {
  readonly #processes = new ProcessGroup();
  readonly #launch: Launch;
  #cluster: Readonly<Record<number, string>>;
  readonly #dir: string;
  readonly #channels = new Map<number, ReplicaChannel>();
  readonly #waiting = new Map<number, (reply: Reply) => void>();
  #machines: Machines | undefined;
  #nextId = 1;

  /** A group in which nothing is running yet; use `start` or `launch` for a running one. */
  constructor(launch: Launch, cluster: Readonly<Record<number, string>>, dir: string) {
    this.#launch = launch;
    this.#cluster = cluster;
    this.#dir = dir;
  }

  /** Starts `size` replicas of the product with their files in `dir`, and waits for a leader. */
  static start(
    size: number,
    dir: string,
    tickMs: number,
    settings?: ReplicaSettings,
    placement?: Placement,
  ): Promise<ReplicaGroup> {
    const launch: Launch = (processes, id, cluster, dataDir) =>
      forkReplica(processes, { id, cluster, dataDir, tickMs, settings });
    return ReplicaGroup.launch(launch, size, dir, placement);
  }

  /** Starts `size` replicas with their files in `dir`, and waits for a leader. */
  static async launch(
    launch: Launch,
    size: number,
    dir: string,
    placement: Placement = "loopback",
  ): Promise<ReplicaGroup> {
    const group = new ReplicaGroup(launch, {}, dir);
    try {
      await group.#place(size, placement);
      await Promise.all(group.ids.map((id) => group.startReplica(id)));
      await group.leader();
    } catch (error) {
      await group.close();
      throw error;
    }
    return group;
  }

  /** Starts replica `id`, which must not be running. */
  async startReplica(id: number): Promise<void> {
    if (this.#cluster[id] === undefined) throw new Error(`the group has no replica ${id}`);
    const channel = this.#launch(this.#spawnerOf(id), id, this.#cluster, this.directoryOf(id));
    this.#channels.set(id, channel);
    const started = new Promise<void>((resolve) => {
      channel.onReply((reply) => {
        if (reply.kind === "started") resolve();
        this.#waiting.get(reply.id)?.(reply);
        this.#waiting.delete(reply.id);
      });
    });
    await channel.child.awaiting(`starting replica ${id}`, started);
  }

  /** Kills replica `id` abruptly. */
  async kill(id: number): Promise<void> {
    const child = this.#channels.get(id)?.child;
    this.#channels.delete(id);
    await child?.kill();
  }

  /**
   * Makes replica `id` look as if its machine had vanished: it does nothing more, and its port does not
   * answer. Kill it afterwards.
   */
  async vanish(id: number): Promise<void> {
    this.#channelOf(id).child.signal("SIGSTOP");
    const address = this.#cluster[id] ?? "";
    await clog(Number(address.slice(address.lastIndexOf(":") + 1)));
  }

  /** Sends a command to replica `id`, and waits for the answer, which must be of the given kind. */
  async ask<K extends Reply["kind"]>(id: number, command: Command, kind: K): Promise<Answer<K>> {
    const channel = this.#channelOf(id);
    const requestId = this.#nextId++;
    const answered = new Promise<Reply>((resolve) => this.#waiting.set(requestId, resolve));
    channel.send({ ...command, id: requestId });
    const reply = await channel.child.awaiting(`the answer of replica ${id}`, answered);
    if (isAnswer(reply, kind)) return reply;
    throw new Error(`replica ${id} answered ${JSON.stringify(reply)}`);
  }

  /** The emulated machines, if the group runs on any. Their links have no delay at first. */
  get machines(): Machines | undefined {
    return this.#machines;
  }

  get running(): readonly number[] {
    return [...this.#channels.keys()];
  }

  /** All replicas, running or not. */
  get ids(): readonly number[] {
    return Object.keys(this.#cluster).map(Number);
  }

  /** The directory with the files of replica `id`. */
  directoryOf(id: number): string {
    return join(this.#dir, String(id));
  }

  /** The process id of replica `id`, which must be running. */
  pidOf(id: number): number {
    return this.#channelOf(id).child.pid;
  }

  status(id: number): Promise<Status> {
    return this.ask(id, { kind: "status" }, "status");
  }

  /** Waits until there is a leader that has applied everything committed, and returns its id. */
  async leader(): Promise<number> {
    return this.#await("no replica became leader", 20, async () => {
      let progress = 0;
      for (const id of this.running) {
        const { role, commitIndex, appliedIndex } = await this.status(id);
        if (role === "leader" && commitIndex > 0 && appliedIndex === commitIndex) {
          return { result: id };
        }
        progress += appliedIndex;
      }
      return { progress };
    });
  }

  /** Waits until replica `id` has applied up to `index`. */
  async applied(id: number, index: number): Promise<void> {
    await this.#await(`replica ${id} did not apply entry ${index}`, 5, async () => {
      const { appliedIndex } = await this.status(id);
      return appliedIndex >= index ? { result: id } : { progress: appliedIndex };
    });
  }

  /** Waits until all running replicas have applied everything committed, and returns that index. */
  async settled(): Promise<number> {
    return this.#await("the replicas did not come to agree", 50, async () => {
      const statuses = await Promise.all(this.running.map((id) => this.status(id)));
      const indexes = statuses.flatMap(({ commitIndex, appliedIndex }) => [
        commitIndex,
        appliedIndex,
      ]);
      const [least, most] = [Math.min(...indexes), Math.max(...indexes)];
      return least === most ? { result: most } : { progress: least };
    });
  }

  /** Calls `look` every `everyMs` until there is a result; gives up when there is no more progress. */
  async #await(failure: string, everyMs: number, look: () => Promise<PollResult>): Promise<number> {
    let latest = -1;
    for (let end = Date.now() + waitMsMax; Date.now() < end; await delay(everyMs)) {
      const seen = await look();
      if ("result" in seen) return seen.result;
      if (seen.progress > latest) end = Date.now() + waitMsMax;
      latest = Math.max(latest, seen.progress);
    }
    throw new Error(failure);
  }

  async close(): Promise<void> {
    this.#channels.clear();
    await this.#processes.close();
  }

  async #place(size: number, placement: Placement): Promise<void> {
    if (placement === "machines") {
      this.#machines = await Machines.create(this.#processes, size, mtu);
    }
    const hostOf = (id: number): string => this.#machines?.addressOf(id) ?? "127.0.0.1";
    const ports = await freePorts(size);
    this.#cluster = Object.fromEntries(ports.map((port, i) => [i + 1, `${hostOf(i + 1)}:${port}`]));
  }

  #spawnerOf(id: number): Spawner {
    const machines = this.#machines;
    if (machines === undefined) return this.#processes;
    return {
      isIsolated: true,
      start: (command, args, options) => machines.start(id, command, args, options),
      fork: (args, options) =>
        machines.node(id, args, { ipc: true, showsOutput: true, ...options }),
    };
  }

  #channelOf(id: number): ReplicaChannel {
    const channel = this.#channels.get(id);
    if (channel?.child.isRunning !== true) throw new Error(`replica ${id} does not run`);
    return channel;
  }
}

/** Calls `work` with a group in a new directory below `parent`. Both are gone afterwards. */
export async function withGroup<T>(
  parent: string,
  start: (dir: string) => Promise<ReplicaGroup>,
  work: (group: ReplicaGroup) => Promise<T>,
): Promise<T> {
  using dir = mkdtempDisposableSync(join(parent, "group-"));
  const group = await start(dir.path);
  try {
    return await work(group);
  } finally {
    await group.close();
  }
}

/** The result of one look at the group: what was awaited, or how far it has got. */
type PollResult = { readonly result: number } | { readonly progress: number };
