import { Hash } from "../state/hash.ts";

/** An item that concerns the keys from `from` up to but not including `to`. */
export interface Ranged {
  readonly from: string;
  readonly to: string;
  /** A number that is unique among all items. */
  readonly serial: number;
}

interface Node<Item> {
  readonly item: Item;
  readonly priority: number;
  left: Node<Item> | undefined;
  right: Node<Item> | undefined;
  /** The greatest `to` here and below. */
  reach: string;
}

type Part<Item> = Node<Item> | undefined;

/** Finds the ranges that have a key, without looking at the others: an interval tree, balanced as a treap. */
export class RangeIndex<Item extends Ranged> {
  #root: Part<Item>;

  add(item: Item): void {
    const priority = new Hash().number(item.serial).firstHash;
    const node = { item, priority, left: undefined, right: undefined, reach: item.to };
    const [left, right] = split(this.#root, item);
    this.#root = join(join(left, node), right);
  }

  delete(item: Item): void {
    this.#root = join(...split(this.#root, item));
  }

  /** The items whose range has `key`. */
  find(key: string): Item[] {
    const found: Item[] = [];
    collect(this.#root, key, found);
    return found;
  }

  /** Whether the range of any item begins no later than `last`, and ends after `first`. */
  hasAny(first: string, last: string): boolean {
    let node = this.#root;
    while (node !== undefined && first < node.reach) {
      const { item, left, right } = node;
      if (last < item.from) node = left;
      // All items on the left begin no later than this one.
      else if (first < item.to || (left !== undefined && first < left.reach)) return true;
      else node = right;
    }
    return false;
  }
}

function collect<Item extends Ranged>(top: Part<Item>, key: string, found: Item[]): void {
  for (let node = top; node !== undefined && key < node.reach; node = node.right) {
    collect(node.left, key, found);
    if (key < node.item.from) return;
    if (key < node.item.to) found.push(node.item);
  }
}

/** What comes before `item`, and what comes after it. */
function split<Item extends Ranged>(node: Part<Item>, item: Item): [Part<Item>, Part<Item>] {
  if (node === undefined) return [undefined, undefined];
  if (node.item === item) return [node.left, node.right];
  const { from, serial } = node.item;
  if (from < item.from || (from === item.from && serial < item.serial)) {
    const [left, right] = split(node.right, item);
    return [linked(node, node.left, left), right];
  }
  const [left, right] = split(node.left, item);
  return [left, linked(node, right, node.right)];
}

function join<Item extends Ranged>(left: Part<Item>, right: Part<Item>): Part<Item> {
  if (left === undefined || right === undefined) return left ?? right;
  return left.priority > right.priority
    ? linked(left, left.left, join(left.right, right))
    : linked(right, join(left, right.left), right.right);
}

function linked<Item extends Ranged>(
  node: Node<Item>,
  left: Part<Item>,
  right: Part<Item>,
): Node<Item> {
  node.left = left;
  node.right = right;
  node.reach = node.item.to;
  if (left !== undefined && left.reach > node.reach) node.reach = left.reach;
  if (right !== undefined && right.reach > node.reach) node.reach = right.reach;
  return node;
}
