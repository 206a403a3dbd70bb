import { none } from "@quorate/core";
import { entriesText, majorityText, rule, termAt, type RunningStep } from "./rule-facts.ts";
import type { Rule } from "./run.ts";

/** A node is given a command or a change of the members. */
export function proposalRule({ cause, old, now, who }: RunningStep): Rule | undefined {
  if (now.role !== "leader") {
    const leader = now.leader === none ? "it knows of none" : `it follows node ${now.leader}`;
    const text = `${who} adds nothing to its log. Only a leader takes new entries, and ${leader}.`;
    return rule("§5.1", "Only the leader writes", text);
  }
  if (now.last.index > old.last.index) {
    const entries = entriesText(old.last.index + 1, now.last.index);
    if (cause === "change") {
      const text = `${who} adds a change of the members to its log, as ${entries}.`;
      return rule("§6", "A change is an entry", `${text} It takes effect once it is applied.`);
    }
    return rule(
      "§5.3",
      "The leader appends",
      `${who} adds ${entries} to its log, in term ${now.term}. No client is told of success before a ` +
        `commit, which takes ${majorityText(now.confState)}.`,
    );
  }
  if (now.transferTarget !== none) {
    const text = `${who} takes no new entries while it hands over to node ${now.transferTarget}.`;
    return rule("thesis §3.10", "No writes during a transfer", text);
  }
  if (cause !== "change") return undefined;
  return rule(
    "thesis §4.1",
    "A change is refused",
    `${who} refuses the change. A leader takes one only if it is valid, the one before it is ` +
      "applied, and an entry of its own term is committed.",
  );
}

/** A node is asked for a read, by a client or by a follower. */
export function readingRule({ cause, old, now, who, after }: RunningStep): Rule | undefined {
  const source = "thesis §6.4";
  if (now.pendingReadCount > old.pendingReadCount) {
    const text =
      now.role === "leader"
        ? `${who} might have been replaced without knowing it. The read waits until a majority has ` +
          "answered a new round of heartbeats."
        : `${who} might be behind, so it asks its leader, node ${now.leader}, which entries the read ` +
          "must see.";
    return rule(source, "A read waits", text);
  }
  if (cause !== "read") return undefined;
  if (now.leader === none) {
    const text = `${who} refuses the read: without a leader, it cannot know whether it is up to date.`;
    return rule(source, "No read without a leader", text);
  }
  const term = now.commitIndex === 0 ? 0 : termAt(after, now.commitIndex);
  if (now.role !== "leader" || term === undefined || term === now.term) return undefined;
  return rule(
    "§8",
    "Too early for a read",
    `${who} refuses the read. It knows how much is committed only once it has committed an entry of ` +
      `its own term, ${now.term}.`,
  );
}

/** Reads of a leader that waited go ahead. */
export function releaseRule({ old, now, who }: RunningStep): Rule | undefined {
  if (now.role !== "leader" || now.pendingReadCount >= old.pendingReadCount) return undefined;
  return rule(
    "thesis §6.4",
    "A read is confirmed",
    `A majority has answered a heartbeat that left after the read began. ${who} had not been ` +
      "replaced by then, so the read may go ahead.",
  );
}

/** A leader begins to hand over, or gives that up. */
export function transferRule({ cause, old, now, who }: RunningStep): Rule | undefined {
  const [was, to] = [old.transferTarget, now.transferTarget];
  if (now.role !== "leader" || was === to) return undefined;
  if (to !== none) {
    return rule(
      "thesis §3.10",
      "A transfer begins",
      `${who} takes no more entries. When node ${to} has its whole log, it is told to begin an ` +
        "election at once.",
    );
  }
  if (cause !== "tick") return undefined;
  const text = `Node ${was} has not taken over in time, so node ${now.id} carries on as the leader.`;
  return rule("thesis §3.10", "A transfer is given up", text);
}
