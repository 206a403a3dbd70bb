import { at } from "@quorate/core";

/** An item of a `Tree`, which is ordered by `key`. */
export interface Keyed {
  readonly key: string;
}

/**
 * Items in the order of their keys. The *head* of a key is a number made of the three bytes that follow the
 * prefix which they all share. Heads lie side by side, so a search visits few items all over the memory.
 */
export interface Leaf<Item extends Keyed> {
  items: Item[];
  heads: number[];
  prefixLength: number;
}

/** The place of the first item whose key is not less than `key`. */
export function placeFor({ items, heads, prefixLength }: Leaf<Keyed>, key: string): number {
  const head = headOf(key, prefixLength);
  let guess = 0;
  for (let count = heads.length; count > 0; count >>= 1) {
    const half = count >> 1;
    // The sign of the difference spares a branch that cannot be predicted.
    guess += (count - half) & (((heads[guess + half] ?? 0) - head) >> 31);
  }
  // The guess is wrong if others have the same head, or `key` lacks the prefix.
  if (guess < items.length) {
    const found = keyAt(items, guess);
    if (found === key) return guess;
    if (found < key) return search(items, key, guess + 1, items.length);
  }
  return guess === 0 || keyAt(items, guess - 1) < key ? guess : search(items, key, 0, guess - 1);
}

/** Adds `item` at its place. */
export function insertItem<Item extends Keyed>(leaf: Leaf<Item>, place: number, item: Item): void {
  const { items, heads, prefixLength } = leaf;
  items.splice(place, 0, item);
  const isInside = place > 0 && place < items.length - 1;
  if (isInside || prefixLengthOf(items) === prefixLength) {
    heads.splice(place, 0, headOf(item.key, prefixLength));
  } else setItems(leaf, items);
}

/**
 * Removes the items of `gone` from `first` on, until one of these very objects is not in the leaf. They must
 * be in order, and the first must be at `place`. Returns how many items were removed.
 */
export function removeItems<Item extends Keyed>(
  { items, heads }: Leaf<Item>,
  place: number,
  gone: readonly Item[],
  first: number,
): number {
  if (first === gone.length - 1 && items[place] === gone[first]) {
    // This moves the later items at once, and does not set a length, which calls into V8's runtime.
    items.splice(place, 1);
    heads.splice(place, 1);
    return 1;
  }
  let count = 0;
  for (; place < items.length; place++) {
    const item = at(items, place);
    if (first + count < gone.length && item === gone[first + count]) count += 1;
    else {
      items[place - count] = item;
      heads[place - count] = heads[place] ?? 0;
    }
  }
  items.length = heads.length = items.length - count;
  return count;
}

/** Replaces all items. */
export function setItems<Item extends Keyed>(leaf: Leaf<Item>, items: Item[]): void {
  const prefixLength = prefixLengthOf(items);
  leaf.items = items;
  leaf.heads = items.map(({ key }) => headOf(key, prefixLength));
  leaf.prefixLength = prefixLength;
}

function keyAt(items: readonly Keyed[], place: number): string {
  return items[place]?.key ?? "";
}

function prefixLengthOf(items: readonly Keyed[]): number {
  // The prefix of a single key would be all of it, and would not outlast the next insertion.
  if (items.length < 2) return 0;
  const first = keyAt(items, 0);
  const last = keyAt(items, items.length - 1);
  let length = 0;
  while (length < first.length && first.charCodeAt(length) === last.charCodeAt(length)) length += 1;
  return length;
}

function headOf(key: string, offset: number): number {
  let head = 0;
  for (let place = offset; place < offset + 3; place++) {
    head = (head << 8) | (place < key.length ? key.charCodeAt(place) : 0);
  }
  return head;
}

function search(items: readonly Keyed[], key: string, low: number, high: number): number {
  while (low < high) {
    const middle = (low + high) >> 1;
    if (keyAt(items, middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
