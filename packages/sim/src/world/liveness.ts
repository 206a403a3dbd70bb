import {
  describeStatus,
  isJoint,
  leaveJoint,
  type LogIndex,
  membersOf,
  none,
  quorum,
  recognizeCopies,
  type Status,
  type Term,
} from "@quorate/core";
import { missBound } from "../engine/patience.ts";
import { type Healing, type Plan, unitsPerTick } from "../plan/plan.ts";
import type { SimNode } from "../stage/node.ts";
import type { World } from "./world.ts";

/** Why a healed cluster did not converge in time. */
export type Stall =
  /** No member is followed by all others in one term. */
  | "no-leader"
  /** A configuration change has not been completed. */
  | "change-not-over"
  /** A leader's new command was not committed. */
  | "proposal-not-committed"
  /** Logs, commit indexes or state machines still differ. */
  | "not-converged"
  /** A read was neither answered nor refused. */
  | "read-not-settled";

/** The error for a cluster without faults that did not make progress in time. */
export class LivenessFailure extends Error {
  static {
    recognizeCopies(this, "LivenessFailure");
  }

  override readonly name = "LivenessFailure";
  readonly stall: Stall;

  constructor(stall: Stall, what: string) {
    super(`liveness: ${stall}: ${what}`);
    this.stall = stall;
  }
}

/**
 * How long a healed cluster may take, in election timeouts: many, since short timeouts cause several split
 * votes in a row.
 */
const timeoutsMax = 100;
/** How many slow writes an election may take. Without pre-vote, many more terms end in a split vote. */
const slowWritesMax = { withPreVote: 40, without: 150 };
/** The additional time per entry, in units and in message delays: windows may be tiny, and machines slow. */
const entryUnitsMax = 60;
const entryTravelsMax = 4;

/** The command that proves liveness. */
interface Probe {
  readonly leader: SimNode;
  readonly term: Term;
  readonly index: LogIndex;
}

/**
 * Draws the nodes for which the world heals: all of them, or a random majority, as the plan says.
 */
export function drawHealing({ plan, draw, ids }: World): Healing {
  const { all, bridge } = plan.healing;
  const count = all ? ids.length : draw.between(quorum(ids.length), ids.length);
  const members = draw.some(ids, count);
  return { members, bridge: bridge ? draw.pick(members) : none };
}

/**
 * Heals the world for some members, while the others stay away. Within a bounded time there must then be a
 * leader that all of them follow, a new command that all have committed, and equal logs and state machines,
 * and every read must be answered or refused. If the configuration has changed, the members of the last one
 * must converge, and no change may be left unfinished. Throws `LivenessFailure`.
 */
export function demandLiveness(world: World, healing: Healing): void {
  world.stage.trace.line(() => `${world.now} heal for [${healing.members.join(" ")}]`);
  world.healFor(healing);
  demandSlowElection(world, healing);
  const waitUnits = waitUnitsMax(world);
  const start = world.now;
  const nodes = membersIn(world, healing, waitUnits);
  const members = nodes.map(({ id }) => id);
  let probe: Probe | undefined;
  let nextTry = 0;
  let stall: Stall | undefined = "no-leader";
  while (stall !== undefined) {
    if (world.now - start >= waitUnits) missHealing(stall, nodes, world.now - start, waitUnits);
    world.advance();
    const leader = agreedLeader(nodes);
    if (leader === undefined) {
      stall = "no-leader";
    } else if (probe?.leader !== leader || probe.term !== leader.status?.term) {
      stall = "proposal-not-committed";
      if (world.now < nextTry) continue;
      // A refused command is tried again, but not at once: time must pass in between.
      nextTry = world.now + unitsPerTick;
      probe = propose(world, leader);
    } else {
      stall = stallOf(nodes, leader, probe.index);
    }
  }
  world.jury.ended(members);
}

function missHealing(
  stall: Stall,
  nodes: readonly SimNode[],
  units: number,
  unitsMax: number,
): void {
  const what = `after ${Math.ceil(unitsMax / unitsPerTick)} ticks without faults`;
  missBound(() => new LivenessFailure(stall, `${what}\n${statesOf(nodes)}`), units, unitsMax);
}

