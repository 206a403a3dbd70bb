// A *day* is a scripted workload for one group, which the source and the last release each run in virtual time,
// so that their results can be compared. docs/internals/ordinary-days.md explains the check.

/** The machines and links of a day. All members have the same. */
export interface Equipment {
  readonly roundTripMs: number;
  /** The rate of the link between two members, in each direction. */
  readonly linkMbitPerSecond: number;
  readonly syncMs: number;
  readonly diskMBPerSecond: number;
  /** What each call of `apply` costs, and what each of its commands adds. A store ignores both. */
  readonly callMs: number;
  readonly commandMs: number;
  /** Whether `apply` blocks the event loop for that time. */
  readonly blocks?: boolean;
  /** Whether the state machine of a plain replica outlasts its process, so that a restart replays nothing. */
  readonly isDurable?: boolean;
  /** What a call of `apply` costs in addition if it has a slow command. It never blocks for that. */
  readonly slowMs?: number;
  /** For how long a process may run in each period of 100 ms. Other work of the process uses it all up. */
  readonly quotaMs?: number;
  /** Each disk stalls at random moments of its own, with this mean distance between them. */
  readonly stalls?: { readonly everyMs: number; readonly forMs: number };
}

/** A member, by what it is at the start of a phase. The `third` follows the follower, and may be a witness. */
export type Role = "leader" | "follower" | "third";

/** How the calls of a load arrive. */
export type Arrival =
  /** At random moments, whatever becomes of earlier calls. */
  | { readonly kind: "steady"; readonly perSecond: number }
  /** From callers that each wait for one call before they make the next. */
  | { readonly kind: "loop"; readonly callerCount: number }
  /** All at once. */
  | { readonly kind: "burst" };

/** Calls of one kind. */
export type Load = Arrival & {
  readonly count: number;
  readonly bytes: number;
  readonly timeoutMs: number;
  /** Where the calls are made. */
  readonly at: Role | "all";
  /** The one group of hosts that gets all calls. By default, each call goes to a random group. */
  readonly shard?: number;
  /** Whether its calls are linearizable reads, for which `bytes` means nothing. */
  readonly isRead?: boolean;
  /** How long after the start of its phase the load begins. */
  readonly afterMs?: number;
  /** Whether its commands are slow on all members. */
  readonly isSlow?: boolean;
  /** Whether its timeout may be too short for any group, so that its failures say nothing about the day. */
  readonly isHasty?: boolean;
  /** Whether none of its calls may fail, even if the releases need more time, or fail too. */
  readonly mustSucceed?: boolean;
};

/** Something that may fail the calls which meet it. */
export interface Incident {
  /**
   * A member is closed or killed, and starts again. Or one of its links is silent, and then delivers what
   * it has held. Or that link loses its connections, and what was on its way.
   */
  readonly kind: "close" | "kill" | "silence" | "cut";
  readonly at: "leader" | "follower";
  readonly afterMs: number;
  readonly forMs: number;
}

/** What is wrong during a fault. */
export type Defect =
  | { readonly kind: "away"; readonly by: "close" | "kill" }
  | { readonly kind: "slow-disk"; readonly syncMs: number; readonly diskMBPerSecond: number }
  /** The disk has no free space but what the member frees. */
  | { readonly kind: "full-disk" }
  /**
   * The member `absent` is killed, and returns after `absentMs`. Only then does the fault begin: a sector in
   * the log of the faulty member cannot be read. The absent member needs what that sector holds.
   */
  | { readonly kind: "bad-sector"; readonly absent: Role; readonly absentMs: number }
  /** This hits the links of the member to `peer`, or to all others. */
  | { readonly kind: "cut"; readonly peer: Role | "all" }
  | { readonly kind: "narrow"; readonly peer: Role | "all"; readonly linkMbitPerSecond: number }
  /** One of the loads of the phase is above the capacity, and no member is to blame. */
  | { readonly kind: "overload" };

/** A fault that lasts for a while. The calls that meet it are judged, unlike those that meet an incident. */
export type Fault = Defect & {
  readonly at: Role;
  readonly afterMs: number;
  readonly forMs: number;
};

/** Loads that run side by side. The phase ends when all their calls have ended. */
export interface Phase {
  /** How long the group is idle before the phase. */
  readonly idleMs: number;
  readonly loads: readonly Load[];
  readonly incident?: Incident;
  readonly fault?: Fault;
}

