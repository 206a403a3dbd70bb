import { isDate, isSame, shallowCopyOf } from "../values/plain.ts";
import type { Draft } from "./draft.ts";

/** The draft of a `Date` or of bytes: a copy, since their methods do not work on a proxy. */
export class LeafDraft implements Draft {
  readonly face: object;
  readonly #base: object;

  constructor(base: object) {
    this.#base = base;
    this.face = shallowCopyOf(base);
  }

  changedKeys(): readonly unknown[] | "all" {
    return isSame(this.face, this.#base) ? [] : "all";
  }

  prepare(): unknown {
    // This throws for bytes whose buffer was transferred, while the command can still fail.
    return shallowCopyOf(this.face);
  }

  commit(): void {
    const [base, face] = [this.#base, this.face];
    if (isDate(base) && isDate(face)) base.setTime(face.getTime());
    else if (base instanceof Uint8Array && face instanceof Uint8Array) base.set(face);
  }
}
