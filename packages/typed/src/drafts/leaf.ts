import { isDate, isSame, shallowCopyOf } from "../values/plain.ts";
import { Draft } from "./draft.ts";

/** The draft of a `Date` or of bytes: a copy, since their methods do not work on a proxy. */
export class LeafDraft extends Draft {
  readonly face: object = shallowCopyOf(this.base);

  changedKeys(): readonly unknown[] | "all" {
    return isSame(this.face, this.base) ? [] : "all";
  }

  prepare(): void {
    // This throws for bytes whose buffer was transferred, while the command can still fail.
    shallowCopyOf(this.face);
  }

  describe(description: unknown[]): void {
    description.push(this.face);
  }

  commit(): void {
    const { base, face } = this;
    if (isDate(base) && isDate(face)) base.setTime(face.getTime());
    else if (base instanceof Uint8Array && face instanceof Uint8Array) base.set(face);
  }
}
