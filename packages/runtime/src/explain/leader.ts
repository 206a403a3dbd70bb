import { type NodeId, none, quorum } from "@quorate/core";
import { nodeWithOtherLog } from "../api/peer-texts.ts";
import type { ReplicaStatus } from "../api/status.ts";
import { explainElection } from "./election.ts";
import {
  contactOf,
  counted,
  isRefused,
  lost,
  lostMajorityRemedy,
  majoritiesOf,
  nodes,
  overdueMs,
  refusalRemedy,
  span,
  votersIn,
} from "./words.ts";
import type { Finding } from "../api/finding.ts";

/** How many election timeouts a leader may be silent before this is reported. */
const graceTimeouts = 3;

/** Why this replica knows no leader, or only a silent one. Empty if it leads, or follows an active leader. */
export function explainLeader(status: ReplicaStatus): readonly Finding[] {
  const { role, leader, confState, id } = status;
  if (role === "leader") return [];
  if (leader !== none) return leaderSilent(status);
  // No election is meant to succeed, and `too_many_witnesses` says why.
  if (status.refusesFounding === true) return [];
  if (!votersIn(confState).includes(id)) return [notAVoter(status)];
  const missing = noMajority(status);
  if (missing !== undefined) return [missing];
  // A full or stuck disk is reported separately, and explains more than the results of older elections.
  if (status.diskLacks === "entries" || status.strain.diskIsStuck) return [];
  const bars = barsOf(status);
  return bars.length > 0 ? bars : [explainElection(status)];
}

function leaderSilent(status: ReplicaStatus): readonly Finding[] {
  const { id, leader, leaderHeard, electionTimeoutMs } = status;
  if (leaderHeard?.leader !== leader) return [];
  const lateMs = overdueMs(status, id, leaderHeard.agoMs);
  if (lateMs <= electionTimeoutMs) return [];
  return [
    {
      code: "leader_silent",
      severity: lateMs > graceTimeouts * electionTimeoutMs ? "warning" : "info",
      message:
        `Node ${id} follows node ${leader} and has not heard from it for ` +
        `${span(leaderHeard.agoMs)}.`,
      remedy:
        `Unless node ${leader} is heard again, an election starts by itself. If none does, find out ` +
        `what keeps node ${id} from starting one.`,
      peers: [leader],
    },
  ];
}

function notAVoter({ id, confState, peers, isWitness }: ReplicaStatus): Finding {
  const voters = votersIn(confState);
  if (voters.length === 0) {
    return {
      code: "not_a_member",
      severity: "warning",
      message: `Node ${id} is not yet a member of any group: it is waiting to be added.`,
      remedy:
        isWitness === true
          ? "Call members.add or members.replace with its id and address, on a replica of the group."
          : `Add it with quorate member add ${id} HOST:PORT, sent to a node of the group.`,
    };
  }
  const isLearner = confState.learners.includes(id);
  const reached = peers.filter((peer) => peer.connected && voters.includes(peer.id));
  const what = isLearner ? "is a learner, so it cannot lead" : "is not a member as far as it knows";
  return {
    code: "not_a_voter",
    severity: "warning",
    message:
      `Node ${id} ${what}, and it knows no leader. ` +
      `It is connected to ${reached.length} of ${counted(voters.length, "voter")}.`,
    remedy: `Check the status of the voters, ${nodes(voters)}.`,
    peers: voters,
  };
}

/** Whether too few voters are connected to elect anybody here, and which are missing. */
function noMajority(status: ReplicaStatus): Finding | undefined {
  const { id, confState } = status;
  const reaches = (voter: NodeId): boolean =>
    voter === id || contactOf(status, voter)?.connected === true;
  const short = majoritiesOf(confState).filter(
    ({ voters }) => voters.filter(reaches).length < quorum(voters.length),
  );
  if (short.length === 0) return undefined;
  const counts = short.map(({ name, voters }) => {
    const count = voters.filter(reaches).length;
    return `${count} of ${voters.length} ${name}, and ${quorum(voters.length)} are needed`;
  });
  const missing = votersIn(confState).filter((voter) => !reaches(voter));
  const whys = missing.map((voter) => {
    const contact = contactOf(status, voter);
    return contact === undefined ? `node ${voter}` : `node ${voter}, ${lost(contact)}`;
  });
  const firstStart = mayBeFirstStart(status)
    ? `Node ${id} has no data, so this may be the first start of its group. `
    : "";
  return {
    code: "no_majority",
    severity: "error",
    message:
      `${firstStart}There is no leader, so calls wait or fail: node ${id} and those it is connected to are ` +
      `${counts.join("; ")}. Missing: ${whys.join("; ")}.`,
    remedy: majorityRemedy(status, short, missing),
    peers: missing,
  };
}

