import { isJoint, type Message, none, type Status } from "@quorate/core";
import type { NodeStep } from "./node-step.ts";
import { proposalRule, readingRule, releaseRule, transferRule } from "./rule-calls.ts";
import { endText, majorityText, nodesText, rule, type RunningStep } from "./rule-facts.ts";
import {
  appendRule,
  commitRule,
  confirmationRule,
  heartbeatRule,
  installRule,
  rejectionRule,
} from "./rule-logs.ts";
import { answerRule, campaignRule, requestRule, victoryRule } from "./rule-votes.ts";
import type { Rule } from "./run.ts";

/**
 * The rule that best explains a step; undefined if there is nothing to explain, or if what is known of the
 * step does not show which rule applied. A node's options are not known, and its answer may leave later.
 */
export function ruleOf(nodeStep: NodeStep): Rule | undefined {
  const { cause, before, after } = nodeStep;
  const who = `Node ${after.id}`;
  if (cause === "crash") {
    return rule(
      "Figure 2",
      "A crash",
      `${who} loses all that was only in its memory. Raft counts on its disk to keep its term, its ` +
        "vote and its log.",
    );
  }
  const [old, now] = [before.status, after.status];
  if (now === undefined || after.presence !== "up") return undefined;
  if (cause === "start") return startRule(now);
  if (old === undefined || before.presence !== "up") return undefined;
  const step: RunningStep = { ...nodeStep, old, now, who };
  return victoryRule(step) ?? causeRule(step) ?? effectRule(step) ?? sendingRule(step);
}

function startRule({ id, role, term, vote, last }: Status): Rule | undefined {
  if (role !== "follower") return undefined;
  if (term === 0) {
    return rule(
      "§5.2",
      "A start",
      `Node ${id} starts as a follower, and waits to hear from a leader.`,
    );
  }
  return rule(
    "Figure 2",
    "A start from the disk",
    `Node ${id} starts as a follower, with what its disk has kept: term ${term}, ` +
      `${vote === none ? "no vote" : `a vote for node ${vote}`}, and a log that ${endText(last)}.`,
  );
}

function causeRule(step: RunningStep): Rule | undefined {
  const { cause, received, old, now, who } = step;
  switch (cause) {
    case "deliver":
      return received && messageRule(step, received);
    case "propose":
    case "change":
      return proposalRule(step);
    case "read":
      return readingRule(step);
    case "forget-leader":
      if (old.leader === now.leader) return undefined;
      return rule(
        "thesis §4.2.3",
        "The leader is forgotten",
        `${who} is told that node ${old.leader} is gone, and is no longer loyal to it.`,
      );
    case "lie":
      return rule(
        "Figure 2",
        "The disk lies",
        `The disk of node ${now.id} reports a write as done that is not. Raft's promises do not hold ` +
          "with such a disk.",
      );
    default:
      return undefined;
  }
}

/** The term comes first, whatever the message says, as it does in the core. */
function messageRule(step: RunningStep, message: Message): Rule | undefined {
  const { old, now, who } = step;
  if (message.kind === "propose") return proposalRule(step);
  if (message.kind === "read-index") return readingRule(step);
  const { from, term } = message;
  if (term < old.term) {
    // A stale vote may still tell of a commit; anything else that moves a node is no rule's doing.
    if (now.commitIndex > old.commitIndex || now.role !== old.role) return undefined;
    return rule(
      "§5.1",
      "An older term is refused",
      `The message of node ${from} is for term ${term}, but node ${now.id} is already in term ` +
        `${old.term}. ${who} neither obeys nor counts it.`,
    );
  }
  switch (message.kind) {
    case "pre-vote":
    case "request-vote":
      return requestRule(step, message);
    case "pre-vote-response":
    case "request-vote-response":
      if (now.term > old.term && now.role === "follower") return undefined;
      return answerRule(step, message);
    case "heartbeat":
    case "append-entries":
    case "install-snapshot":
    case "timeout-now":
      return old.role === "leader" ? undefined : orderRule(step, message);
    default:
      return now.term === old.term && now.role === old.role ? reportRule(step, message) : undefined;
  }
}

/** A message of the leader, for a node that did not lead. */
function orderRule(step: RunningStep, message: Message): Rule | undefined {
  const { now, who } = step;
  const { from, term } = message;
  if (message.kind === "timeout-now" && now.term > term) {
    const text = `Node ${from} hands over, so node ${now.id} begins term ${now.term} without waiting.`;
    return rule("thesis §3.10", "Told to campaign", `${text} ${who} must still win the vote.`);
  }
  if (now.leader !== from || now.term !== term) return undefined;
  if (message.kind === "install-snapshot") return installRule(step, message);
  if (message.kind === "heartbeat") return membersRule(step) ?? heartbeatRule(step, message);
  if (message.kind !== "append-entries") return undefined;
  return membersRule(step) ?? appendRule(step, message);
}

