import { membersOf, type NodeId, none, sameConfState, shown } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { spareVoters } from "../base/majority.ts";
import { meetRemedy, rosterCodes } from "./forming.ts";
import { describeGroups, keepRemedy } from "./origin.ts";
import { counted, joinRemedy, nodes, refusalRemedy, shortOrigin, votersIn } from "./words.ts";
import { type Finding, findingKey, type FindingCode, ranked } from "../api/finding.ts";
import type { FormingStatus } from "../api/forming.ts";
import type { GroupOrigin } from "../api/observations.ts";
import { namesRefusal } from "../api/peer-texts.ts";

/** What one node reported about itself, reduced to what an overview of the group needs. */
export interface GroupStatus extends Pick<
  ReplicaStatus,
  "id" | "role" | "term" | "leader" | "clusterId" | "confState" | "confIndex" | "connected" | "last"
> {
  /**
   * How long the node has been running, in milliseconds, if that is known. It distinguishes two
   * nodes that have the same id.
   */
  readonly runningMs?: number | undefined;
  /** The origin of the node's group, if its log records one. Older versions do not report it. */
  readonly origin?: GroupOrigin | undefined;
  /** The status of the node's instance. Undefined unless the group forms itself. */
  readonly forming?: FormingStatus | undefined;
  /** The version of the node's program, if that is known. */
  readonly version?: string | undefined;
  /** The findings that the node reports itself. */
  readonly findings: readonly Finding[];
}

/** What is known about the node at one endpoint. */
export type GroupReport =
  | { readonly kind: "reached"; readonly endpoint: string; readonly status: GroupStatus }
  | {
      readonly kind: "unreachable";
      readonly endpoint: string;
      readonly reason: string;
      /** Whether the endpoint accepted the connection, and then did not answer in time. @internal */
      readonly isSilent?: boolean | undefined;
      /** Whether the endpoint is a data directory. @internal */
      readonly isDirectory?: boolean | undefined;
      /**
       * The id of the unreachable node. Present if another member tried to ask it, and none of the
       * members that answer hears from it.
       */
      readonly member?: NodeId;
    };

/** A finding about a group. */
export interface GroupFinding extends Finding {
  /**
   * The nodes that report the finding. Empty if it follows from comparing the reports of several
   * nodes.
   */
  readonly saidBy: readonly NodeId[];
}

/** What an isolated node says about leaders. If somebody leads, the combined view describes this better. */
const leaderless: ReadonlySet<FindingCode> = new Set([
  "no_majority",
  "log_behind",
  "votes_withheld",
  "lease_promised",
  "election_under_way",
  "not_a_voter",
]);

/**
 * Explains the state of a group from the reports of its nodes: their own findings, each listed once, and
 * what only a comparison of several nodes can show. The most likely root cause comes first.
 */
export function explainGroup(reports: readonly GroupReport[]): readonly GroupFinding[] {
  const statuses = distinct(
    reports.flatMap((report) => (report.kind === "reached" ? [report.status] : [])),
  );
  const leader = newestLeader(statuses);
  const different = differentGroups(statuses);
  // What single nodes say about groups that differ is only a part of the whole picture.
  const own = merged(statuses, leader).filter(
    ({ code }) => different.length === 0 || code !== "different_groups",
  );
  return ranked([
    ...own,
    ...different,
    ...leaders(statuses, leader),
    ...partitions(statuses, leader),
    ...unreachable(reports, statuses, own),
    ...differences(statuses),
  ]);
}

/** Within how much time the nodes of a group are asked, in milliseconds. */
const askedWithinMs = 5000;

/** One status for each node: several endpoints may lead to the same one, as behind a load balancer. */
function distinct(statuses: readonly GroupStatus[]): readonly GroupStatus[] {
  return statuses.filter((one, position) => {
    return !statuses.slice(0, position).some((other) => isSameNode(one, other));
  });
}

function isSameNode(one: GroupStatus, other: GroupStatus): boolean {
  if (one.id !== other.id || !isOneGroup(one, other)) return false;
  const apartMs = Math.abs((one.runningMs ?? 0) - (other.runningMs ?? Number.POSITIVE_INFINITY));
  return apartMs < askedWithinMs;
}

function fromAll(finding: Finding): GroupFinding {
  return { ...finding, saidBy: [] };
}

