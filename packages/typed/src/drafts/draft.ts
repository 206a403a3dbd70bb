// One command may visit every object of the state, and each visit keeps its draft until the command ends. So a
// draft is a single object, which is also the handler of its proxy, and gets its lists only when it is written.
import { copyOf, shallowCopyOf } from "../values/plain.ts";

/** What a draft needs of its transaction. */
export interface DraftOwner {
  /** What the command gets for `value`, which `parent` has under `key`. It is never an object of the state. */
  show(value: unknown, parent: Draft, key: unknown): unknown;
  /** What to hold for `value`, which the command is writing. */
  hold(value: unknown): unknown;
}

const inspect = Symbol.for("nodejs.util.inspect.custom");

/** What is printed for the proxy `this`. Without a limit on `depth`, only a deep copy ends at a cycle. */
function printed(this: object, depth: number | null): unknown {
  return Number.isFinite(depth) ? shallowCopyOf(this) : copyOf(this);
}

/** The target of most proxies. `console.log` goes past the traps: in the object itself, it would miss changes. */
export const objectTarget: object = { [inspect]: printed };

/** The target of the proxies of arrays, which `Array.isArray` must recognize. */
export const arrayTarget: object = Object.assign([], objectTarget);

function refuse(): never {
  throw new TypeError(
    "the state is plain data: it cannot be frozen, or get accessors or prototypes",
  );
}

/** During `draftBehind`, the draft whose proxy was asked, or null until one is. */
let asked: Draft | null | undefined;

/** The draft whose proxy `face` is, if any. A trap tells that, since a map would need an entry for each. */
export function draftBehind(face: object): Draft | undefined {
  asked = null;
  Reflect.isExtensible(face);
  return takeAsked(face);
}

function takeAsked(face: object): Draft | undefined {
  const draft = asked;
  asked = undefined;
  return draft?.face === face ? draft : undefined;
}

/**
 * One object of the state as a command sees it. Changes stay here until `commit`. Its traps refuse what a
 * snapshot would lose.
 */
export abstract class Draft<Base extends object = object> implements ProxyHandler<object> {
  readonly owner: DraftOwner;
  readonly base: Base;
  /** The way by which the command first reached the object. */
  readonly parent: Draft | undefined;
  readonly key: unknown;
  /** What the command gets instead of the object. */
  abstract readonly face: object;

  constructor(owner: DraftOwner, base: Base, parent: Draft | undefined, key: unknown) {
    this.owner = owner;
    this.base = base;
    this.parent = parent;
    this.key = key;
  }

  /** The keys that were written or deleted; `all` if the change is not one of single keys. */
  abstract changedKeys(): readonly unknown[] | "all";

  /** Replaces each value that the command has written with what `adopt` makes of it. */
  abstract prepare(adopt: (value: unknown) => unknown): void;

  /** Appends the prepared changes to `description`, as data. */
  abstract describe(description: unknown[]): void;

  /** Makes the changes in the object itself. Does not throw. */
  abstract commit(): void;

  getPrototypeOf(): object | null {
    return Reflect.getPrototypeOf(this.base);
  }

  isExtensible(): boolean {
    // oxlint-disable-next-line typescript/no-this-alias -- see `draftBehind`
    if (asked === null) asked = this;
    return true;
  }

  defineProperty(): boolean {
    return refuse();
  }

  setPrototypeOf(): boolean {
    return refuse();
  }

  preventExtensions(): boolean {
    return refuse();
  }
}
