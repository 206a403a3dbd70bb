import { assert, at } from "@quorate/core";
import { endOfKeys } from "../model/keys.ts";
import { insertItem, type Keyed, type Leaf, placeFor, removeItems, setItems } from "./leaf.ts";

/** What a tree knows about each subtree, so that a walk can skip the subtree. */
export interface Summary {
  /**
   * The sum of the weights of the items. Each weight is 1 or 0, so this counts items, such as keys without
   * tombstones.
   */
  readonly weight: number;
  /** An upper bound on the stamps of the items. In the tree of keys, an item's stamp is its revision. */
  readonly stamp: number;
}

/** How items count in a summary. */
export interface Measure<Item> {
  weightOf(item: Item): number;
  stampOf(item: Item): number;
}

/** Describes a walk over the items from `from` up to but not including `to`. */
export interface Walk {
  readonly from: string;
  readonly to: string;
  readonly descending?: boolean | undefined;
  /** Decides whether to skip a subtree. `isWithin` says that the whole subtree is in the range. */
  readonly skips?: (part: Summary, isWithin: boolean) => boolean;
}

/** A node has items, or else a child for each of its keys, with no lesser key unless it is the first. */
interface Node<Item extends Keyed> extends Leaf<Item> {
  /** The only tree that may change it in place. */
  readonly owner: object;
  keys: string[];
  children: Node<Item>[] | undefined;
  weight: number;
  stamp: number;
}

/** An item that is being set, with what it does to the summaries above it. */
interface Setting<Item> {
  readonly item: Item;
  /** Whether the tree has no item with its key. */
  readonly isNew: boolean;
  readonly growth: number;
  readonly stamp: number;
}

const widthMax = 64;
const counting: Measure<unknown> = { weightOf: () => 1, stampOf: () => 0 };

/**
 * A B+ tree, which keeps items in the order of their keys. Copying a tree takes constant time,
 * since both trees copy a shared node before they change it. Unlike a `Map`, a tree never pauses to
 * grow a table.
 *
 * The tree is our own because its nodes count their keys and know their newest revision. So a count, a list
 * across many tombstones, or the check of a mirror passes over whole subtrees.
 */
export class Tree<Item extends Keyed> {
  readonly #measure: Measure<Item>;
  #owner: object = {};
  #root: Node<Item>;
  /** The places on the way to `#sought`, from the root down: a key often changes right after it was read. */
  readonly #path: number[] = [];
  #sought: string | undefined;
  /** The item that has the key `#sought`, if there is one. */
  #found: Item | undefined;

  /** By default, every item weighs 1. */
  constructor(measure: Measure<Item> = counting) {
    this.#measure = measure;
    this.#root = this.#newNode([], [], undefined);
  }

  /** The weight of all items. */
  get weight(): number {
    return this.#root.weight;
  }

