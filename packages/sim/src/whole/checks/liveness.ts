import { describeStatus, isJoint, isMember, membersOf, type NodeId } from "@quorate/core";
import { missBound } from "../../engine/patience.ts";
import type { CallRecord } from "../apps/call.ts";
import { isQuorum } from "../checkers/group-shadow.ts";
import type { OperationRecord } from "../world/operators.ts";
import { probeClient, probeNumberOf } from "../world/probe-call.ts";
import { uncaughtStray } from "./divergence.ts";
import { settleRot } from "./rot-verdict.ts";
import { usPerMs } from "../ports/timeline.ts";
import type { HealedGroup } from "../world/service.ts";
import type { WholeWorld } from "../world/world.ts";

/** Why a healed group did not recover in time. */
export type WholeStall =
  /** A member is not running. */
  | "not-started"
  /** No member is followed by all others. */
  | "no-leader"
  /** A call that was made before the faults ended is still in progress. */
  | "call-not-settled"
  /** A write at some member does not succeed. */
  | "write-not-applied"
  /** A read at some member is not answered. */
  | "read-not-answered"
  /** A change of members was started, but not completed. */
  | "change-not-finished"
  /** A node was removed, but does not stop. */
  | "removed-not-stopped"
  /** Members have not applied the same entries. */
  | "not-converged"
  /** A replica with an altered state is still running. */
  | "stray-not-caught"
  /** All members understand a newer format of the store, and do not use it. */
  | "format-not-switched"
  /** A client of the store still waits: for an answer, or for changes that it watches. */
  | "errand-not-finished"
  /** A lease lasts much longer than its time to live. */
  | "lease-not-ended"
  /** A process loses a lease, a lock or the lead, although nothing worse than the ordinary has happened. */
  | "lease-lost"
  /** A member calls for an election, although only the thread of an application was blocked. */
  | "needless-election"
  /** Leadership moves although no other voter does better than the leader. */
  | "leader-not-kept"
  /** A voter that a priority, a transfer or the placement has chosen does not lead, although it is sound. */
  | "leader-not-chosen"
  /** A member is reported as slow although it is not, or with the wrong cause. */
  | "wrongly-reported"
  /** A queue holds work whose callers will have given up, or have done so. */
  | "queue-not-bounded"
  /** Calls fail or are slow, although a majority is as fast as before. */
  | "slowed-by-minority"
  /** A name has candidates, and no leader. */
  | "nobody-leads"
  /** A lock is free, and a process waits for it. */
  | "lock-not-given"
  /** A job is due, and no slot starts. */
  | "job-stalled"
  /** A slot never starts, although nothing was in its way. */
  | "slot-missed"
  /** Something makes no progress, and nobody is told. */
  | "not-reported"
  /** A process was told to stop, and does not end. */
  | "not-stopped"
  /** A majority that can talk to itself acknowledges nothing. */
  | "not-serving"
  /** A group that has lost its majority comes back neither by itself nor by the command. */
  | "not-recovered"
  /** An instance does not become a member of any group. */
  | "not-joined"
  /** The instances do not end as one group with the wanted voters. */
  | "not-healed"
  /** A copy of a group is not where it should be, or copies or leaders are not spread evenly. */
  | "not-placed"
  /** A directory outlasts its copy. */
  | "not-removed"
  /** A group that nobody calls goes on sending or writing. */
  | "not-idle"
  /** Commands have filled the disk of a witness, so that it cannot acknowledge entries. */
  | "witness-full"
  /** Commands wait for a change of the voters for too long, too often, or although it cannot pass. */
  | "paused-too-long"
  /** A damaged disk was neither repaired nor refused. */
  | "rot-not-settled";

/** A group without faults did not make progress in time. */
export class WholeLivenessFailure extends Error {
  override readonly name = "WholeLivenessFailure";
  readonly stall: WholeStall;

  constructor(stall: WholeStall, what: string) {
    super(`liveness: ${stall}: ${what}`);
    this.stall = stall;
  }
}