/** An answer in the node's own term. */
function reportRule(step: RunningStep, message: Message): Rule | undefined {
  const { old, now, who } = step;
  if (message.kind === "read-index-response") {
    if (now.pendingReadCount >= old.pendingReadCount || message.index === none) return undefined;
    const text = `${who} may answer the read once it has applied the log up to entry ${message.index}.`;
    const news =
      now.commitIndex > old.commitIndex
        ? " The answer also tells it that this entry is committed."
        : "";
    return rule("thesis §6.4", "A follower reads", text + news);
  }
  if (!now.progress.some(({ id }) => id === message.from)) return undefined;
  switch (message.kind) {
    case "append-entries-response":
      return effectRule(step) ?? confirmationRule(step, message);
    case "append-entries-rejection":
      return rejectionRule(step, message);
    case "heartbeat-response": {
      const text = `${who} notes that node ${message.from} still hears it, and knows no newer term.`;
      return effectRule(step) ?? rule("thesis §6.2", "A follower answers", text);
    }
    default:
      return undefined;
  }
}

/** What has changed, whatever the cause. */
function effectRule(step: RunningStep): Rule | undefined {
  return (
    campaignRule(step) ??
    retreatRule(step) ??
    membersRule(step) ??
    commitRule(step) ??
    releaseRule(step) ??
    transferRule(step) ??
    snapshotRule(step)
  );
}

/** A node has adopted a newer term, or a leader has stepped down. */
function retreatRule({ old, now, who }: RunningStep): Rule | undefined {
  if (now.role !== "follower") return undefined;
  if (now.term > old.term) {
    const effect = old.role === "leader" ? "It no longer leads" : "It is a follower in that term";
    const text = `${who} was in term ${old.term}, and learns that term ${now.term} has begun.`;
    return rule("§5.1", "The newer term wins", `${text} ${effect}.`);
  }
  if (old.role !== "leader") return undefined;
  switch (now.stepDownReason) {
    case "no-quorum":
      return rule(
        "thesis §6.2",
        "A leader needs a majority",
        `${who} has not heard from a majority for a whole election timeout. It steps down, so that ` +
          "clients look elsewhere.",
      );
    case "removed":
      return rule(
        "thesis §4.2.2",
        "A removed leader leaves",
        `${who} is no longer a voter, and a majority of the voters knows it. It steps down.`,
      );
    case "asked":
      return rule("Quorate", "The leader resigns", `${who} steps down, because it is told to.`);
    default:
      return undefined;
  }
}

/** Another configuration has taken effect. */
function membersRule({ old, now, who }: RunningStep): Rule | undefined {
  const { confState, confIndex } = now;
  if (confIndex <= old.confIndex || now.firstIndex > confIndex) return undefined;
  const applies = `${who} applies the change in entry ${confIndex}.`;
  if (isJoint(confState)) {
    const text = `${applies} Elections and commits now take ${majorityText(confState)}.`;
    return rule("§6", "Joint consensus", text);
  }
  const { voters, learners } = confState;
  const rest = learners.length === 0 ? "" : `, and without a vote ${nodesText(learners)}`;
  const text = `${applies} The group now has ${nodesText(voters)}${rest}.`;
  return rule("§6", "The members change", text);
}

function snapshotRule({ old, now, who }: RunningStep): Rule | undefined {
  if (now.snapshotIndex <= old.snapshotIndex) return undefined;
  return rule(
    "§7",
    "A snapshot",
    `${who} now has a snapshot of its state as of entry ${now.snapshotIndex}. It no longer needs ` +
      "the log up to there for itself.",
  );
}

/** Nothing has changed that matters, but something has left. */
function sendingRule({ cause, now, who, sent }: RunningStep): Rule | undefined {
  for (const message of sent) {
    if (message.kind === "read-index-response" && message.indexTerm !== undefined) {
      return rule(
        "Quorate",
        "A request confirms its read",
        `Node ${message.to} was in term ${message.term} when it asked, and so was node ${now.id} when the ` +
          "request arrived. The two are a majority, so the read needs no round of heartbeats.",
      );
    }
    const promise = cause === "persist" ? promiseOf(message) : undefined;
    if (promise !== undefined) {
      const text = `${who} has ${promise}. A crash cannot make it go back on its word.`;
      return rule("Figure 2", "First the disk, then the word", text);
    }
    if (message.kind === "install-snapshot") {
      return rule(
        "§7",
        "A snapshot is sent",
        `${who} no longer has the entries that it would send to node ${message.to}, so it sends ` +
          `its snapshot, as of entry ${message.snapshot.index}.`,
      );
    }
  }
  if (now.role !== "leader" || !sent.some(({ kind }) => kind === "heartbeat")) return undefined;
  const text = `${who} tells the others that it still leads, so that their timers do not run out.`;
  return rule("§5.2", "Heartbeats", text);
}

/** What a message that waited for the disk vouches for. */
function promiseOf(message: Message): string | undefined {
  const { kind, to, term } = message;
  if (kind === "request-vote") {
    return `written term ${term} and its own vote to its disk, and only now asks for votes`;
  }
  if (kind === "request-vote-response" && message.granted) {
    return `written its vote in term ${term} to its disk, and only now tells node ${to}`;
  }
  if (kind !== "append-entries-response" || message.matchIndex === none) return undefined;
  return `made sure that its disk has the log up to entry ${message.matchIndex} before it tells node ${to}`;
}
