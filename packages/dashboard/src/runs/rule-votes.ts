import {
  isJoint,
  isUpToDate,
  none,
  type PreVote,
  type PreVoteResponse,
  type RequestVote,
  type RequestVoteResponse,
} from "@quorate/core";
import {
  endText,
  isMajority,
  majorityText,
  nodesText,
  rule,
  ticksText,
  type RunningStep,
} from "./rule-facts.ts";
import type { Rule } from "./run.ts";

/** A node has become the leader. */
export function victoryRule({ old, now, who, after }: RunningStep): Rule | undefined {
  if (now.role !== "leader" || (old.role === "leader" && old.term === now.term)) return undefined;
  // The votes are not all known if the run is seen from the middle of a campaign on.
  const votes = after.votes.filter((id) => now.voters.includes(id));
  const voters = isMajority(now.confState, votes) ? `: ${nodesText(votes)} voted for it` : "";
  return rule(
    "§5.2",
    "A majority elects",
    `${who} leads term ${now.term}${voters}. That takes ${majorityText(now.confState)}. As long ` +
      "as each votes only once in a term, no rival can win it too.",
  );
}

/** A node has begun a campaign or a pre-vote, or its timer has run out in vain. */
export function campaignRule({ cause, old, now, who }: RunningStep): Rule | undefined {
  const isTimeout =
    cause === "tick" &&
    old.role !== "leader" &&
    old.electionElapsedTicks + 1 >= old.electionTimeoutTicks &&
    now.electionElapsedTicks === 0;
  const waited = `The timer of node ${now.id} runs out after ${ticksText(old.electionTimeoutTicks)}.`;
  const it = isTimeout ? `${waited} It` : who;
  if (now.role === "candidate" && now.term > old.term) {
    const isAgain = isTimeout && old.role === "candidate";
    return rule(
      "§5.2",
      isAgain ? "Another election" : "An election begins",
      `${it} begins term ${now.term} as a candidate and votes for itself; to lead, it needs ` +
        `${majorityText(now.confState)}.`,
    );
  }
  if (now.role === "pre-candidate" && (isTimeout || old.role !== now.role)) {
    return rule(
      "thesis §9.6",
      "Ask before an election",
      `${it} asks whether the others would vote for it in term ${now.term + 1}, and begins that ` +
        "term only if a majority says yes.",
    );
  }
  if (!isTimeout || now.role !== "follower" || now.voters.includes(now.id)) return undefined;
  const text = `${waited} It is no voter, so it begins no election.`;
  return rule("thesis §4.2.1", "Only voters campaign", text);
}

/** A node is asked for a vote or a pre-vote, in a term that is not older than its own. */
export function requestRule(step: RunningStep, request: PreVote | RequestVote): Rule | undefined {
  const { old, now, who } = step;
  const isTransfer = request.kind === "request-vote" && request.transfer === true;
  const isUnmoved = now.term === old.term && now.vote === old.vote;
  if (old.leasePromiseTicks > 0 && !isTransfer) {
    if (!isUnmoved) return undefined;
    return rule(
      "thesis §6.4.1",
      "A lease binds",
      `${who} ignores node ${request.from}. A leader may count on it for a lease, so it grants no ` +
        `vote for ${ticksText(old.leasePromiseTicks)} more.`,
    );
  }
  if (request.kind === "pre-vote") return preVoteRule(step, request);
  if (now.term === request.term) return voteRule(step, request);
  if (old.leader === none || !isUnmoved) return undefined;
  return rule(
    "thesis §4.2.3",
    "Loyal to a live leader",
    `${who} ${loyaltyText(step)}, so it ignores the request of node ${request.from} and stays in ` +
      `term ${now.term}.`,
  );
}

function loyaltyText({ old }: RunningStep): string {
  return old.role === "leader" ? "leads" : `still follows node ${old.leader}`;
}