/**
 * Whether this may be the first start of a group of fixed members. A lost disk looks the same, until a peer
 * shows that the group exists, or that it knows an earlier log of this member.
 */
function mayBeFirstStart({ id, last, forming, apart, peers }: ReplicaStatus): boolean {
  if (last.index !== none || forming !== undefined || apart.length > 0) return false;
  return peers.every(({ lostReason }) => nodeWithOtherLog(lostReason) !== id);
}

/** How to bring back enough of the `missing` voters for each of the majorities that are `short`. */
function majorityRemedy(
  status: ReplicaStatus,
  short: readonly { readonly voters: readonly NodeId[] }[],
  missing: readonly NodeId[],
): string {
  const refused = missing.filter((voter) => isRefused(status, voter));
  // In a joint configuration, each majority lacks some of its own voters.
  const starts = short.flatMap(({ voters }) => {
    const away = voters.filter((voter) => missing.includes(voter));
    const needed = quorum(voters.length) - (voters.length - away.length);
    const down = away.filter((voter) => !refused.includes(voter));
    if (down.length === 0) return [];
    return needed < down.length ? `any ${needed} of ${nodes(down)}` : nodes(down);
  });
  // Instances have a finding of their own for a majority that is gone for good.
  const lastResort = status.forming === undefined ? ` ${lostMajorityRemedy}` : "";
  if (starts.length === 0) return refusalRemedy(refused) + lastResort;
  const which = [...new Set(starts)].join(", and ");
  const why =
    status.forming === undefined
      ? "No data is lost as long as the disks of a majority come back."
      : "A new instance cannot become a voter while there is no leader.";
  const start = mayBeFirstStart(status)
    ? `At a first start, start ${which}, or fix the connection: a DNS cache can hide a new name for a ` +
      `while. If node ${status.id} had data before, find it first: is its volume mounted? ${why}${lastResort}`
    : `Start ${which} with the old data directory, or fix the connection. ${why}${lastResort}`;
  return refused.length === 0 ? start : `${refusalRemedy(refused)} ${start}`;
}

/**
 * What prevents this voter from campaigning, or from being elected, although it is connected to a majority.
 */
function barsOf(status: ReplicaStatus): readonly Finding[] {
  const { id, hasUnappliedChange, appliedIndex, commitIndex, leasePromiseTicks } = status;
  const bars: Finding[] = [];
  if (hasUnappliedChange) {
    bars.push({
      code: "change_not_applied",
      severity: "warning",
      message:
        `Node ${id} starts no election: a change of members is committed but not applied here. It ` +
        `has applied entries up to ${appliedIndex} of ${commitIndex}.`,
      remedy: `Find out why its state machine or its disk is behind; another voter may be elected meanwhile.`,
      index: appliedIndex + 1,
    });
  }
  if (status.doubted !== undefined) bars.push(inDoubt(status));
  if (leasePromiseTicks > 0) {
    bars.push({
      code: "lease_promised",
      severity: "info",
      message:
        `Node ${id} will not vote for ${counted(leasePromiseTicks, "more tick")}: with lease reads, ` +
        `the last leader may still rely on it.`,
      remedy: "",
    });
  }
  return bars;
}

function inDoubt(status: ReplicaStatus): Finding {
  const { id, last, confState } = status;
  const others = votersIn(confState).filter((voter) => voter !== id);
  const away = others.filter((voter) => contactOf(status, voter)?.connected !== true);
  return {
    code: "votes_withheld",
    severity: "warning",
    message:
      `Node ${id} crashed, and cannot tell whether it had acknowledged the write after entry ` +
      `${last.index}, which is incomplete. It votes only for a node that has this write, unless all ` +
      "other voters show that they lack it.",
    remedy:
      away.length === 0
        ? "All voters are connected, so this ends by itself within a few election timeouts."
        : `Start ${nodes(away)}, or fix the connection. If that is impossible, use quorate ` +
          `${status.forming === undefined ? "recover" : "continue"}, which may lose that write.`,
    peers: away,
  };
}
