import type { SlotAfter } from "../front/platform.ts";
import { never, type Span } from "./records.ts";

// Spent slots are kept as spans. With a single high-water mark, one clock that is far ahead would
// stop the job until that time really came. With spans, the job can return to the present, and
// still no slot is claimed twice.

const spanCountMax = 16;

/** The first slot after `time` that is not spent. */
export function freeSlotAfter(slotAfter: SlotAfter, spent: readonly Span[], time: number): number {
  let slot = slotAfter(time) ?? never;
  for (const [from, to] of spent) {
    if (slot >= from && slot <= to) slot = slotAfter(to) ?? never;
  }
  return slot;
}

/**
 * Returns `spent` with the free `slot` added. If that makes too many spans, the smallest gap
 * between two is closed, which forfeits its slots. The gap right after `slot` is never closed,
 * since the job continues there.
 */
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

/**
 * Finds the last slot up to `time` by bisection. `first` must be a slot that is no later than
 * `time`.
 */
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

/**
 * Returns the median of `times`. Of two middle values it takes the one nearer to `expected`, which
 * is more likely to be right.
 */
export function agreedTime(times: readonly number[], expected: number): number {
  const sorted = times.toSorted((one, other) => one - other);
  const early = sorted[(sorted.length - 1) >> 1] ?? 0;
  const late = sorted[sorted.length >> 1] ?? 0;
  return Math.abs(late - expected) < Math.abs(early - expected) ? late : early;
}
