/**
 * Keys and their values, in the order in which the keys were added. If they are few, keys and values alternate
 * in an array without spare capacity, which takes a third of the memory of a map.
 */
export type Pairs = unknown[] | Map<unknown, unknown> | undefined;

/** How many pairs an array holds at most. */
const listedCountMax = 16;

function placeOf(list: readonly unknown[], key: unknown): number {
  for (let at = 0; at < list.length; at += 2) if (list[at] === key) return at;
  return -1;
}

/** Whether `pairs` has a value for `key`. */
export function hasKey(pairs: Pairs, key: unknown): boolean {
  return pairs !== undefined && (Array.isArray(pairs) ? placeOf(pairs, key) >= 0 : pairs.has(key));
}

/** The value of `key`, which `pairs` must have. */
export function valueAt(pairs: Pairs, key: unknown): unknown {
  return Array.isArray(pairs) ? pairs[placeOf(pairs, key) + 1] : pairs?.get(key);
}

/** Sets `key`. Returns what takes the place of `pairs`. */
export function withPair(pairs: Pairs, key: unknown, value: unknown): Pairs {
  if (pairs === undefined) return [key, value];
  if (!Array.isArray(pairs)) return pairs.set(key, value);
  const at = placeOf(pairs, key);
  if (at >= 0) {
    pairs[at + 1] = value;
    return pairs;
  }
  if (pairs.length < 2 * listedCountMax) return pairs.toSpliced(pairs.length, 0, key, value);
  const map = new Map<unknown, unknown>();
  forEachPair(pairs, (earlier, earlierKey) => map.set(earlierKey, earlier));
  return map.set(key, value);
}

/** Removes `key`, and returns whether it was there. */
export function removeKey(pairs: Pairs, key: unknown): boolean {
  if (!Array.isArray(pairs)) return pairs?.delete(key) === true;
  const at = placeOf(pairs, key);
  if (at >= 0) pairs.splice(at, 2);
  return at >= 0;
}

/** Calls `visit` for each pair. It may set the values of existing keys. */
export function forEachPair(pairs: Pairs, visit: (value: unknown, key: unknown) => void): void {
  if (!Array.isArray(pairs)) pairs?.forEach(visit);
  else for (let at = 0; at < pairs.length; at += 2) visit(pairs[at + 1], pairs[at]);
}

/** The keys of `pairs`. Those of a map follow its later changes. */
export function keysIn(pairs: Pairs): Iterable<unknown> {
  return Array.isArray(pairs) ? pairs.filter((_, at) => at % 2 === 0) : (pairs?.keys() ?? []);
}
