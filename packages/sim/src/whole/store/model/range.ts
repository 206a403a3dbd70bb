import type { KeyRange, RangeRequest, RangeResult, Revision } from "@quorate/store";
import { type Key, Refusal, type State } from "./state.ts";

/** Whether `range` has `key`. */
export function has(range: KeyRange, key: string): boolean {
  return range.end === undefined ? key === range.key : range.key <= key && key < range.end;
}

/** -1, 0 or 1. */
export function order(one: string | number | bigint, other: string | number | bigint): number {
  return Number(one > other) - Number(one < other);
}

/** What a read finds. Within a transaction, `current` has its changes so far. Throws a `Refusal`. */
export function rangeOf(
  state: State,
  request: RangeRequest,
  current: readonly Key[] = state.keys,
): RangeResult {
  const { revision = 0, limit = 0, bytesMax = 0, sortBy = "key" } = request;
  const keys = revision === 0 ? current : keysAt(state, revision);
  const all = keys.filter(({ key }) => has(request, key));
  const count = request.count === undefined ? undefined : all.length;
  if (request.count === "only") return { entries: [], more: false, count };
  const sign = request.descending === true ? -1 : 1;
  const wanted = all
    .filter((key) => isWithin(key.modRevision, request.modRevisionMin, request.modRevisionMax))
    .filter((key) => {
      return isWithin(key.createRevision, request.createRevisionMin, request.createRevisionMax);
    })
    .sort((a, b) => sign * order(a[sortBy], b[sortBy]));
  const entries: Key[] = [];
  let bytes = 0;
  for (const key of wanted) {
    if ((limit > 0 && entries.length >= limit) || (bytesMax > 0 && bytes >= bytesMax)) break;
    const value = request.keysOnly === true ? "" : key.value;
    entries.push({ ...key, value });
    bytes += key.key.length + value.length;
  }
  return { entries, more: entries.length < wanted.length, count };
}

function keysAt(state: State, revision: Revision): readonly Key[] {
  if (revision > state.revision) throw new Refusal("future_revision");
  const moment = state.moments.find((each) => each.revision === revision);
  if (revision < state.compactedRevision || moment === undefined) throw new Refusal("compacted");
  return moment.keys;
}

function isWithin(value: number, least = 0, most = 0): boolean {
  return value >= least && (most === 0 || value <= most);
}