  /** Returns another tree with the same items, in constant time. */
  copy(): Tree<Item> {
    const copy = new Tree(this.#measure);
    copy.#root = this.#root;
    this.#owner = {};
    return copy;
  }

  get(key: string): Item | undefined {
    if (this.#sought !== undefined && key === this.#sought) return this.#found;
    let node = this.#root;
    let depth = 0;
    for (; node.children !== undefined; depth++) {
      const below = childFor(node, key);
      this.#path[depth] = below;
      node = at(node.children, below);
    }
    const place = placeFor(node, key);
    this.#path[depth] = place;
    this.#sought = key;
    return (this.#found = itemAt(node, place, key));
  }

  /** Adds `item`, in place of any that has its key. */
  set(item: Item): void {
    const old = this.#seekToChange(item.key);
    const measure = this.#measure;
    const growth = measure.weightOf(item) - (old === undefined ? 0 : measure.weightOf(old));
    const root = this.#own(this.#root);
    this.#root = root;
    this.#set(root, { item, isNew: old === undefined, growth, stamp: measure.stampOf(item) }, 0);
    if (widthOf(root) <= widthMax) return;
    const right = this.#split(root);
    this.#root = this.#newNode(["", firstKeyOf(right)], [], [root, right]);
  }

  delete(key: string): void {
    const item = this.get(key);
    if (item !== undefined) this.deleteAll([item]);
  }

  /**
   * Deletes `items`, which must be in the tree and in order. Those in one leaf are deleted together.
   *
   * @internal
   */
  deleteAll(items: readonly Item[]): void {
    for (let first = 0; first < items.length;) {
      this.#seekToChange(at(items, first).key);
      this.#root = this.#own(this.#root);
      first += this.#delete(this.#root, items, first, 0);
      if (this.#root.children?.length === 1) this.#root = at(this.#root.children, 0);
    }
  }

  /**
   * Yields the items of a range, a few at a time. During the walk, items may be replaced, but not
   * added or deleted.
   */
  walk(walk: Walk): Iterable<readonly Item[]> {
    return walk.from < walk.to ? walkBelow(this.#root, walk, true, true) : [];
  }

  /** Like `get`, for a change that follows `#path`, and after which that is no longer valid. */
  #seekToChange(key: string): Item | undefined {
    const item = this.get(key);
    this.#sought = this.#found = undefined;
    return item;
  }

  #set(node: Node<Item>, setting: Setting<Item>, depth: number): void {
    const place = this.#path[depth] ?? 0;
    if (node.children !== undefined) {
      const child = this.#ownChild(node.children, place);
      this.#set(child, setting, depth + 1);
      this.#narrow(node.keys, node.children, place);
    } else if (setting.isNew) insertItem(node, place, setting.item);
    else node.items[place] = setting.item;
    node.weight += setting.growth;
    if (setting.stamp > node.stamp) node.stamp = setting.stamp;
  }

  /** Deletes those of `items` from `first` on that share a leaf. Returns how many they are. */
  #delete(node: Node<Item>, items: readonly Item[], first: number, depth: number): number {
    const place = this.#path[depth] ?? 0;
    if (node.children === undefined) {
      const count = removeItems(node, place, items, first);
      assert(count > 0, "an item that is deleted is in the tree");
      for (let number = first; number < first + count; number++) {
        node.weight -= this.#measure.weightOf(at(items, number));
      }
      return count;
    }
    const child = this.#ownChild(node.children, place);
    node.weight -= child.weight;
    const count = this.#delete(child, items, first, depth + 1);
    node.weight += child.weight;
    if (widthOf(child) < widthMax / 4) this.#join(node.keys, node.children, Math.max(1, place));
    return count;
  }

  /** Joins the child at `place` to the one before it. */
  #join(keys: string[], children: Node<Item>[], place: number): void {
    const joined = this.#joined(at(children, place - 1), at(children, place));
    keys.splice(place, 1);
    children.splice(place - 1, 2, joined);
    this.#narrow(keys, children, place - 1);
  }

  #joined(left: Node<Item>, right: Node<Item>): Node<Item> {
    if (widthOf(left) === 0) return right;
    if (widthOf(right) === 0) return left;
    return this.#newNode(
      left.keys.concat(right.keys),
      left.items.concat(right.items),
      left.children?.concat(right.children ?? []),
    );
  }

  /** Splits the child at `place`, which this tree owns, if it is too wide. */
  #narrow(keys: string[], children: Node<Item>[], place: number): void {
    const child = at(children, place);
    if (widthOf(child) <= widthMax) return;
    const right = this.#split(child);
    keys.splice(place + 1, 0, firstKeyOf(right));
    children.splice(place + 1, 0, right);
  }

  /** Takes the second half out of `node`. The first gets new arrays too, which have no spare capacity. */
  #split(node: Node<Item>): Node<Item> {
    const { keys, items, children } = node;
    const half = widthOf(node) >> 1;
    const right = this.#newNode(keys.slice(half), items.slice(half), children?.slice(half));
    node.keys = keys.slice(0, half);
    setItems(node, items.slice(0, half));
    node.children = children?.slice(0, half);
    node.weight -= right.weight;
    return right;
  }

  #ownChild(children: Node<Item>[], place: number): Node<Item> {
    const child = at(children, place);
    return child.owner === this.#owner ? child : (children[place] = this.#own(child));
  }

  #own(node: Node<Item>): Node<Item> {
    const owner = this.#owner;
    if (node.owner === owner) return node;
    return {
      owner,
      keys: node.keys.slice(),
      items: node.items.slice(),
      heads: node.heads.slice(),
      prefixLength: node.prefixLength,
      children: node.children?.slice(),
      weight: node.weight,
      stamp: node.stamp,
    };
  }

  #newNode(keys: string[], items: Item[], children: Node<Item>[] | undefined): Node<Item> {
    let weight = 0;
    let stamp = 0;
    for (const item of items) {
      weight += this.#measure.weightOf(item);
      stamp = Math.max(stamp, this.#measure.stampOf(item));
    }
    for (const child of children ?? []) {
      weight += child.weight;
      stamp = Math.max(stamp, child.stamp);
    }
    const node = {
      owner: this.#owner,
      keys,
      items,
      heads: [],
      prefixLength: 0,
      children,
      weight,
      stamp,
    };
    setItems(node, items);
    return node;
  }
}

/** Yields all items of `tree` in order, one by one. */
export function* itemsOf<Item extends Keyed>(tree: Tree<Item>): Generator<Item, undefined> {
  for (const some of tree.walk({ from: "", to: endOfKeys })) yield* some;
}

/** `hasFrom` and `hasTo` say whether these ends of the range may be within `top`. */
function* walkBelow<Item extends Keyed>(
  top: Node<Item>,
  walk: Walk,
  hasFrom: boolean,
  hasTo: boolean,
): Generator<readonly Item[], undefined> {
  const { from, to, descending = false } = walk;
  // A short range lies within one child at most levels, which then need no generator of their own.
  for (let node = top; walk.skips?.(node, !hasFrom && !hasTo) !== true;) {
    const { keys, items, children } = node;
    if (children === undefined) {
      const start = hasFrom ? placeFor(node, from) : 0;
      if (start === items.length || (hasTo && at(items, start).key >= to)) return;
      const some = items.slice(start, hasTo ? placeFor(node, to) : undefined);
      yield descending ? some.reverse() : some;
      return;
    }
    const first = hasFrom ? childFor(node, from) : 0;
    if (first === keys.length - 1 || (hasTo && to < at(keys, first + 1))) {
      node = at(children, first);
      continue;
    }
    const last = hasTo ? childFor(node, to) : keys.length - 1;
    for (let step = 0; step <= last - first; step++) {
      const place = descending ? last - step : first + step;
      yield* walkBelow(
        at(children, place),
        walk,
        hasFrom && place === first,
        hasTo && place === last,
      );
    }
    return;
  }
}

function widthOf({ items, children }: Node<Keyed>): number {
  return (children ?? items).length;
}

function firstKeyOf({ keys, items, children }: Node<Keyed>): string {
  return children === undefined ? at(items, 0).key : at(keys, 0);
}

/** The item at `place`, if it has `key`. */
function itemAt<Item extends Keyed>(
  leaf: Leaf<Item>,
  place: number,
  key: string,
): Item | undefined {
  const item = place < leaf.items.length ? leaf.items[place] : undefined;
  return item !== undefined && item.key === key ? item : undefined;
}

/** The place of the child that `key` belongs into. */
function childFor({ keys }: Node<Keyed>, key: string): number {
  let low = 1;
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1;
    if (key < (keys[middle] ?? "")) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}
