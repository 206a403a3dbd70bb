import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Machines } from "@quorate/scripts/machines";
import type { ProcessGroup, Subprocess } from "@quorate/scripts/processes";
import { measured } from "../measured.ts";
import { etcdFlags } from "./etcd-service.ts";
import type { Reply, Request } from "./member-process.ts";
import type { Launch, RaftStatus, System } from "./service.ts";
import type { Tasks } from "./tasks.ts";

/** What a group consists of. */
export interface GroupPlan {
  readonly system: System;
  /** The number of voters, by default three. */
  readonly size?: number;
  /** The URL of another build of the package for each machine in turn, or undefined for this build. */
  readonly libraries?: readonly (string | undefined)[];
  /** The path of etcd, for that system. */
  readonly etcd?: string | undefined;
  /** The directory below which the members keep their data, by default the temporary one. */
  readonly dir?: string;
}

interface Member {
  readonly caller: Subprocess;
  /** The process that has the member's state. Except with etcd, it is also the caller. */
  readonly server: Subprocess;
}

type AnswerTo<Task extends keyof Tasks> = Awaited<ReturnType<Tasks[Task]>>;

/** Tests import this file from its source, and so the path leads to the build from both places. */
const program = new URL("member-process.ts", import.meta.url);
const waitMsMax = 180_000;
const setting = {
  keptBytes: 20_000,
  inherits: (name: string): boolean => !/^(ETCD_|QUORATE_|NODE_EXTRA_CA_CERTS$)/.test(name),
};

/** A group with default options, and a machine for each member. A member goes by the id of its machine. */
export class NetworkGroup {
  readonly machines: Machines;
  readonly #plan: GroupPlan;
  readonly #dir: string;
  readonly #secret = randomBytes(32).toString("base64url");
  readonly #members = new Map<number, Member>();
  #ticket = 0;

  private constructor(machines: Machines, plan: GroupPlan, dir: string) {
    this.machines = machines;
    this.#plan = plan;
    this.#dir = dir;
  }

  /** Resolves when all members vote. Links and disks are not slowed yet. The group ends with `processes`. */
  static async start(processes: ProcessGroup, plan: GroupPlan): Promise<NetworkGroup> {
    const machines = await Machines.create(processes, plan.size ?? 3);
    const group = new NetworkGroup(machines, plan, processes.directory(plan.dir));
    await Promise.all(machines.ids.map((id) => group.startMember(id)));
    await group.leader();
    return group;
  }

  /** The members that have started, and have not ended since. */
  get running(): readonly number[] {
    return this.machines.ids.filter((id) => this.#members.has(id));
  }

  /** The running members other than `id`. */
  othersThan(id: number): readonly number[] {
    return this.running.filter((other) => other !== id);
  }

  /** The process that has the state of a member. */
  processOf(id: number): Subprocess {
    return this.#member(id).server;
  }

  /** Starts a member, with the data that it had when it ended. */
  async startMember(
    id: number,
    changes: Pick<Partial<Launch>, "library" | "commandMs"> = {},
  ): Promise<void> {
    const { machines } = this;
    const { system, libraries, etcd = "etcd" } = this.#plan;
    const addresses = machines.ids.map(
      (each) => [each, `${machines.addressOf(each)}:7001`] as const,
    );
    const launch: Launch = {
      system,
      id,
      cluster: Object.fromEntries(addresses),
      dataDir: join(this.#dir, String(id)),
      secret: this.#secret,
      library: libraries?.[id - 1],
      ...changes,
    };
    const caller = machines.node(id, measured(program), { ipc: true, ...setting });
    const server =
      system === "etcd" ? machines.start(id, etcd, etcdFlags(launch), setting) : caller;
    if (system === "etcd") await server.printed(/serving client traffic/, waitMsMax);
    caller.send(launch);
    await caller.nextMessage(undefined, waitMsMax);
    this.#members.set(id, { caller, server });
  }

  async kill(id: number): Promise<void> {
    const { caller, server } = this.#member(id);
    this.#members.delete(id);
    await Promise.all([caller.kill(), server.kill()]);
  }

  /** Shuts a member down gracefully, and ends its process. Resolves with what the member knew last. */
  async stop(id: number): Promise<RaftStatus> {
    await this.ask(id, "close");
    const last = await this.ask(id, "raftStatus");
    await this.kill(id);
    return last;
  }

  /** Has a member carry out a task. Rejects if its process ends first. */
  async ask<Task extends keyof Tasks>(
    id: number,
    task: Task,
    ...args: Parameters<Tasks[Task]>
  ): Promise<AnswerTo<Task>> {
    const { caller } = this.#member(id);
    const request: Request = { ticket: ++this.#ticket, task, args };
    caller.send(request);
    const isReply = ({ ticket }: Reply<AnswerTo<Task>>): boolean => ticket === request.ticket;
    return (await caller.nextMessage(isReply, waitMsMax)).answer;
  }

  /** The highest term of any member. */
  async term(): Promise<number> {
    return Math.max(...(await this.#raftStatuses()).map(({ term }) => term));
  }

  /** Waits for a leader in whose term all running members are, and in whose group all members vote. */
  async leader(): Promise<number> {
    for (const endMs = performance.now() + waitMsMax; ; await delay(100)) {
      const all = await this.#raftStatuses();
      const leader = all.find(({ isLeader }) => isLeader);
      const agrees = ({ term, voterCount }: RaftStatus): boolean =>
        term === leader?.term && voterCount === this.machines.ids.length;
      if (leader !== undefined && all.every(agrees)) return leader.id;
      if (performance.now() > endMs) {
        throw new Error(`the group has no leader, or lacks a voter: ${JSON.stringify(all)}`);
      }
    }
  }

  #raftStatuses(): Promise<(RaftStatus & { readonly id: number })[]> {
    return Promise.all(
      this.running.map(async (id) => ({ id, ...(await this.ask(id, "raftStatus")) })),
    );
  }

  #member(id: number): Member {
    const member = this.#members.get(id);
    assert(member !== undefined, "the member is running");
    return member;
  }
}