/**
 * Heals a majority permanently, while everything else stands still. Within a bounded time, every member must
 * run and follow one leader, all earlier calls must have ended, a write and a read must succeed at each
 * member, all members must have applied the same entries, and removed nodes must have stopped. If operators
 * changed the members, or disks are damaged, all nodes are healed, and those that can be repaired must run
 * first. Returns undefined if no majority is left. Throws `WholeLivenessFailure`.
 */
export async function demandWholeLiveness<Query, Answer>(
  world: WholeWorld<Query, Answer>,
): Promise<HealedGroup | undefined> {
  if (world.hosts.some(({ damage, isRemoved }) => damage === "rotten" && !isRemoved)) {
    world.heal(world.ids);
    const open = await settleRot(world, boundMs(world) * usPerMs);
    if (open.length > 0) {
      throw new WholeLivenessFailure("rot-not-settled", `what becomes of nodes ${open.join(" ")}`);
    }
  }
  const healed = chooseHealed(world);
  if (healed === undefined) {
    world.coverage.count("healed-without-majority");
    return undefined;
  }
  const others = world.born.length - world.born.filter((id) => healed.includes(id)).length;
  world.coverage.count(others === 0 ? "healed-all" : "healed-majority");
  if (world.plan.diskBytes > 0) world.coverage.count("healed-on-small-disks");
  if (!world.isHealed) {
    // Nodes with an altered state, or another log, do not count, but continue beside the healed ones.
    const apart = world.hosts.flatMap(({ id, damage }) => (damage === "apart" ? [id] : []));
    world.heal([...healed, ...world.log.strays, ...apart]);
    if (others > 0 && world.plan.othersAreFull === 1) world.coverage.count("healed-beside-full");
  }
  const start = world.timeline.now;
  const past: Past<Query, Answer> = {
    calls: world.callers.pending.filter(({ node }) => healed.includes(node)),
    operations: world.operators.pending.filter(({ operation: { node } }) => healed.includes(node)),
  };
  const probes = new Probes(world, healed);
  const boundUs = boundMs(world) * usPerMs;
  // Time must pass even if nothing else happens, and nodes with full disks may get requests at any time.
  const passTime = (): void => {
    probes.readFromOthers();
    world.timeline.add(world.plan.tickMs * usPerMs, "world", passTime);
  };
  passTime();
  for (;;) {
    await world.advance();
    const members = membersAmong(world, healed);
    if (members === undefined) {
      // The changes that operators had started are complete, and leave too few members with intact disks.
      world.coverage.count("healed-without-majority");
      return undefined;
    }
    const stall = stallOf(world, members, past, probes);
    if (stall === undefined) break;
    if (world.timeline.now - start <= boundUs) continue;
    if (isCutShort(world, members)) {
      world.coverage.count("healed-without-majority");
      return undefined;
    }
    const failure = (): Error => {
      const ticks = Math.ceil(boundUs / usPerMs / world.plan.tickMs);
      const states = [...world.statuses.values()].map((status) => describeStatus(status));
      return new WholeLivenessFailure(stall, `${ticks} ticks without faults\n${states.join("\n")}`);
    };
    missBound(failure, world.timeline.now - start, boundUs);
  }
  const stray = await uncaughtStray(world, healed, boundUs);
  if (stray !== undefined) throw new WholeLivenessFailure("stray-not-caught", stray);
  const members = membersAmong(world, healed);
  return members && { members, boundMs: boundMs(world) };
}

/** Calls and operations that were in progress at the healed nodes. */
interface Past<Query, Answer> {
  readonly calls: readonly CallRecord<Query, Answer>[];
  readonly operations: readonly OperationRecord[];
}

/**
 * The nodes to heal, all of them with intact disks: those of the plan, if they are a majority, the members
 * were never changed, and no disk had to be repaired first; otherwise all. Undefined if even all of them are
 * not a majority.
 */
