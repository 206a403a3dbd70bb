import type { AppendEntries, Message, RaftNode } from "@quorate/core";

/**
 * How many entries a probe carries at most. The value is empirical. `short-probes.test.ts` fails with four times
 * this value.
 */
export const probeCountMax = 4096;

/**
 * Returns `messages`, with each probe cut to its first entries. A *probe* is the one append at a time with which
 * a leader finds out how much of its log a follower has, as in etcd's `StateProbe`.
 *
 * The core repeats a probe whenever the follower answers a heartbeat first, and one may hold 30,000 short
 * entries. So the busier a follower is with its start, the more often it would have to decode them all. Cutting
 * is safe, since the core assumes nothing about what a probe has carried: it goes on from the index that the
 * follower acknowledges.
 */
export function withShortProbes(
  messages: readonly Message[],
  node: Pick<RaftNode, "isProbing">,
): readonly Message[] {
  if (!messages.some(isLongAppend)) return messages;
  return messages.map((message) => {
    if (!node.isProbing(message.to) || !isLongAppend(message)) return message;
    return { ...message, entries: message.entries.slice(0, probeCountMax) };
  });
}

function isLongAppend(message: Message): message is AppendEntries {
  return message.kind === "append-entries" && message.entries.length > probeCountMax;
}