/** If the plan says so, restarts the leaders, and demands a new one while most disks are very slow. */
function demandSlowElection(world: World, { members }: Healing): void {
  const { slowWriteUnits } = world.plan.healing;
  if (slowWriteUnits === undefined) return;
  const { host } = world;
  world.host = { ...host, writingCountMax: Infinity };
  for (const id of members) world.fate(id).writeUnits = world.draw.chance(750) ? slowWriteUnits : 0;
  const nodes = members.map((id) => world.node(id));
  const leads = ({ status }: SimNode): boolean => status?.role === "leader";
  for (const { id } of nodes.filter(leads)) {
    world.crash(id);
    world.start(id);
  }
  const start = world.now;
  const waitUnits = slowElectionUnitsMax(world.plan) + world.plan.network.lateDelayMax;
  const what = `with writes of ${slowWriteUnits / unitsPerTick} ticks`;
  const failure = (): Error => new LivenessFailure("no-leader", `${what}\n${statesOf(nodes)}`);
  while (!nodes.some(leads)) {
    if (world.now - start >= waitUnits) missBound(failure, world.now - start, waitUnits);
    world.advance();
  }
  world.host = host;
  for (const id of members) world.mendDisk(id);
}

function slowElectionUnitsMax({ options, healing }: Plan): number {
  const writeCount = options.preVote === false ? slowWritesMax.without : slowWritesMax.withPreVote;
  return writeCount * (healing.slowWriteUnits ?? 0);
}

function waitUnitsMax({ plan, ids, jury }: World): number {
  const { electionTimeoutTicks = 10 } = plan.options;
  const entryCount = Math.max(...ids.map((id) => jury.logOf(id).length));
  // The timeouts that slow disks have lengthened stay until a leader has committed an entry.
  const electionUnits =
    timeoutsMax * electionTimeoutTicks * unitsPerTick + slowElectionUnitsMax(plan);
  // A message that was sent long ago may still arrive, and start another election.
  const entryUnits = entryUnitsMax + entryTravelsMax * plan.healing.delayMax;
  return electionUnits + entryCount * entryUnits + plan.network.lateDelayMax;
}

/**
 * The nodes that must converge. If the configuration changes, this waits until all changes are complete;
 * nodes outside the last configuration are then switched off, since some member knows that they were removed.
 */
function membersIn(world: World, healing: Healing, waitUnits: number): readonly SimNode[] {
  if (!isMoving(world)) return healing.members.map((id) => world.node(id));
  let nextTry = 0;
  const start = world.now;
  const failure = (): Error => new LivenessFailure("change-not-over", `\n${statesOf(world.nodes)}`);
  for (;;) {
    if (world.now - start >= waitUnits) missBound(failure, world.now - start, waitUnits);
    world.advance();
    const leader = world.leaders[0];
    if (leader?.status === undefined || world.now < nextTry) continue;
    const { confState, appliedIndex, last, id } = leader.status;
    if (isJoint(confState) && !confState.autoLeave) {
      nextTry = world.now + unitsPerTick;
      world.take({ kind: "change", node: id, change: leaveJoint });
    }
    const isOver = !isJoint(confState) && appliedIndex === last.index;
    if (!isOver || !confState.voters.includes(id)) continue;
    const members = membersOf(confState);
    for (const node of world.nodes) {
      if (node.isUp && !members.includes(node.id)) world.crash(node.id);
    }
    return members.map((member) => world.node(member));
  }
}

/** Whether some nodes are not members, or once were not. */
function isMoving({ nodes, ids, jury }: World): boolean {
  if (nodes.some(({ host }) => host.joins)) return true;
  return ids.some((id) => jury.logOf(id).some(({ kind }) => kind === "conf-change"));
}

function statesOf(nodes: readonly SimNode[]): string {
  const isUp = (status: Status | undefined): status is Status => status !== undefined;
  return nodes
    .map(({ status }) => status)
    .filter(isUp)
    .map(describeStatus)
    .join("\n");
}

/** The member that leads, if all others know it. */
function agreedLeader(nodes: readonly SimNode[]): SimNode | undefined {
  const leader = nodes.find(({ status }) => status?.role === "leader");
  const { id, term } = leader?.status ?? {};
  const agreed = nodes.every(({ status }) => status?.leader === id && status?.term === term);
  return agreed ? leader : undefined;
}

function propose(world: World, leader: SimNode): Probe | undefined {
  const { id, status } = leader;
  const answer = world.take({ kind: "propose", node: id, command: 0, bytes: 4 });
  if (status === undefined || answer !== "done") return undefined;
  return { leader, term: status.term, index: status.last.index + 1 };
}

function stallOf(nodes: readonly SimNode[], leader: SimNode, index: LogIndex): Stall | undefined {
  const commitIndex = leader.status?.commitIndex ?? 0;
  if (commitIndex < index) return "proposal-not-committed";
  for (const { status, pendingReadCount } of nodes) {
    if (status?.commitIndex !== commitIndex || status.last.index !== commitIndex) {
      return "not-converged";
    }
    if (status.appliedIndex !== commitIndex) return "not-converged";
    if (pendingReadCount > 0) return "read-not-settled";
  }
  return undefined;
}
