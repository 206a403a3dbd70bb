import { type NodeId, voteResult, votersOf } from "@quorate/core";
import type { ReplicaStatus } from "../api/status.ts";
import { contactOf, counted, joinRemedy, lastHeard, lost, nodes, span } from "./words.ts";
import type { Finding } from "../api/finding.ts";
import type { ElectionReport } from "../api/observations.ts";

/** How many election timeouts an election may take before it is reported. */
const graceTimeouts = 3;

/** The state of the election, as seen by a voter that knows no leader and is connected to a majority. */
export function explainElection(status: ReplicaStatus): Finding {
  const { election, strain } = status;
  if (strain.awaitsElectionTurn === true) return awaitsTurn(status);
  // An election from before the last leader says nothing about the present.
  if (election === undefined || election.agoMs > strain.leaderlessMs) return notYetAsked(status);
  const ahead = election.refused.filter(({ reason }) => reason === "log-ahead");
  const aheadIds = ahead.map(({ voter }) => voter);
  const without = resultWith(status, (voter) => (aheadIds.includes(voter) ? false : undefined));
  if (without === "lost" || (aheadIds.length > 0 && isLong(status))) {
    return logBehind(status, election, aheadIds);
  }
  const { granted } = election;
  const hasWon = resultWith(status, (voter) => granted.includes(voter) || undefined) === "won";
  if (!isLong(status) || hasWon) return underWay(status, election);
  return votesWithheld(status, election);
}

function isLong({ strain, electionTimeoutMs }: ReplicaStatus): boolean {
  return strain.leaderlessMs > graceTimeouts * electionTimeoutMs;
}

/** The result of an election in which this node votes for itself, and the others as `vote` says. */
function resultWith(
  { id, confState }: ReplicaStatus,
  vote: (voter: NodeId) => boolean | undefined,
): ReturnType<typeof voteResult> {
  return voteResult(votersOf(confState), (voter) => voter === id || vote(voter));
}

function since({ strain }: ReplicaStatus): string {
  return `There has been no leader for ${span(strain.leaderlessMs)}.`;
}

/** The start of a sentence about the last attempt of this node. */
function attempt({ id }: ReplicaStatus, { count, term, agoMs }: ElectionReport): string {
  return `On attempt ${count} to lead (term ${term}, ${span(agoMs)} ago), node ${id}`;
}

function awaitsTurn(status: ReplicaStatus): Finding {
  return {
    code: "election_under_way",
    severity: isLong(status) ? "warning" : "info",
    message:
      `${since(status)} Node ${status.id} waits for its turn to start an election, because its disk is ` +
      "busy with the elections of other groups.",
    remedy: isLong(status)
      ? "The groups come back one after another. With a faster disk, or fewer groups on it, they do so sooner."
      : "",
  };
}

function notYetAsked(status: ReplicaStatus): Finding {
  const { id, electionElapsedTicks, electionTimeoutTicks } = status;
  const left = counted(Math.max(0, electionTimeoutTicks - electionElapsedTicks), "tick");
  return {
    code: "election_under_way",
    severity: isLong(status) ? "warning" : "info",
    message:
      `${since(status)} Node ${id} will start an election in ${left} unless it hears from a leader ` +
      "first.",
    remedy: isLong(status)
      ? "Check whether the disks are slow, which makes it wait longer, and whether it gets enough CPU time."
      : "",
  };
}

function underWay(status: ReplicaStatus, election: ElectionReport): Finding {
  return {
    code: "election_under_way",
    severity: isLong(status) ? "warning" : "info",
    message: `${since(status)} ${attempt(status, election)} asked for votes. ${answersTo(status, election)}`,
    remedy: isLong(status)
      ? "Check whether the disks are slow: a vote counts only once it is durable."
      : "",
  };
}

function logBehind(
  status: ReplicaStatus,
  election: ElectionReport,
  ahead: readonly NodeId[],
): Finding {
  const { id, last } = status;
  return {
    code: "log_behind",
    severity: isLong(status) ? "error" : "info",
    message:
      `${since(status)} ${attempt(status, election)} was refused: ${nodes(ahead)} ` +
      `${ahead.length === 1 ? "has" : "have"} newer entries than its last one, ${last.index} of term ` +
      `${last.term}. ${answersTo(status, election)}`,
    remedy:
      `Node ${id} must not lead. Find out what keeps ${nodes(ahead)} from being elected: check the ` +
      `status there.`,
    peers: ahead,
  };
}

function votesWithheld(status: ReplicaStatus, election: ElectionReport): Finding {
  const { silent, refused } = election;
  const withheld = [...silent, ...refused.map(({ voter }) => voter)].sort((a, b) => a - b);
  return {
    code: "votes_withheld",
    severity: "error",
    message:
      `${since(status)} ${attempt(status, election)} did not get the votes of a majority. ` +
      answersTo(status, election),
    remedy:
      `Check the status of ${nodes(withheld)}.` +
      (silent.length === 0
        ? ""
        : ` A voter that is connected but silent still hears from another leader, has promised one not to ` +
          `vote, is paused, has a slow disk, or cannot reach node ${status.id}.`) +
      (status.last.index > 0 || status.forming !== undefined ? "" : ` ${joinRemedy([status.id])}`),
    peers: withheld,
  };
}

/** Which voters granted their vote, which refused and why, and which did not answer. */
function answersTo(status: ReplicaStatus, election: ElectionReport): string {
  const { granted, refused, silent } = election;
  const parts = [`granted: ${granted.length === 0 ? "nobody else" : nodes(granted)}`];
  if (refused.length > 0) {
    const whys = refused.map(({ voter, reason }) => `node ${voter}, ${reasons[reason]}`);
    parts.push(`refused: ${whys.join("; ")}`);
  }
  if (silent.length > 0) {
    const whys = silent.map((voter) => {
      const contact = contactOf(status, voter);
      if (contact === undefined) return `node ${voter}`;
      return `node ${voter}, ${contact.connected ? lastHeard(contact) : lost(contact)}`;
    });
    parts.push(`no answer: ${whys.join("; ")}`);
  }
  return `Votes ${parts.join("; ")}.`;
}

const reasons = {
  "log-ahead": "whose log is ahead",
  "newer-term": "which is in a newer term",
  "vote-given": "which follows or voted for another, or whose log is ahead",
} as const;