/** Of the nodes that say that they lead, the one with the newest term. */
function newestLeader(statuses: readonly GroupStatus[]): GroupStatus | undefined {
  return statuses.filter(({ role }) => role === "leader").toSorted((a, b) => b.term - a.term)[0];
}

/** The findings of all nodes, each listed once, with the nodes that report it. */
function merged(
  statuses: readonly GroupStatus[],
  leader: GroupStatus | undefined,
): readonly GroupFinding[] {
  const byKey = new Map<string, GroupFinding>();
  const speaker = leader ?? newestConfiguration(statuses);
  for (const status of statuses) {
    const { id, findings } = status;
    for (const finding of findings) {
      if (leader !== undefined && leaderless.has(finding.code)) continue;
      if (status !== speaker && rosterCodes.has(finding.code)) continue;
      // A finding that names no other nodes is about the node that reports it, but all share one schema.
      const isOwn = finding.peers === undefined && finding.code !== "step_failed";
      const key = `${isOwn ? id : none} ${findingKey(finding)}`;
      const known = byKey.get(key);
      // The other voters only repeat what the leader has told them of slow members.
      const isSource = status === leader && finding.code === "member_slow";
      byKey.set(key, {
        ...(isSource ? finding : (known ?? finding)),
        saidBy: [...(known?.saidBy ?? []), id],
      });
    }
  }
  return [...byKey.values()];
}

/** Whether two nodes belong to one group, as far as known. */
export function isOneGroup(a: GroupStatus, b: GroupStatus): boolean {
  const [one, other] = [a.origin?.id, b.origin?.id];
  return a.clusterId === b.clusterId && (one === undefined || other === undefined || one === other);
}

function differentGroups(statuses: readonly GroupStatus[]): readonly GroupFinding[] {
  const byCluster = Map.groupBy(statuses, ({ clusterId }) => clusterId);
  if (byCluster.size < 2) return differentOrigins(statuses);
  const parts = Array.from(
    byCluster,
    ([clusterId, members]) => `${shown(clusterId)} has ${nodes(idsOf(members))}`,
  );
  return [
    fromAll({
      code: "different_groups",
      severity: "error",
      message: `The endpoints belong to different groups: ${parts.join("; ")}.`,
      remedy: "Ask the endpoints of one group only, or start the nodes with the right cluster id.",
      peers: idsOf(statuses),
    }),
  ];
}

/** Groups of one name that began apart. */
function differentOrigins(statuses: readonly GroupStatus[]): readonly GroupFinding[] {
  const named = statuses.filter(({ origin }) => origin !== undefined);
  const groups = [...Map.groupBy(named, ({ origin }) => origin?.id ?? "").values()].flatMap(
    (members) => {
      const origin = members[0]?.origin;
      return origin === undefined ? [] : [{ origin, ids: idsOf(members) }];
    },
  );
  if (groups.length < 2) return [];
  groups.sort((a, b) => (a.ids[0] ?? none) - (b.ids[0] ?? none));
  const isForming = named.every(({ forming }) => forming !== undefined);
  const described = isForming
    ? groups.map(({ origin, ids }) => `${nodes(ids)} to ${shortOrigin(origin.id)}`).join("; ")
    : describeGroups(groups);
  return [
    fromAll({
      code: "different_groups",
      severity: "error",
      message: `The nodes belong to ${groups.length} groups that only have the same name: ${described}.`,
      remedy: isForming ? meetRemedy : keepRemedy,
      peers: idsOf(named),
    }),
  ];
}

/** Leaders other than the newest: deposed ones that have not noticed, or what must never happen. */
function leaders(
  statuses: readonly GroupStatus[],
  newest: GroupStatus | undefined,
): readonly GroupFinding[] {
  if (newest === undefined) return [];
  const others = statuses.filter(
    (one) => one.role === "leader" && one !== newest && isOneGroup(one, newest),
  );
  return others.map(({ id, term, forming }) => {
    const peers = [id, newest.id];
    if (term === newest.term) {
      return fromAll({
        code: "two_leaders",
        severity: "error",
        message: `Nodes ${id} and ${newest.id} both lead term ${term}, which must never happen.`,
        remedy:
          "Stop writing, keep the data of all nodes, and find out the cause: was a disk wiped or copied, " +
          "or an id used twice?",
        peers,
      });
    }
    return fromAll({
      code: "deposed_leader",
      // It was asked a moment before it handed over.
      severity: forming?.isLeaving === true ? "info" : "warning",
      message:
        `Node ${id} still believes that it leads term ${term}, while node ${newest.id} leads term ` +
        `${newest.term}. It can neither commit anything nor answer linearizable reads.`,
      remedy: `It steps down by itself. If it does not, fix the network of node ${id}.`,
      peers,
    });
  });
}

