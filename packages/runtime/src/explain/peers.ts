import { isJoint, membersOf, none } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { spareVoters } from "../base/majority.ts";
import { hasBadDisk, isWitnessBehind } from "./loss.ts";
import {
  contactOf,
  counted,
  isRefused,
  isSentSnapshot,
  lost,
  nodes,
  overdueMs,
  received,
  refusalRemedy,
  span,
  stallRemedy,
  votersIn,
} from "./words.ts";
import type { Finding } from "../api/finding.ts";
import type { MemberChangeReport, PeerContact } from "../api/observations.ts";

/** After how many election timeouts a membership change is reported as slow. */
const changeTimeouts = 30;

/** Problems with other members while there is a leader: one finding for each. */
export function explainPeers(status: ReplicaStatus): readonly Finding[] {
  if (status.leader === none) return [];
  return membersOf(status.confState)
    // Nobody should replace a node before it is known which group has the data.
    .filter((id) => id !== status.id && !status.apart.some((one) => one.id === id))
    .map((id) => contactOf(status, id))
    .flatMap((contact) => (contact === undefined ? [] : peer(status, contact)));
}

function peer(status: ReplicaStatus, contact: PeerContact): readonly Finding[] {
  const { id, electionTimeoutMs, role } = status;
  const { id: other, connected, forMs, heardAgoMs } = contact;
  const peers = [other];
  // One finding names both a witness that may not skip and the nodes that it awaits, which nobody can replace then.
  const { id: witness, blockedSkip } = status.witnessTrouble ?? {};
  const isBlocked = blockedSkip !== undefined && blockedSkip.forMs > electionTimeoutMs;
  if (isBlocked && (other === witness || blockedSkip.awaited.includes(other))) return [];
  if (!connected) {
    if (forMs <= electionTimeoutMs) return [];
    if (heardAgoMs !== undefined && heardAgoMs <= electionTimeoutMs) {
      return [
        {
          code: "peer_one_way",
          severity: "warning",
          message: `Node ${id} hears from node ${other} but cannot send to it: ${lost(contact)}.`,
          remedy:
            `If node ${other} has just moved to another address, a DNS cache probably still gives node ${id} ` +
            "the old one, until that record expires. Otherwise check firewalls and addresses, and make sure " +
            `that node ${id} can connect to node ${other}.`,
          peers,
        },
      ];
    }
    const why = contact.lostReason === undefined ? "" : `: ${contact.lostReason}`;
    return [
      {
        code: "peer_unreachable",
        severity: "warning",
        message:
          `Node ${id} is not connected to node ${other}, and has not been for ${span(forMs)}${why}. ` +
          tolerance(status),
        remedy: isRefused(status, other)
          ? refusalRemedy(peers)
          : `Start node ${other}, or fix the connection to it; if it is gone for good, replace it.`,
        peers,
      },
    ];
  }
  // Followers do not talk to one another.
  if (role !== "leader") return [];
  const silentMs = heardAgoMs ?? forMs;
  if (overdueMs(status, other, silentMs) > 2 * electionTimeoutMs) {
    return [
      {
        code: "peer_silent",
        severity: "warning",
        message:
          `Node ${other} is connected but has not answered node ${id} for ${span(silentMs)}. ` +
          tolerance(status),
        remedy: `Check node ${other} for a pause, an overload or a slow disk.`,
        peers,
      },
    ];
  }
  return stalled(status, contact);
}

/** The finding of a leader about a peer that answers, if that makes no progress. */
function stalled(status: ReplicaStatus, contact: PeerContact): readonly Finding[] {
  const { id: other } = contact;
  const peers = [other];
  // While it was away, as for a restart, it did not answer.
  const stalledMs = Math.min(contact.stalledMs, contact.forMs);
  if (stalledMs <= 2 * status.electionTimeoutMs || isSentSnapshot(status, other)) return [];
  // A witness that gets no entries has a finding that says why.
  if (status.witnessTrouble?.id === other && status.witnessTrouble.refusal !== undefined) return [];
  // A leader that cannot read its log holds the follower up itself, and has a finding for that.
  if (status.failingTasks?.some(({ name }) => name === "read-log") === true) return [];
  const { matchIndex = none } = status.progress.find((one) => one.id === other) ?? {};
  const behind = counted(status.last.index - matchIndex, "entry", "entries");
  return [
    {
      code: "peer_stalled",
      severity: "warning",
      message:
        `Node ${other} answers but makes no progress: ` +
        `it has been ${behind} behind for ${span(stalledMs)}.`,
      remedy: stallRemedy(status, peers, ": one of them holds it up"),
      peers,
    },
  ];
}

