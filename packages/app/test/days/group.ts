import { at, type NodeId } from "@quorate/core";
import { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Incident } from "./day.ts";
import { type Directories, Drive } from "./drive.ts";
import { Links } from "./links.ts";
import { type Member, openMember, patient, type Process } from "./member.ts";
import type { Build } from "./releases.ts";
import { EventLoop, type VirtualTime } from "./time.ts";

/** A member with its process. */
export interface Running extends Member, Process {
  /** Distinguishes the process from all others of the day. */
  readonly serial: number;
  /** Each of these ends a call that would never settle if the process were gone. */
  readonly onEnd: Set<() => void>;
}

/** A member has become the leader of a group. */
export interface Election {
  readonly atMs: number;
  readonly group: number;
  readonly leader: NodeId;
}

/** The members of a day, on one version of Quorate. */
export class Group {
  readonly running = new Map<NodeId, Running>();
  readonly elections: Election[] = [];
  readonly #build: Build;
  readonly #day: Day;
  readonly #time: VirtualTime;
  readonly #links: Links;
  /** What each member keeps from one process to the next. */
  readonly #kept: readonly { directories: Directories; database: Process["database"] }[];
  #startCount = 0;

  constructor(build: Build, day: Day, time: VirtualTime) {
    this.#build = build;
    this.#day = day;
    this.#time = time;
    this.#links = new Links(time, day);
    this.#kept = Array.from({ length: day.memberCount }, () => ({
      directories: new Map(),
      database: { index: 0 },
    }));
  }

  /** Starts all members, and resolves once each of them has written to each group. */
  async start(): Promise<void> {
    const { memberCount, priorities = [] } = this.#day;
    const starts = Array.from({ length: memberCount }, async (_, offset) => {
      const member = await this.#start(offset + 1);
      const first = member.groups.map((__, group) =>
        member.write(group, new Uint8Array(1), patient.timeoutMs),
      );
      await Promise.allSettled(first);
      return member;
    });
    const replica = at(at(await Promise.all(starts), 0).groups, 0);
    for (const [offset, priority] of priorities.entries()) {
      await replica.members.update({ id: offset + 1, priority }, patient);
    }
  }

  /** The member that leads the first group, or the member after it. */
  idOf(role: "leader" | "follower"): NodeId {
    const leader = this.#leaders()[0] ?? 1;
    return role === "leader" ? leader : this.#after(leader);
  }

  /** Whether each group has a leader, the preferred member leads, and hosts have about equal shares. */
  isPlaced(): boolean {
    const leaders = this.#leaders();
    if (leaders.includes(undefined)) return false;
    if (this.#day.priorities !== undefined) return leaders[0] === 1;
    const shares = this.shares();
    return Math.max(...shares) - Math.min(...shares) <= 1;
  }

  /** How many groups each member leads. */
  shares(): number[] {
    const leaders = this.#leaders();
    return Array.from(
      { length: this.#day.memberCount },
      (_, offset) => leaders.filter((id) => id === offset + 1).length,
    );
  }

  /** Resolves once the link is back, or the member has started again and has replayed its log. */
  async suffer({ kind, at: role, forMs }: Incident): Promise<void> {
    const id = this.idOf(role);
    if (kind === "close" || kind === "kill") return this.#restart(id, kind, forMs);
    if (kind === "silence") this.#links.silence(id, this.#after(id), forMs);
    else this.#links.hub.cut(id, this.#after(id));
    await this.#time.sleep(forMs);
    this.#links.hub.join(id, this.#after(id));
  }

  async #restart(id: NodeId, kind: "close" | "kill", downMs: number): Promise<void> {
    const member = this.running.get(id);
    if (member === undefined) throw new Error(`member ${id} does not run`);
    const indexes = member.groups.map((group) => group.status().appliedIndex);
    this.running.delete(id);
    if (kind === "close") await member.close();
    member.loop.kill();
    this.#links.hub.kill(id);
    for (const end of member.onEnd) end();
    await this.#time.sleep(downMs);
    const { groups } = await this.#start(id);
    const isBehind = (): boolean =>
      groups.some((group, offset) => group.status().appliedIndex < at(indexes, offset));
    while (isBehind()) await this.#time.sleep(250);
  }

  async #start(id: NodeId): Promise<Running> {
    const serial = ++this.#startCount;
    const draw = new Draw(this.#day.seed, 1000 + serial);
    const loop = new EventLoop(this.#time, draw, this.#day.quotaMs);
    await loop.sleep(draw.below(100));
    const { directories, database } = at(this.#kept, id - 1);
    const drive = new Drive(directories, loop, this.#day, draw);
    const process = { id, loop, drive, database, draw, links: this.#links };
    const member = await openMember(this.#build, this.#day, process);
    for (const [group, replica] of member.groups.entries()) {
      replica.subscribe((event) => {
        if (event.kind === "failed") this.#time.defer(() => fail(event.error));
        if (event.kind !== "role-changed" || event.role !== "leader") return;
        this.elections.push({ atMs: this.#time.now(), group, leader: id });
      });
    }
    const running = { ...member, ...process, serial, onEnd: new Set<() => void>() };
    this.running.set(id, running);
    return running;
  }

  #leaders(): (NodeId | undefined)[] {
    const members = [...this.running.values()];
    return Array.from(
      { length: this.#day.shardCount ?? 1 },
      (_, group) => members.find(({ groups }) => at(groups, group).status().role === "leader")?.id,
    );
  }

  #after(id: NodeId): NodeId {
    return (id % this.#day.memberCount) + 1;
  }
}

function fail(cause: Error): never {
  throw new Error(`a member has failed: ${cause.message}`, { cause });
}