/** Voters that answer here but cannot reach one another. */
function partitions(
  statuses: readonly GroupStatus[],
  leader: GroupStatus | undefined,
): readonly GroupFinding[] {
  const newest = newestConfiguration(statuses);
  if (newest === undefined) return [];
  const { confState } = newest;
  const voters = new Set(votersIn(confState));
  const present = statuses.filter((one) => voters.has(one.id) && isOneGroup(one, newest));
  const answering = new Set(idsOf(present));
  const isShort = (has: (id: NodeId) => boolean): boolean => spareVoters(confState, has) < 0;
  const cutOff = present
    // Learners that have just been promoted are only now connecting to one another.
    .filter(({ forming }) => forming === undefined || forming.phase === "stranded")
    .filter(({ id, connected }) => isShort((voter) => voter === id || connected.includes(voter)));
  if (cutOff.length === 0 || isShort((voter) => answering.has(voter))) return [];
  const sights = cutOff.map(
    ({ id, connected }) => `node ${id} is connected to ${nodes(connected)}`,
  );
  const ids = idsOf(cutOff);
  const led =
    leader === undefined
      ? "There is no leader"
      : `Node ${leader.id} leads term ${leader.term}, but not all nodes know it`;
  return [
    fromAll({
      code: "partitioned",
      severity: leader === undefined ? "error" : "warning",
      message:
        `${led}: ${answering.size} of ${counted(voters.size, "voter")} answer here, and ${nodes(ids)} ` +
        `cannot reach a majority: ${sights.join("; ")}.`,
      remedy: partitionRemedy(cutOff),
      peers: ids,
    }),
  ];
}

/** A node whose connections are refused is cut off although the network works. */
function partitionRemedy(cutOff: readonly GroupStatus[]): string {
  const refused = cutOff.filter(
    ({ forming, findings }) =>
      forming === undefined &&
      findings.some(({ code, message }) => code === "no_majority" && namesRefusal(message)),
  );
  const network =
    "Fix the network between the nodes: the peer addresses, not the client addresses.";
  if (refused.length === 0) return network;
  const remedy = refusalRemedy(idsOf(refused));
  return refused.length === cutOff.length ? remedy : `${remedy} ${network}`;
}

/** The endpoints or members that do not answer, unless the findings of others already say who that is. */
function unreachable(
  reports: readonly GroupReport[],
  statuses: readonly GroupStatus[],
  own: readonly GroupFinding[],
): readonly GroupFinding[] {
  const away = reports.flatMap((report) => (report.kind === "unreachable" ? [report] : []));
  if (away.length === 0) return [];
  const down = away.flatMap(({ member }) => member ?? []);
  const areMembers = down.length === away.length;
  const newest = newestConfiguration(statuses);
  // Instances come and go, and their own findings say when one is missed.
  const isForming = newest?.forming !== undefined;
  if (isForming && areMembers) return [];
  const silent =
    newest === undefined || isForming ? [] : without(membersOf(newest.confState), idsOf(statuses));
  const missing = areMembers ? down : silent;
  const named = new Set(
    own
      .filter(({ code }) => code === "no_majority" || code === "peer_unreachable")
      .flatMap(({ peers = [] }) => peers),
  );
  const isSaid = missing.length === away.length && missing.every((id) => named.has(id));
  if (isSaid) return [];
  const who =
    missing.length === 0 ? "" : ` Members that did not answer anywhere: ${nodes(missing)}.`;
  const whys = away.map(({ endpoint, reason }) =>
    reason.startsWith(endpoint) ? reason : `${endpoint}: ${reason}`,
  );
  return [
    fromAll({
      code: "node_unreachable",
      severity: statuses.length === 0 ? "error" : isForming ? "info" : "warning",
      message: areMembers
        ? `No member that answers hears from ${nodes(down)}.`
        : `${counted(away.length, "endpoint does", "endpoints do")} not answer: ` +
          `${whys.join("; ")}.${who}`,
      remedy: areMembers
        ? `Start ${nodes(down)}, or repair the network between the nodes.`
        : endpointsRemedy(away, isForming),
      ...(missing.length === 0 ? {} : { peers: missing }),
    }),
  ];
}