/** Problems on the network paths to other members, whether or not there is a leader. */
export function explainLinks({ id, peers }: ReplicaStatus): readonly Finding[] {
  // The network remembers that a path is narrow after its connection has ended, but nothing current is known of
  // a peer that is not connected.
  const narrow = peers
    .filter(({ connected, isNarrow }) => connected && isNarrow === true)
    .map((contact) => contact.id);
  if (narrow.length === 0) return [];
  const others = nodes(narrow);
  return [
    {
      code: "packets_lost",
      severity: "warning",
      message:
        `Large packets from node ${id} do not seem to reach ${others}. It sends small ones, one at a time, ` +
        `so large entries take long.`,
      remedy:
        `Check the MTU of every network on the way from node ${id} to ${others}, tunnels too, and that ` +
        `firewalls let ICMP messages about too large packets pass.`,
      peers: narrow,
    },
  ];
}

/** How many more voters may fail, as far as this node can tell. */
export function tolerance(status: ReplicaStatus): string {
  const { id, confState, electionTimeoutMs, role } = status;
  const spare = spareVoters(confState, (voter) => {
    if (voter === id) return !hasBadDisk(status);
    if (isWitnessBehind(status, voter)) return false;
    const contact = contactOf(status, voter);
    if (contact?.connected !== true) return false;
    return role !== "leader" || (contact.heardAgoMs ?? 0) <= 2 * electionTimeoutMs;
  });
  if (spare < 0) return "As far as it can see, too few voters are working to commit anything.";
  return `As far as it can see, the group tolerates ${counted(spare, "more voter failure")}.`;
}

/** What is in progress in the group: changes, transfers, snapshots. */
export function explainWork(status: ReplicaStatus): readonly Finding[] {
  return [...change(status), ...transfer(status), ...snapshots(status)];
}

function change(status: ReplicaStatus): readonly Finding[] {
  const { id, memberChange, confState, confIndex, electionTimeoutMs } = status;
  if (memberChange !== undefined) {
    const { kind, forMs } = memberChange;
    const isLong = forMs > changeTimeouts * electionTimeoutMs;
    return [
      {
        code: "change_under_way",
        severity: isLong ? "warning" : "info",
        message:
          `Node ${id} has been changing the members (${kind}) for ${span(forMs)} and is waiting: ` +
          `${waitReason(status, memberChange)}.`,
        remedy: isLong
          ? "Fix what it is waiting for. The change ends at its deadline in any case."
          : "",
        ...peersOf(memberChange),
      },
    ];
  }
  if (!isJoint(confState)) return [];
  const voters = votersIn(confState);
  return [
    {
      code: "joint_configuration",
      severity: "info",
      message:
        `Since entry ${confIndex} the configuration is joint: entries and elections need a majority of ` +
        `${nodes(confState.voters)} and one of ${nodes(confState.votersOutgoing)}.`,
      remedy: confState.autoLeave
        ? "Nothing: the leader leaves it by itself as soon as both majorities are available."
        : "Ask for the change of members again: it continues from here.",
      peers: voters,
      index: confIndex,
    },
  ];
}

function waitReason(
  { appliedIndex, commitIndex }: ReplicaStatus,
  { waiting }: MemberChangeReport,
): string {
  switch (waiting.kind) {
    case "turn":
      return waiting.reason ?? "for its turn";
    case "catching-up":
      return `for ${nodes(waiting.ids)} to catch up; ${waiting.reason}`;
    case "applied": {
      const state = waiting.index > commitIndex ? "committed" : "applied";
      return `until entry ${waiting.index} is ${state}; ${appliedIndex} is applied`;
    }
    case "retired":
      return "until a majority knows that this leader is excluded";
  }
}

function peersOf({ waiting }: MemberChangeReport): Pick<Finding, "peers" | "index"> {
  if (waiting.kind === "catching-up") return { peers: waiting.ids };
  return waiting.kind === "applied" ? { index: waiting.index } : {};
}

function transfer({ id, transferTarget }: ReplicaStatus): readonly Finding[] {
  if (transferTarget === none) return [];
  return [
    {
      code: "transfer_under_way",
      severity: "info",
      message: `Node ${id} is handing leadership over to node ${transferTarget}; writes wait until then.`,
      remedy: "",
      peers: [transferTarget],
    },
  ];
}

function snapshots({ id, snapshots: { sending, receiving } }: ReplicaStatus): readonly Finding[] {
  const finding = { code: "snapshot_under_way", severity: "info", remedy: "" } as const;
  const findings: Finding[] = sending.map((each) => ({
    ...finding,
    message:
      `Node ${id} is sending node ${each.peer} a snapshot up to entry ${each.index}: it has ` +
      `${received(each)}.`,
    peers: [each.peer],
    index: each.index,
  }));
  if (receiving !== undefined) {
    const { index } = receiving;
    const message = `Node ${id} is receiving a snapshot up to entry ${index}.`;
    findings.push({ ...finding, message, index });
  }
  return findings;
}