/** A day in the life of a group. It is a bad day if one of its phases has a fault, and otherwise ordinary. */
export interface Day extends Equipment {
  /** Decides the arrivals, the jitter and the random numbers of the members. */
  readonly seed: number;
  /** What the members run, and so what a call is: `propose`, that of a session or a shard, or `put`. */
  readonly service: "replica" | "sessions" | "store" | "hosts";
  readonly memberCount: number;
  /** Whether the last of the members is a witness, which gets no calls. */
  readonly hasWitness?: boolean;
  /** How many groups hosts run. */
  readonly shardCount?: number;
  /** The priorities of the members from 1 on, in descending order. */
  readonly priorities?: readonly number[];
  readonly phases: readonly Phase[];
}

/** The fault of a bad day. */
export function faultOf({ phases }: Day): Fault | undefined {
  return phases.find(({ fault }) => fault !== undefined)?.fault;
}

/** How long a single small write at the leader of an idle group takes, without jitter. */
export function idleWriteMsOf(day: Omit<Day, "phases">): number {
  const applyMs = day.service === "store" ? 0 : day.callMs + day.commandMs;
  return (day.memberCount > 1 ? day.roundTripMs : 0) + day.syncMs + applyMs;
}

/**
 * How long a group may take to get over an incident, or over the start or the end of a fault. An election can
 * take two timeouts of up to 2 s, and then the calls that have waited need their turn.
 */
export function graceMsOf(day: Day): number {
  return 4000 + 4 * idleWriteMsOf(day);
}

/** The group and its equipment, in words. */
export function describeGroup(day: Day): string {
  const shards = day.shardCount === undefined ? "" : ` with ${day.shardCount} shards`;
  const apply =
    `apply ${day.blocks === true ? "blocks for" : "takes"} ${day.callMs} ms for each call and ` +
    `${day.commandMs} ms for each command`;
  return [
    `${day.service}${shards}, ${day.memberCount} members`,
    ...(day.hasWitness === true ? ["the last is a witness"] : []),
    `round trips of ${day.roundTripMs} ms at ${day.linkMbitPerSecond} Mbit/s`,
    `syncs of ${day.syncMs} ms at ${day.diskMBPerSecond} MB/s`,
    ...(day.stalls === undefined
      ? []
      : [`each disk stalls for ${day.stalls.forMs} ms about every ${day.stalls.everyMs} ms`]),
    ...(day.service === "store" ? [] : [apply]),
    ...(day.isDurable === true ? ["its state is durable"] : []),
    ...(day.slowMs === undefined ? [] : [`a slow call takes ${day.slowMs} ms more`]),
    ...(day.quotaMs === undefined ? [] : [`processes run for ${day.quotaMs} ms of every 100`]),
    ...(day.priorities === undefined ? [] : [`priorities ${day.priorities.join(", ")}`]),
  ].join("; ");
}

const places = {
  leader: "the leader",
  follower: "a follower",
  third: "the third member",
  all: "all members",
};

/** A load, in words. */
export function describeLoad(load: Load): string {
  const writes = `${load.isSlow === true ? "slow " : ""}calls of ${load.bytes} bytes`;
  const calls = `${load.count} ${load.isRead === true ? "reads" : writes}`;
  const place = places[load.at];
  const after = load.afterMs === undefined ? "" : `, after ${load.afterMs} ms`;
  return `${calls} ${describeArrival(load)} at ${place}, timeout ${load.timeoutMs} ms${after}`;
}

function describeArrival(arrival: Arrival): string {
  if (arrival.kind === "burst") return "in a burst";
  if (arrival.kind === "loop") return `from ${arrival.callerCount} waiting callers`;
  return `at ${arrival.perSecond} a second`;
}

/** An incident, in words. */
export function describeIncident({ kind, at, afterMs, forMs }: Incident): string {
  const member = places[at];
  const what = {
    close: `${member} is closed`,
    kill: `${member} is killed`,
    silence: `a link of ${member} is silent`,
    cut: `a link of ${member} is cut`,
  }[kind];
  return `after ${afterMs} ms, ${what} for ${forMs} ms`;
}

/** A fault, in words. */
export function describeFault(fault: Fault): string {
  return `after ${fault.afterMs} ms and for ${fault.forMs} ms, ${describeDefect(fault)}`;
}

function describeDefect(fault: Fault): string {
  const member = places[fault.at];
  switch (fault.kind) {
    case "away":
      return `${member} is ${fault.by === "kill" ? "killed" : "closed"}`;
    case "slow-disk":
      return `${member} has syncs of ${fault.syncMs} ms at ${fault.diskMBPerSecond} MB/s`;
    case "full-disk":
      return `${member} has a full disk`;
    case "bad-sector":
      return `${member} has a bad sector once ${places[fault.absent]} has been away for ${fault.absentMs} ms`;
    case "cut":
      return `${member} is cut off from ${places[fault.peer]}`;
    case "narrow":
      return `${member} reaches ${places[fault.peer]} at ${fault.linkMbitPerSecond} Mbit/s`;
    case "overload":
      return "the load is above the capacity";
  }
}