function chooseHealed<Query, Answer>(
  world: WholeWorld<Query, Answer>,
): readonly NodeId[] | undefined {
  const whole = world.ids.filter((id) => isWhole(world, id));
  const planned = whole.filter((id) => (world.plan.memberBits >> (id - 1)) % 2 === 1);
  const { newest } = world.group;
  const isChosen = !world.operators.hasChanged && !world.isHealed;
  if (isChosen && isQuorum(newest, new Set(planned))) return planned;
  return isQuorum(newest, new Set(whole)) ? whole : undefined;
}

function isWhole<Query, Answer>(world: WholeWorld<Query, Answer>, id: NodeId): boolean {
  const { damage, isRemoved } = world.host(id);
  return !isRemoved && damage === "none" && !world.log.strays.has(id);
}

/**
 * The healed nodes that are members now; starts those that are not running. Undefined if they are not a
 * majority, or if one of them still uses a configuration that can no longer have a majority because of a
 * damaged disk.
 */
function membersAmong<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  healed: readonly NodeId[],
): readonly NodeId[] | undefined {
  const { newest } = world.group;
  const members = membersOf(newest).filter((id) => {
    return healed.includes(id) && !world.log.strays.has(id);
  });
  for (const id of members) world.host(id).start();
  const able = members.filter((id) => !world.host(id).isRemoved && !world.host(id).isRefused);
  const sound = world.ids.filter((id) => world.host(id).isRemoved || isWhole(world, id));
  const believed = members.map((id) => world.statuses.get(id)?.confState ?? newest);
  const canDecide = believed.every((confState) => isQuorum(confState, new Set(sound)));
  return canDecide && isQuorum(newest, new Set(able)) ? members : undefined;
}

/**
 * Whether a member still uses a configuration that can no longer have a majority: one of its disks is
 * damaged, and others were removed by a change that no remaining node knows to be committed.
 */
function isCutShort<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  members: readonly NodeId[],
): boolean {
  if (world.hosts.every(({ damage }) => damage === "none")) return false;
  const left = new Set(world.ids.filter((id) => isWhole(world, id)));
  return members.some((id) => {
    const confState = world.statuses.get(id)?.confState;
    return confState !== undefined && !isQuorum(confState, left);
  });
}

/**
 * How long a healed group may take: many election timeouts, since short ones cause several split votes in a
 * row, plus the maximum duration of anything that was started before.
 */
function boundMs<Query, Answer>({ plan, log, ids }: WholeWorld<Query, Answer>): number {
  const electionMs = plan.tickMs * plan.electionTimeoutTicks;
  const roundMs =
    (plan.frameUsMax + plan.diskUsMax * 2 + plan.applyUsMax + plan.deferUs * 10) / usPerMs;
  const rest =
    plan.callTimeoutMs * 4 +
    plan.memberTimeoutMs * 2 +
    plan.handOverTimeoutMs +
    plan.repairTimeoutMs * 10 +
    plan.diskFullRetryMs * 20 +
    plan.deadConnectionMs;
  const { snapshotBytesPerSecond, snapshotChunkBytes, snapshotStallMs, snapshotRetryMs } = plan;
  const paceMs =
    snapshotBytesPerSecond === 0 ? 0 : (log.stateBytesMax * 1000) / snapshotBytesPerSecond;
  // Each node may need a snapshot, and then a newer one.
  const snapshotMs = paceMs + (log.stateBytesMax / snapshotChunkBytes + 10) * roundMs;
  const snapshots = 4 * ids.length * snapshotMs + 4 * (snapshotStallMs + snapshotRetryMs);
  // Windows may be one entry wide, and the whole log may be missing.
  const replayMs = log.commands.length * 4 * (roundMs + plan.tickMs);
  return 200 * electionMs + rest + 20 * roundMs + snapshots + replayMs;
}

