import { at, lastOf, type Message, type Ready } from "@quorate/core";

/**
 * A number in `[0, 2^32)` that shows whether two Readys of one node are the same: which messages go to whom,
 * what is written, applied and read, and the indexes of all that. Cheap enough to compute for every Ready.
 */
export function digestOf(ready: Ready): number {
  const { number, hardState, entries, committed, snapshot, reads } = ready;
  let sum = listDigest(listDigest(mixed(0, number), ready.messages), ready.messagesAfterPersist);
  sum = mixed(sum, snapshot?.index ?? 0);
  if (hardState !== undefined) {
    sum = mixed(mixed(mixed(sum, hardState.term), hardState.vote), hardState.commitIndex);
  }
  const last = lastOf(entries);
  sum = mixed(mixed(sum, entries.length), last?.index ?? 0);
  sum = mixed(mixed(sum, last?.term ?? 0), ready.mustSync ? 1 : 0);
  sum = mixed(mixed(sum, committed.length), lastOf(committed)?.index ?? 0);
  return mixed(mixed(sum, reads.length), lastOf(reads)?.index ?? 0) >>> 0;
}

function listDigest(start: number, messages: readonly Message[]): number {
  let sum = start;
  for (let offset = 0; offset < messages.length; offset++) {
    sum = messageDigest(sum, at(messages, offset));
  }
  return sum;
}

function messageDigest(sum: number, message: Message): number {
  const { kind, to, term } = message;
  const head = mixed(mixed(mixed(sum, kind.length), to), term);
  switch (kind) {
    case "append-entries":
      return mixed(mixed(head, message.prev.index + message.entries.length), message.commitIndex);
    case "append-entries-response":
      return mixed(head, message.matchIndex);
    case "heartbeat":
      return mixed(mixed(head, message.commitIndex), message.readRound);
    default:
      return head;
  }
}

/** FNV-1a over the low 32 bits of numbers: where terms and indexes grow, these are the bits that differ. */
function mixed(sum: number, value: number): number {
  return Math.imul(sum ^ value, 0x01000193);
}
