import { at, type Entry } from "@quorate/core";
import { apartFrom } from "./copies.ts";
import type { Proposal } from "./proposal.ts";

/** Whether two commands are the same attempt at one command of a session. */
export type IsSameAttempt = (a: Uint8Array, b: Uint8Array) => boolean;

/**
 * Gives `forwarded` commands of sessions their `ownResult`, if they are among the applied `entries`. A leader
 * appends the commands of a follower in their order, so each entry is compared with one command only.
 *
 * A follower answers with that result if the term changes, the connection is lost or the time runs out
 * before the leader's answer. It cannot know a plain command, since another member may have proposed the
 * same bytes.
 */
export function noteOwnResults(
  forwarded: Iterable<Proposal>,
  entries: readonly Entry[],
  results: readonly (Uint8Array | undefined)[],
  isSameAttempt: IsSameAttempt,
): void {
  let offset = 0;
  for (const proposal of forwarded) {
    if (!proposal.isRepeatable || proposal.ownResult !== undefined) continue;
    for (; proposal.ownResult === undefined; offset++) {
      if (offset === entries.length) return;
      const entry = at(entries, offset);
      const result = results[offset];
      if (result === undefined || !isSameAttempt(proposal.command, entry.data)) continue;
      proposal.ownResult = { index: entry.index, result: apartFrom(entry, result) };
    }
  }
}
