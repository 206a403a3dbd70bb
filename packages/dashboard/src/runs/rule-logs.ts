import {
  type AppendEntries,
  type AppendEntriesRejection,
  type AppendEntriesResponse,
  committedIndex,
  type Heartbeat,
  type InstallSnapshot,
  isJoint,
  type LogIndex,
  type NodeId,
  type Status,
  votersOf,
} from "@quorate/core";
import {
  endText,
  entriesText,
  entryText,
  isMajority,
  majorityText,
  nodesText,
  rule,
  termAt,
  type RunningStep,
} from "./rule-facts.ts";
import type { Rule } from "./run.ts";

/** A follower hears a heartbeat of its leader. */
export function heartbeatRule(step: RunningStep, { from, term }: Heartbeat): Rule | undefined {
  const { old, who } = step;
  if (old.leader !== from || old.term !== term) {
    const text = `${who} learns that node ${from} leads term ${term}, and follows it.`;
    return rule("§5.2", "Follow the leader", text);
  }
  const text = `${who} hears from its leader, node ${from}, and restarts its election timer.`;
  return commitRule(step) ?? rule("§5.2", "A heartbeat keeps the peace", text);
}

/** A follower is sent entries by its leader. */
export function appendRule(step: RunningStep, append: AppendEntries): Rule | undefined {
  const { old, now, who, before } = step;
  const { from, prev, entries } = append;
  if (now.last.index !== old.last.index || now.last.term !== old.last.term) {
    return takingRule(step, append);
  }
  if (prev.index < old.commitIndex) {
    if (append.isNotice === true) return noticeRule(step, append);
    return rule(
      "§5.3",
      "Committed entries stay",
      `The message goes back before entry ${old.commitIndex}, which node ${now.id} knows to be ` +
        "committed. It leaves its log alone, and confirms it up to there.",
    );
  }
  const own = prev.index === old.commitIndex ? prev.term : termAt(before, prev.index);
  if (prev.index > old.last.index || (own !== undefined && own !== prev.term)) {
    const found = own === undefined ? `its log ${endText(old.last)}` : `its own is of term ${own}`;
    return rule(
      "§5.3",
      "The consistency check",
      `Node ${from} expects node ${now.id} to have ${entryText(prev)}, but ${found}. It refuses, so ` +
        "that the leader tries further back.",
    );
  }
  if (own === undefined || prev.index + entries.length > now.last.index) return commitRule(step);
  if (append.isNotice === true) return commitRule(step) ?? noticeRule(step, append);
  const text = `${who} already has all that node ${from} sends, and confirms it.`;
  return commitRule(step) ?? rule("§5.3", "The logs match", text);
}

/** A commit notice has changed nothing. */
function noticeRule({ who }: RunningStep, { from }: AppendEntries): Rule {
  const text = `Node ${from} only says what is committed. ${who} learns nothing new, and does not answer.`;
  return rule("Quorate", "A notice needs no answer", text);
}

/** The log has changed by an append. */
function takingRule(
  { old, now, who, before }: RunningStep,
  append: AppendEntries,
): Rule | undefined {
  const { from, prev, entries } = append;
  if (now.last.index !== entries.at(-1)?.index) return undefined;
  // If the last entry of the old log is the leader's, so are all before it (§5.3).
  const atEnd = [prev, ...entries].find(({ index }) => index === old.last.index);
  if (atEnd?.term === old.last.term) {
    return rule(
      "§5.3",
      "Entries are appended",
      `The log of node ${now.id} matches the leader's, so it adds ` +
        `${entriesText(old.last.index + 1, now.last.index)}. It confirms only what is on its disk.`,
    );
  }
  const first = entries.find(({ index, term }) => termAt(before, index) !== term)?.index ?? 0;
  if (prev.index >= old.last.index) return undefined;
  const lost = termAt(before, first) === undefined ? "the end" : entriesText(first, old.last.index);
  return rule(
    "§5.3",
    "The leader's log wins",
    `${who} deletes ${lost} of its log, since that of the leader, node ${from}, differs there. It ` +
      `takes the leader's entries up to ${now.last.index} instead.`,
  );
}

