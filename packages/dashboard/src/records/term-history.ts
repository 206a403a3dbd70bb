import type { EntryId, Message, Status, Term } from "@quorate/core";
import type { TermRun } from "../scene/scene.ts";

/**
 * Tells the terms of a log from its last entry. One leader makes all entries of a term, and logs with the
 * same entry agree before it (Log Matching, §5.3), so it is enough to know which entry each term follows.
 */
export class TermHistory {
  readonly #follows = new Map<Term, EntryId>();

  /** Learns from the entries of a message. */
  sent(message: Message): void {
    if (message.kind !== "append-entries") return;
    let { prev } = message;
    for (const { term, index } of message.entries) {
      if (term !== prev.term) this.#follows.set(term, prev);
      prev = { term, index };
    }
  }

  /** Learns from two successive statuses of a process: a leader's entries follow those that it had. */
  stepped({ last }: Status, after: Status): void {
    const { role, term } = after;
    const isFirst = role === "leader" && after.last.term === term && last.term < term;
    if (isFirst && !this.#follows.has(term)) this.#follows.set(term, last);
  }

  /** The terms of a log, as far back as they are known. */
  termsOf({ firstIndex, last }: Status): TermRun[] {
    const runs: TermRun[] = [];
    for (let end = last; end.index >= firstIndex;) {
      const prev = this.#follows.get(end.term);
      const isKnown = prev !== undefined && prev.index < end.index;
      const first = isKnown ? Math.max(firstIndex, prev.index + 1) : end.index;
      runs.push({ term: end.term, first, last: end.index });
      if (!isKnown) break;
      end = prev;
    }
    return runs.toReversed();
  }
}
