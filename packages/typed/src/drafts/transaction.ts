import { copyOf, isObject, kindOf } from "../values/plain.ts";
import { ArrayDraft } from "./array.ts";
import { CollectionDraft } from "./collections.ts";
import { type Draft, draftBehind, type DraftOwner } from "./draft.ts";
import { LeafDraft } from "./leaf.ts";
import { ObjectDraft } from "./object.ts";

/** The keys that lead from the state to a part of it: `["items", "apple"]`. */
export type StatePath = readonly unknown[];

/** Roughly how much memory a key or a value takes, besides its characters or bytes. */
const itemBytes = 32;

/**
 * Lets a function work on the state as if on the real one, which stays as it is until `commit`. The cost
 * follows what the function touches, not the size of the state. Nobody gets hold of an object of the state,
 * and the state gets none of anybody else's.
 */
export class Transaction implements DraftOwner {
  /** What the function works on. */
  readonly state: object;
  /** Roughly how much memory the keys and values take that were written. `prepare` counts them. */
  writtenBytes = 0;
  /** For each object of the state that was looked at, its draft. */
  #drafts: Map<object, Draft> | undefined;
  /**
   * For the faces that are no proxies, their objects. A *face* is what a command gets instead of an object of
   * the state.
   */
  #leafBases: Map<object, object> | undefined;
  /** The function's own objects that it has put into the state, with the copies that `prepare` makes. */
  #added: Map<object, object | undefined> | undefined;
  #changed: Draft[] = [];

  constructor(state: object) {
    this.state = this.#faceOf(state, undefined, undefined);
  }

  show(value: unknown, parent: Draft, key: unknown): unknown {
    return this.#isOfState(value) ? this.#faceOf(value, parent, key) : value;
  }

  hold(value: unknown): unknown {
    if (!isObject(value)) return value;
    const base = this.#baseOf(value);
    if (base === undefined) (this.#added ??= new Map()).set(value, undefined);
    return base ?? value;
  }

  /** Ends work that has no effect, and returns a copy of its `result`. Throws if that is not plain data. */
  copy(result: unknown): unknown {
    if (!isObject(result) || this.#findChanged().length > 0) return copyOf(result);
    // Through the proxies, the copy would make a draft of every object in it.
    this.#drafts = undefined;
    return copyOf(result, new Map(), { originalOf: (face) => this.#baseOf(face) });
  }

  /** Ends the work, and copies the objects that it has added. Throws if any is not plain data. */
  prepare(): void {
    const onItem = (item: unknown): void => {
      const hasLength = typeof item === "string" || item instanceof Uint8Array;
      this.writtenBytes += itemBytes + (hasLength ? item.length : 0);
    };
    const copies = this.#added ?? new Map<object, object>();
    const hooks = { onItem, substituteOf: (face: object) => this.#baseOf(face) };
    const adopt = (value: unknown): unknown =>
      this.#isOfState(value) ? value : copyOf(value, copies, hooks);
    this.#changed = this.#findChanged(onItem);
    for (const draft of this.#changed) draft.prepare(adopt);
    this.#drafts = undefined;
    this.#leafBases = undefined;
    this.#added = undefined;
  }

  /** The changes as data, for comparison. Between `prepare` and `commit`. */
  describe(): unknown {
    const description: unknown[] = [];
    for (const draft of this.#changed) {
      description.push(draft.base);
      draft.describe(description);
    }
    return description;
  }

  /** Where the changes are. Between `prepare` and `commit`. */
  paths(): readonly StatePath[] {
    return this.#changed.flatMap((draft) => {
      const path: unknown[] = [];
      for (let at = draft; at.parent !== undefined; at = at.parent) path.unshift(at.key);
      const keys = draft.changedKeys();
      // Unlike a spread, these methods leave no spare capacity in each path.
      return keys === "all"
        ? [path.slice()]
        : keys.map((key) => path.toSpliced(path.length, 0, key));
    });
  }

  /** Makes the changes that were prepared, and tells `before` of each object that is about to change. */
  commit(before?: (object: object) => void): void {
    // Each draft that is released frees memory for what `before` keeps.
    for (let draft; (draft = this.#changed.pop()) !== undefined;) {
      before?.(draft.base);
      draft.commit();
    }
  }

  /** Whether `held`, which a draft or its base has, is an object of the state. */
  #isOfState(held: unknown): held is object {
    return isObject(held) && this.#added?.has(held) !== true;
  }

  /** The object of the state for which `face` stands, if it does. */
  #baseOf(face: object): object | undefined {
    const draft = draftBehind(face);
    return draft?.owner === this ? draft.base : this.#leafBases?.get(face);
  }

  #findChanged(onKey?: (key: unknown) => void): Draft[] {
    const changed: Draft[] = [];
    this.#drafts?.forEach((draft) => {
      const keys = draft.changedKeys();
      if (keys !== "all" && onKey !== undefined) keys.forEach(onKey);
      if (keys === "all" || keys.length > 0) changed.push(draft);
    });
    return changed;
  }

  #faceOf(base: object, parent: Draft | undefined, key: unknown): object {
    const drafts = (this.#drafts ??= new Map<object, Draft>());
    let draft = drafts.get(base);
    if (draft === undefined) drafts.set(base, (draft = this.#newDraft(base, parent, key)));
    return draft.face;
  }

  #newDraft(base: object, parent: Draft | undefined, key: unknown): Draft {
    if (Array.isArray(base)) return new ArrayDraft(this, base, parent, key);
    const kind = kindOf(base);
    if (kind === "map" || kind === "set") return new CollectionDraft(this, base, parent, key);
    if (kind !== "date" && kind !== "bytes") return new ObjectDraft(this, base, parent, key);
    const leaf = new LeafDraft(this, base, parent, key);
    (this.#leafBases ??= new Map()).set(leaf.face, base);
    return leaf;
  }
}
