import { at, type EntryId, type LogIndex, type RaftNode, type Term } from "@quorate/core";

/** The first entry of each term in the log of `node`, oldest first. Terms never decrease, so it bisects. */
export function termStartsOf(node: RaftNode): EntryId[] {
  const termAt = (index: LogIndex): Term => at(node.entries(index, index), 0).term;
  const starts: EntryId[] = [];
  for (let index = node.firstIndex; index <= node.lastIndex;) {
    const term = termAt(index);
    starts.push({ term, index });
    let later = node.lastIndex + 1;
    for (index += 1; index < later;) {
      const middle = index + Math.floor((later - index) / 2);
      if (termAt(middle) === term) index = middle + 1;
      else later = middle;
    }
  }
  return starts;
}