/** A follower is sent a snapshot by its leader. */
export function installRule(
  step: RunningStep,
  { from, snapshot }: InstallSnapshot,
): Rule | undefined {
  const { old, now, who } = step;
  if (now.commitIndex < snapshot.index) return undefined;
  if (now.firstIndex > old.firstIndex) {
    return rule(
      "§7",
      "A snapshot is installed",
      `${who} replaces its log and its state by the snapshot of node ${from}, which stands for all ` +
        `entries up to ${snapshot.index}.`,
    );
  }
  const text = `${who} already has the entries up to ${snapshot.index}, so it keeps its log.`;
  return rule("§7", "The snapshot is not needed", text);
}

/** The commit index has advanced. */
export function commitRule(step: RunningStep): Rule | undefined {
  const { old, now, who } = step;
  if (now.commitIndex <= old.commitIndex) return undefined;
  const index = now.commitIndex;
  if (now.role !== "leader") {
    return rule(
      "§5.3",
      "Followers learn of commits",
      `${who} learns that the log is committed up to entry ${index}, and may carry out the commands ` +
        "up to there.",
    );
  }
  const holders = holdersOf(now, index);
  if (!isMajority(now.confState, holders)) return undefined;
  return rule(
    isJoint(now.confState) ? "§6" : "§5.3",
    "A majority commits",
    `Entry ${index} is on the disk of ${nodesText(holders)}, which is enough: it takes ` +
      `${majorityText(now.confState)}. ${who} commits it, and with it all before it.`,
  );
}

/** A leader gets a confirmation that commits nothing. */
export function confirmationRule(
  { now, who, after }: RunningStep,
  { from, matchIndex }: AppendEntriesResponse,
): Rule | undefined {
  if (matchIndex === 0 || matchOf(now, from) < matchIndex) return undefined;
  const index = committedIndex(votersOf(now.confState), (id) => matchOf(now, id));
  if (index > now.commitIndex) {
    const term = termAt(after, index);
    if (term === undefined || term === now.term) return undefined;
    return rule(
      "§5.4.2",
      "Old entries are not counted",
      `A majority has ${entryText({ index, term })}, but that alone does not keep another leader ` +
        `from overwriting it. ${who} commits it only along with an entry of its own term, ${now.term}.`,
    );
  }
  const confirms = `Node ${from} confirms the log up to entry ${matchIndex}`;
  if (matchIndex <= now.commitIndex) {
    return rule("§5.3", "A follower confirms", `${confirms}, which is committed already.`);
  }
  return rule(
    isJoint(now.confState) ? "§6" : "§5.3",
    "No majority yet",
    `${confirms}. Of the voters, that entry is known to be on the disk of ` +
      `${nodesText(holdersOf(now, matchIndex))}; a commit takes ${majorityText(now.confState)}.`,
  );
}

/** A leader's append was refused. */
export function rejectionRule(
  { old, now, who }: RunningStep,
  { from, prevIndex }: AppendEntriesRejection,
): Rule | undefined {
  const [was, next] = [old, now].map(({ progress }) => {
    return progress.find(({ id }) => id === from)?.nextIndex;
  });
  if (was === undefined || next === undefined || next >= was) return undefined;
  const refuses = `Node ${from} lacks the leader's entry ${prevIndex}.`;
  if (next >= now.firstIndex) {
    const text = `${refuses} ${who} goes back, and tries again from entry ${next} on.`;
    return rule("§5.3", "The leader backs up", text);
  }
  return rule(
    "§7",
    "Too far behind for the log",
    `${refuses} ${who} would go back to entry ${next}, but has only a snapshot in its place.`,
  );
}

/** How far a leader knows its log to be on the disk of a node. */
function matchOf(leader: Status, node: NodeId): LogIndex {
  if (node === leader.id) return leader.persistedIndex;
  return leader.progress.find(({ id }) => id === node)?.matchIndex ?? 0;
}

function holdersOf(leader: Status, index: LogIndex): NodeId[] {
  return leader.voters.filter((id) => matchOf(leader, id) >= index);
}