function preVoteRule(step: RunningStep, request: PreVote): Rule {
  const { old, now, who, sent } = step;
  const { from, term } = request;
  if (term === old.term) {
    const text = `Node ${from} asks about term ${term}, which has already begun, so it gets no yes.`;
    return rule("thesis §9.6", "That term has begun", text);
  }
  if (!isUpToDate(request.last, old.last)) return behindRule(step, request);
  const isAnswered = sent.some(({ kind, to }) => kind === "pre-vote-response" && to === from);
  if (old.leader !== none && !isAnswered) {
    // Whether it is loyal depends on options that no status shows, and its answer may yet leave.
    return rule(
      "thesis §4.2.3",
      "A pre-vote despite a leader",
      `Node ${from} asks for a pre-vote while node ${now.id} ${loyaltyText(step)}. With check-quorum ` +
        "on, a node ignores that if it leads, or has heard from its leader within the shortest timeout.",
    );
  }
  const effect =
    old.role === now.role
      ? "That binds it to nothing, and changes no term."
      : "It gives up its own attempt, so that the two do not split the vote.";
  const text = `${who} tells node ${from} that it could vote for it in term ${term}. ${effect}`;
  return rule("thesis §9.6", "A pre-vote is granted", text);
}

function voteRule(step: RunningStep, request: RequestVote): Rule | undefined {
  const { old, now, who } = step;
  const { from, term } = request;
  const spent = old.term === term ? old.vote : none;
  const isFit = isUpToDate(request.last, old.last);
  if (spent !== none && spent !== from) {
    if (now.vote !== spent) return undefined;
    return rule(
      "§5.2",
      "One vote per term",
      `${who} has already voted for ${spent === now.id ? "itself" : `node ${spent}`} in term ` +
        `${term}, so node ${from} does not get its vote.`,
    );
  }
  if (!isFit) return now.vote === spent ? behindRule(step, request) : undefined;
  if (now.vote === from) {
    const why =
      spent === from
        ? "It has done so before, and repeats its answer."
        : "It had not voted in that term yet, and the candidate's log is not behind its own.";
    return rule(
      "§5.2",
      "A vote is granted",
      `${who} votes for node ${from} in term ${term}. ${why}`,
    );
  }
  if (now.leader === none) return undefined;
  return rule(
    "§5.2",
    "The term has a leader",
    `${who} knows that node ${now.leader} has won term ${term}, so it casts no vote in it.`,
  );
}

function behindRule({ old }: RunningStep, { from, last }: PreVote | RequestVote): Rule {
  return rule(
    "§5.4.1",
    "No vote for a log that is behind",
    `The log of node ${from} ${endText(last)}, but that of node ${old.id} ${endText(old.last)}. ` +
      `Node ${from} might lack a committed entry, so it gets no yes.`,
  );
}

/** An answer to a vote or pre-vote arrives that neither wins the election nor tells of a newer term. */
export function answerRule(
  { old, now, who, after }: RunningStep,
  { kind, from, term, granted }: PreVoteResponse | RequestVoteResponse,
): Rule | undefined {
  const isTrial = kind === "pre-vote-response";
  const source = isJoint(now.confState) ? "§6" : isTrial ? "thesis §9.6" : "§5.2";
  const needed = majorityText(now.confState);
  const isAsking = old.role === (isTrial ? "pre-candidate" : "candidate");
  if (!isAsking || (isTrial && granted && term !== old.term + 1)) {
    if (now.commitIndex > old.commitIndex) return undefined;
    const text = `${who} is not waiting for this answer of node ${from}, so it does not count.`;
    return rule(isTrial ? "thesis §9.6" : "§5.2", "A late answer", text);
  }
  if (now.role === "candidate" && isTrial) {
    const text = `A majority would vote for node ${now.id}. Only now does it begin term ${now.term}.`;
    return rule("thesis §9.6", "The pre-vote is won", text);
  }
  if (now.role !== old.role) {
    // A node that learns of a committed change gives up too, whatever the votes are.
    if (granted || now.commitIndex > old.commitIndex) return undefined;
    const text = `Node ${from} says no, and node ${now.id} can no longer get ${needed}. It gives up.`;
    return rule(source, "No majority", text);
  }
  if (!now.voters.includes(from)) return undefined;
  if (!granted) {
    const text = `Node ${from} says no. ${who} needs ${needed}, and keeps waiting.`;
    return rule(source, "Votes are counted", text);
  }
  const votes = after.votes.filter((id) => now.voters.includes(id));
  if (!votes.includes(from) || isMajority(now.confState, votes)) return undefined;
  const text = `${who} has a yes from ${nodesText(votes)}. It needs ${needed}.`;
  return rule(source, "Votes are counted", text);
}
