import { copyOf, shallowCopyOf } from "../values/plain.ts";

/** One object of the state as a command sees it. Changes stay here until `commit`. */
export interface Draft {
  /** What the command gets instead of the object. */
  readonly face: object;
  /** The keys that were written or deleted; `all` if the change is not one of single keys. */
  changedKeys(): readonly unknown[] | "all";
  /** Replaces each written value with what `adopt` makes of it, and describes the changes as data. */
  prepare(adopt: (value: unknown) => unknown): unknown;
  /** Makes the changes in the object itself. Does not throw. */
  commit(): void;
}

/** Translates between what a draft holds and what a command sees. */
export interface DraftBoundary {
  /** What the command gets for `value`, which it has found under `key`. */
  show(value: unknown, key: unknown): unknown;
  /** What to hold for `value`, which the command is writing. */
  hold(value: unknown): unknown;
}

/** The target of a proxy. `console.log` goes past the traps: in the object itself, it would miss changes. */
export interface Target {
  readonly before: object;
}

const inspect = Symbol.for("nodejs.util.inspect.custom");

/** What is printed for the proxy `this`. Without a limit on `depth`, only a deep copy ends at a cycle. */
function printed(this: object, depth: number | null): unknown {
  return Number.isFinite(depth) ? shallowCopyOf(this) : copyOf(this);
}

/** The target for a proxy of `before`. */
export function targetOf(before: object): Target {
  const target = { before, [inspect]: printed };
  return Array.isArray(before) ? Object.assign([], target) : target;
}

function refuse(): never {
  throw new TypeError(
    "the state is plain data: it cannot be frozen, or get accessors or prototypes",
  );
}

/** What all proxies of the state share. They refuse what a snapshot would lose. */
export class PlainTraps {
  getPrototypeOf({ before }: Target): object | null {
    return Reflect.getPrototypeOf(before);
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
