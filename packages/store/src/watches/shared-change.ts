import type { KeyValue } from "../model/keys.ts";
import { type Change, previousOf, type Version } from "../state/version.ts";

/**
 * A change in the form in which watchers report it. Its values are copied out of the state only
 * once, however many watchers need them.
 */
export class SharedChange {
  readonly after: Version;
  readonly #change: Change;
  #entry: KeyValue | undefined;
  #previous: KeyValue | undefined;

  constructor(change: Change) {
    this.after = change.after;
    this.#change = change;
  }

  get entry(): KeyValue {
    return (this.#entry ??= this.after.toEntry());
  }

  get previous(): KeyValue | undefined {
    return (this.#previous ??= previousOf(this.#change)?.toEntry());
  }
}
