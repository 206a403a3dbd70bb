import type { SlotAfter } from "../front/platform.ts";
import { never, type Span } from "./records.ts";

// A single mark for "done up to here" would let one wrong clock put a job to sleep until its time has come.
// With spans, the job can return to the present, and still no slot is claimed twice.

const spanCountMax = 16;

/** The first slot after `time` that is not spent. */
export function freeSlotAfter(slotAfter: SlotAfter, spent: readonly Span[], time: number): number {
  let slot = slotAfter(time) ?? never;
  for (const [from, to] of spent) {
    if (slot >= from && slot <= to) slot = slotAfter(to) ?? never;
  }
  return slot;
}

/** Adds a free slot. To stay short, it gives up the smallest gap, but not the one that lies ahead. */
export function spend(slotAfter: SlotAfter, spent: readonly Span[], slot: number): readonly Span[] {
  const at = spent.findLastIndex(([from]) => from < slot);
  const before = spent[at];
  if (before && slotAfter(before[1]) === slot) return spent.with(at, [before[0], slot]);
  const spans = spent.toSpliced(at + 1, 0, [slot, slot]);
  if (spans.length <= spanCountMax) return spans;
  let best = { gap: Infinity, spans };
  for (const [place, [from, to]] of spans.entries()) {
    const after = spans[place + 1];
    if (after === undefined || to === slot || after[0] - to >= best.gap) continue;
    best = { gap: after[0] - to, spans: spans.toSpliced(place, 2, [from, after[1]]) };
  }
  return best.spans;
}

/** The last slot up to `time`, given the slot `first` which is no later than that. */
export function newestSlot(slotAfter: SlotAfter, first: number, time: number): number {
  let [newest, bound] = [first, time];
  while (newest < bound) {
    const middle = Math.floor((newest + bound) / 2);
    const slot = slotAfter(middle) ?? never;
    if (slot <= time) newest = slot;
    else bound = middle;
  }
  return newest;
}

/** The median of `times`. Of two in the middle, the one nearer to `expected` is more likely right. */
export function agreedTime(times: readonly number[], expected: number): number {
  const sorted = times.toSorted((one, other) => one - other);
  const early = sorted[(sorted.length - 1) >> 1] ?? 0;
  const late = sorted[sorted.length >> 1] ?? 0;
  return Math.abs(late - expected) < Math.abs(early - expected) ? late : early;
}
