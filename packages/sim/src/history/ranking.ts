import type { Model } from "./model.ts";
import type { Partition } from "./partition.ts";

/** A change, and the period in which its value must have existed, according to what clients were told. */
interface Zone {
  readonly number: number;
  /** When the change was called. */
  readonly order: number;
  /** The first end of the change and of the reads that returned its value: it had taken effect by then. */
  firstEnd: number;
  /** The last call of these: its value was not replaced before. */
  lastCall: number;
}

/** The order in which to try the changes of a part. */
export interface Ranking {
  /**
   * The rank of each change, in the order of the part: first completed ones, then those of unknown outcome.
   */
  readonly ranks: Int32Array;
  /** Changes from this rank on have an unknown outcome, and nothing shows that they took effect. */
  readonly unshownFrom: number;
}

/**
 * Determines the order in which to try the changes of a part. It is only a good guess, and any order is
 * correct.
 *
 * If every change leaves a different value, it is more than a guess. A value is needed from the first end to
 * the last call of the operations that wrote or returned it (Gibbons and Korach call this a zone). If the
 * changes of a linearizable history are sorted by the later of the two, that order explains the history.
 */
export function rankChanges<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
): Ranking {
  const zones: Zone[] = [
    ...part.completed.map(({ operation: { order }, endOrder }, offset) => {
      return { number: offset, order, firstEnd: endOrder, lastCall: order };
    }),
    ...part.unknown.map(({ order }, offset) => {
      const number = part.completed.length + offset;
      return { number, order, firstEnd: Infinity, lastCall: order };
    }),
  ];
  widen(model, part, zones);
  const key = ({ firstEnd, lastCall }: Zone): number => Math.max(firstEnd, lastCall);
  const ranks = new Int32Array(zones.length);
  const sorted = zones.toSorted((a, b) => compare(key(a), key(b)) || a.order - b.order);
  for (const [rank, { number }] of sorted.entries()) ranks[number] = rank;
  const isShown = (zone: Zone): boolean => key(zone) < Infinity;
  return { ranks, unshownFrom: sorted.filter(isShown).length };
}

/**
 * Attributes each read to the last change, among those called before the read ended, that left what it shows.
 */
function widen<State, Input, Output>(
  model: Model<State, Input, Output>,
  part: Partition<Input, Output>,
  zones: readonly Zone[],
): void {
  const linkOf = model.linkOf?.bind(model);
  if (linkOf === undefined) return;
  const isRead = (input: Input, output: Output | undefined): boolean =>
    model.isReadOnly?.(input, output) === true;
  const changes = new Map<string | number, Zone[]>();
  for (const zone of zones.toSorted((a, b) => a.order - b.order)) {
    const completed = part.completed[zone.number];
    const operation = completed?.operation ?? part.unknown[zone.number - part.completed.length];
    if (operation === undefined || isRead(operation.input, completed?.output)) continue;
    const link = linkOf(operation.input, completed?.output);
    if (link === undefined) continue;
    changes.getOrInsert(link, []).push(zone);
  }
  for (const { operation, output, endOrder } of part.completed) {
    if (!isRead(operation.input, output)) continue;
    const link = linkOf(operation.input, output);
    const zone = link === undefined ? undefined : lastBefore(changes.get(link) ?? [], endOrder);
    if (zone === undefined) continue;
    zone.firstEnd = Math.min(zone.firstEnd, endOrder);
    zone.lastCall = Math.max(zone.lastCall, operation.order);
  }
}

/** The last of `zones`, which are ordered by their calls, that was called before `order`. */
function lastBefore(zones: readonly Zone[], order: number): Zone | undefined {
  let low = 0;
  let high = zones.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((zones[middle]?.order ?? Infinity) < order) low = middle + 1;
    else high = middle;
  }
  return zones[low - 1];
}

function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