function stallOf<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  members: readonly NodeId[],
  past: Past<Query, Answer>,
  probes: Probes<Query, Answer>,
): WholeStall | undefined {
  const statuses = members.map((id) => world.statuses.get(id));
  if (members.some((id) => world.host(id).replica === undefined)) return "not-started";
  // A node with a full disk may lead as long as nothing has to be written.
  const active = world.hosts.filter((host) => host.replica !== undefined && !host.isPaused);
  const leader = active
    .map(({ id }) => world.statuses.get(id))
    .find((status) => status?.role === "leader" && status.term === statuses[0]?.term);
  const isAgreed = statuses.every(
    (status) => status?.leader === leader?.id && status?.term === leader?.term,
  );
  if (leader === undefined || !isAgreed) return "no-leader";
  const probeStall = probes.stall();
  if (probeStall !== undefined) return probeStall;
  const isPending = ({ ending }: { readonly ending: { readonly kind: string } }): boolean =>
    ending.kind === "pending";
  if (past.calls.some(isPending) || past.operations.some(isPending)) return "call-not-settled";
  const { newest, removed } = world.group;
  if (isJoint(newest) && newest.autoLeave) return "change-not-finished";
  const lingering = active.find(({ id }) => removed.has(id) && knowsMember(world, id, members));
  if (lingering !== undefined) return "removed-not-stopped";
  const isConverged = statuses.every(
    (status) =>
      status?.last.index === leader.last.index && status.appliedIndex === leader.last.index,
  );
  return isConverged ? undefined : "not-converged";
}

/** Whether a removed node knows one of the members; otherwise nobody can tell it that it was removed. */
function knowsMember<Query, Answer>(
  world: WholeWorld<Query, Answer>,
  id: NodeId,
  members: readonly NodeId[],
): boolean {
  const confState = world.statuses.get(id)?.confState;
  return confState !== undefined && members.some((member) => isMember(confState, member));
}

/** One write and one read at each member, repeated until they succeed. */
class Probes<Query, Answer> {
  readonly #world: WholeWorld<Query, Answer>;
  readonly #waiting: { readonly node: NodeId; readonly number: number; isWrite: boolean }[] = [];
  readonly #members: readonly NodeId[];
  #current: CallRecord<Query, Answer> | undefined;
  #nextAt = 0;

  constructor(world: WholeWorld<Query, Answer>, members: readonly NodeId[]) {
    this.#world = world;
    this.#members = members;
    for (const isWrite of [true, false]) {
      const number = probeNumberOf(this.#world, isWrite);
      if (number === undefined) continue;
      for (const node of members) {
        if (!world.isWitness(node)) this.#waiting.push({ node, number, isWrite });
      }
    }
  }

  /** Continues with the next probe. Returns what has not succeeded yet, or undefined if everything has. */
  stall(): WholeStall | undefined {
    const probe = this.#waiting[0];
    if (probe === undefined) return undefined;
    // Nodes that are no longer members need not answer, nor those that got a snapshot of an altered state.
    const { group, log } = this.#world;
    const isGone = !isMember(group.newest, probe.node) || this.#world.host(probe.node).isRemoved;
    if (isGone || log.strays.has(probe.node)) {
      this.#current = undefined;
      this.#waiting.shift();
      return this.stall();
    }
    const stall = probe.isWrite ? "write-not-applied" : "read-not-answered";
    const { ending } = this.#current ?? {};
    if (ending?.kind === "pending") return stall;
    if (ending?.kind === "applied" || ending?.kind === "answered") {
      this.#current = undefined;
      this.#waiting.shift();
      return this.stall();
    }
    const { now } = this.#world.timeline;
    if (now < this.#nextAt) return stall;
    // A refused call is repeated, but not at once: time must pass in between.
    this.#nextAt = now + this.#world.plan.tickMs * usPerMs;
    const { node, number } = probe;
    const call = { client: probeClient, node, number, timeoutMs: 0, abortMs: 0 };
    this.#current = this.#world.callers.make(call);
    return stall;
  }

  /** Sends a read to each running node that is not a healed member. It need not answer. */
  readFromOthers(): void {
    const number = probeNumberOf(this.#world, false);
    if (number === undefined || this.#world.plan.othersAreFull === 0) return;
    for (const { id, replica, damage } of this.#world.hosts) {
      if (replica === undefined || damage === "apart" || this.#members.includes(id)) continue;
      const { tickMs } = this.#world.plan;
      const call = { client: probeClient, node: id, number, timeoutMs: tickMs, abortMs: 0 };
      this.#world.callers.make(call);
    }
  }
}
