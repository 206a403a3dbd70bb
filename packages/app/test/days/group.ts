import { asError, at, type NodeId } from "@quorate/core";
import { Draw } from "../../../sim/src/engine/draw.ts";
import type { Day, Incident, Role } from "./day.ts";
import { Drive } from "./drive.ts";
import { Links } from "./links.ts";
import { Medium } from "./medium.ts";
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

/** A member has stopped by itself, or could not start. */
export interface Stop {
  readonly atMs: number;
  readonly member: NodeId;
  readonly message: string;
}

/** How long a platform waits before it starts a member again that has stopped by itself. */
const revivalMs = 3000;

/** The members of a day, on one version of Quorate. */
export class Group {
  readonly running = new Map<NodeId, Running>();
  readonly elections: Election[] = [];
  readonly links: Links;
  /** The members whose fault is a reason to stop. If any other member stops, the day is broken. */
  readonly mayStop = new Set<NodeId>();
  readonly stops: Stop[] = [];
  /** The members that have stopped by themselves and do not run yet, with what their callers get. */
  readonly stopped = new Map<NodeId, { readonly code: string; readonly message: string }>();
  /** The members from 1 to this number take calls. */
  readonly callableCount: number;
  readonly #build: Build;
  readonly #day: Day;
  readonly #time: VirtualTime;
  /** What each member keeps from one process to the next. */
  readonly #kept: readonly { medium: Medium; database: Process["database"] }[];
  #startCount = 0;

  constructor(build: Build, day: Day, time: VirtualTime) {
    this.#build = build;
    this.#day = day;
    this.#time = time;
    this.links = new Links(time, day);
    this.callableCount = day.memberCount - (day.hasWitness === true ? 1 : 0);
    this.#kept = Array.from({ length: day.memberCount }, () => ({
      medium: new Medium(day),
      database: { index: 0 },
    }));
  }

  /** Starts all members, and resolves once each of them has written to each group. */
  async start(): Promise<void> {
    const { memberCount, priorities = [] } = this.#day;
    const starts = Array.from({ length: memberCount }, async (_, offset) => {
      const member = await this.#start(offset + 1);
      if (offset >= this.callableCount) return member;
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

  /** The member that leads the first group, or one of the two after it. */
  idOf(role: Role): NodeId {
    const { callableCount } = this;
    if (role === "third" && this.#day.hasWitness === true) return this.#day.memberCount;
    const [leader = 1] = this.#leaders();
    const first = leader > callableCount ? 1 : leader;
    return ((first - 1 + ["leader", "follower", "third"].indexOf(role)) % callableCount) + 1;
  }

  /** The disk of a member. */
  mediumOf(id: NodeId): Medium {
    return at(this.#kept, id - 1).medium;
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
    if (kind === "silence") this.links.silence(id, this.#after(id), forMs);
    else this.links.hub.cut(id, this.#after(id));
    await this.#time.sleep(forMs);
    this.links.hub.join(id, this.#after(id));
  }

  /** Ends the process of a member. */
  async end(id: NodeId, kind: "close" | "kill"): Promise<void> {
    const member = this.#memberOf(id);
    this.running.delete(id);
    if (kind === "close") await member.close();
    member.loop.kill();
    this.links.hub.kill(id);
    for (const end of member.onEnd) end();
  }

  /** Starts a member in the background, and again and again if its fault keeps it from starting. */
  revive(id: NodeId): void {
    this.#start(id).then(
      () => this.stopped.delete(id),
      (error: unknown) => this.#onStopped(id, asError(error)),
    );
  }

  #onStopped(id: NodeId, cause: Error): void {
    const { message } = cause;
    if (!this.mayStop.has(id)) {
      return this.#time.defer(() => {
        throw new Error(`member ${id} has failed: ${message}`, { cause });
      });
    }
    this.stops.push({ atMs: this.#time.now(), member: id, message });
    this.stopped.set(id, { code: "stopped", message });
    this.#time.defer(() => {
      if (this.running.has(id)) void this.end(id, "kill");
      else this.links.hub.kill(id);
      this.#time.setTimer(revivalMs, () => this.revive(id));
    });
  }

  #memberOf(id: NodeId): Running {
    const member = this.running.get(id);
    if (member === undefined) throw new Error(`member ${id} does not run`);
    return member;
  }

  async #restart(id: NodeId, kind: "close" | "kill", downMs: number): Promise<void> {
    const indexes = this.#memberOf(id).groups.map((group) => group.status().appliedIndex);
    await this.end(id, kind);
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
    const { medium, database } = at(this.#kept, id - 1);
    const drive = new Drive(medium, loop, draw);
    const applied = { indexes: new Set<number>(), skippedIndex: 0 };
    const process = { id, loop, drive, database, applied, draw, links: this.links };
    const member = await openMember(this.#build, this.#day, process);
    for (const [group, replica] of member.groups.entries()) {
      replica.subscribe((event) => {
        // Several copies on a host can fail before its process has ended.
        if (event.kind === "failed" && !this.stopped.has(id)) this.#onStopped(id, event.error);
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
