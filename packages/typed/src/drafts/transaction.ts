import { copyOf, isObject, kindOf } from "../values/plain.ts";
import { ArrayDraft } from "./array.ts";
import { collectionFace } from "./collections.ts";
import type { Draft, DraftBoundary } from "./draft.ts";
import { LeafDraft } from "./leaf.ts";
import { objectFace } from "./object.ts";
import { Overlay } from "./overlay.ts";

/** The keys that lead from the state to a part of it: `["items", "apple"]`. */
export type StatePath = readonly unknown[];

/** Roughly how much memory a key or a value takes, besides its characters or bytes. */
const itemBytes = 32;

/** An object of the state that was looked at, and the way by which it was first reached. */
interface Visit {
  readonly base: object;
  readonly draft: Draft;
  readonly parent: Visit | undefined;
  readonly key: unknown;
}

/**
 * Lets a function work on the state as if on the real one, which stays as it is until `commit`. The cost
 * follows what the function touches, not the size of the state. Nobody gets hold of an object of the state,
 * and the state gets none of anybody else's.
 */
export class Transaction {
  /** What the function works on. */
  readonly state: object;
  /** Roughly how much memory the keys and values take that were written. `prepare` counts them. */
  writtenBytes = 0;
  readonly #visits = new Map<object, Visit>();
  /** For each face, its object. */
  readonly #bases = new Map<object, object>();
  /** Objects that the function has put into the state. They stay its own until `prepare` copies them. */
  readonly #added = new Set<object>();
  #changed: readonly Visit[] = [];

  constructor(state: object) {
    this.state = this.#faceOf(state, undefined, undefined);
  }

  /** Ends the work, and describes its changes, for comparison. Throws if anything new is not plain data. */
  prepare(): unknown {
    const count = (item: unknown): void => {
      const hasLength = typeof item === "string" || item instanceof Uint8Array;
      this.writtenBytes += itemBytes + (hasLength ? item.length : 0);
    };
    const adopt = (value: unknown): unknown =>
      isObject(value) && !this.#added.has(value) ? value : copyOf(value, this.#bases, count);
    this.#changed = [...this.#visits.values()].filter(({ draft }) => {
      const keys = draft.changedKeys();
      if (keys !== "all") keys.forEach(count);
      return keys === "all" || keys.length > 0;
    });
    return this.#changed.map(({ base, draft }) => [base, draft.prepare(adopt)]);
  }

  /** Where the changes are. Between `prepare` and `commit`. */
  paths(): readonly StatePath[] {
    return this.#changed.flatMap((visit) => {
      const path: unknown[] = [];
      for (let at = visit; at.parent !== undefined; at = at.parent) path.unshift(at.key);
      const keys = visit.draft.changedKeys();
      return keys === "all" ? [path] : keys.map((key) => [...path, key]);
    });
  }

  /** Makes the changes that were prepared, and tells `before` of each object that is about to change. */
  commit(before?: (object: object) => void): void {
    for (const { base, draft } of this.#changed) {
      before?.(base);
      draft.commit();
    }
  }

  #faceOf(base: object, parent: Visit | undefined, key: unknown): object {
    const known = this.#visits.get(base);
    if (known !== undefined) return known.draft.face;
    const draft = draftOf(base, {
      show: (value, at) =>
        isObject(value) && !this.#added.has(value) ? this.#faceOf(value, visit, at) : value,
      hold: this.#hold,
    });
    const visit: Visit = { base, draft, parent, key };
    this.#visits.set(base, visit);
    this.#bases.set(draft.face, base);
    return draft.face;
  }

  readonly #hold = (value: unknown): unknown => {
    if (!isObject(value)) return value;
    const base = this.#bases.get(value);
    if (base === undefined) this.#added.add(value);
    return base ?? value;
  };
}

function draftOf(base: object, boundary: DraftBoundary): Draft {
  if (Array.isArray(base)) return new ArrayDraft(base, boundary);
  const kind = kindOf(base);
  if (kind === "date" || kind === "bytes") return new LeafDraft(base);
  return new Overlay(
    base,
    boundary,
    kind === "map" || kind === "set" ? collectionFace : objectFace,
  );
}