/** A process that accepts connections has been started, so it needs other advice than one that does not. */
function endpointsRemedy(
  away: readonly (GroupReport & { kind: "unreachable" })[],
  isForming: boolean,
): string {
  const silent = away.flatMap(({ endpoint, isSilent }) => (isSilent === true ? endpoint : []));
  const start = silent.length === 0 ? "Start the nodes there, or" : "Start the other nodes, or";
  const forAbsent =
    `${isForming ? "Unless those instances are gone," : start} correct the ` +
    "endpoints or the credentials." +
    (away.some(({ isDirectory }) => isDirectory === true)
      ? " A program of openStore without discover, with adminSocket: false, or of a version up to 0.9.0 " +
        "may have no socket in its directory: call explain(replica.status()) there."
      : "");
  if (silent.length === 0) return forAbsent;
  const forSilent =
    `A process accepts connections at ${silent.join(", ")}, but may be at a breakpoint, suspended ` +
    "or busy: let it continue, or ask another member.";
  return silent.length === away.length ? forSilent : `${forSilent} ${forAbsent}`;
}

/** Configurations and versions that differ between nodes of one group. */
function differences(statuses: readonly GroupStatus[]): readonly GroupFinding[] {
  const findings: GroupFinding[] = [];
  const newest = newestConfiguration(statuses);
  const behind = statuses.filter(
    (one) =>
      newest !== undefined &&
      isOneGroup(one, newest) &&
      one.confState.voters.length > 0 &&
      !sameConfState(one.confState, newest.confState),
  );
  if (newest !== undefined && behind.length > 0) {
    const ids = idsOf(behind);
    const isOdd = behind.some(({ confIndex }) => confIndex === newest.confIndex);
    const founders = idsOf(behind.filter((status) => isFounderOutside(status, newest)));
    findings.push(
      fromAll({
        code: "configurations_differ",
        severity: isOdd ? "error" : founders.length > 0 ? "warning" : "info",
        message:
          `The configuration in use on ${nodes(ids)} differs from that of entry ${newest.confIndex}, which ` +
          `node ${newest.id} uses.`,
        remedy: differenceRemedy(isOdd, founders),
        peers: ids,
      }),
    );
  }
  const byVersion = Map.groupBy(
    statuses.filter(({ version }) => version !== undefined),
    ({ version = "" }) => version,
  );
  if (byVersion.size > 1) {
    const parts = Array.from(byVersion, ([version, on]) => `${version} on ${nodes(idsOf(on))}`);
    findings.push(
      fromAll({
        code: "versions_differ",
        severity: "info",
        message: `The nodes run different versions: ${parts.join("; ")}.`,
        remedy: "Nothing during an upgrade; otherwise run the same version on all nodes.",
        peers: idsOf(statuses),
      }),
    );
  }
  return findings;
}

function differenceRemedy(isOdd: boolean, founders: readonly NodeId[]): string {
  if (isOdd) {
    return (
      "One entry must never have two configurations: were the nodes first started with different lists of " +
      "members, in --cluster or the option cluster?"
    );
  }
  if (founders.length > 0) return joinRemedy(founders);
  return "Nothing, if they catch up; otherwise find out what keeps them from applying the log.";
}

/** Whether a node began with members of its own, is not a member of the group, and never got an entry. */
function isFounderOutside({ id, last, forming }: GroupStatus, newest: GroupStatus): boolean {
  return forming === undefined && last.index === none && !membersOf(newest.confState).includes(id);
}

/** The node with the newest configuration. */
function newestConfiguration(statuses: readonly GroupStatus[]): GroupStatus | undefined {
  return statuses
    .filter(({ confState }) => confState.voters.length > 0)
    .toSorted((a, b) => b.confIndex - a.confIndex)[0];
}

function idsOf(statuses: readonly GroupStatus[]): NodeId[] {
  return [...new Set(statuses.map(({ id }) => id))].sort((a, b) => a - b);
}

function without(ids: readonly NodeId[], others: readonly NodeId[]): NodeId[] {
  return ids.filter((id) => !others.includes(id));
}
