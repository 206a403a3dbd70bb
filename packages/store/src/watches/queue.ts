import type { RawChange } from "../model/raw-store.ts";

/** The memory of a change beside its key and its values, in bytes. */
const changeBytes = 160;

/** With so many bytes, a batch takes no further revision. */
const queueBytesMax = 4 * 1024 * 1024;

/** Changes that wait for their reader. Their bytes may be shared with other watchers. */
export class Queue {
  readonly changes: RawChange[] = [];
  #bytes = 0;

  get memoryBytes(): number {
    return this.#bytes + changeBytes * this.changes.length;
  }

  /** Returns false if there is no room. There always is for the rest of a revision. */
  add(change: RawChange, countMax: number): boolean {
    const { entry, previous } = change;
    const isFull = this.changes.length >= countMax || this.#bytes >= queueBytesMax;
    if (isFull && entry.modRevision !== this.changes.at(-1)?.entry.modRevision) return false;
    this.changes.push(change);
    this.#bytes += entry.key.length + entry.value.length + (previous?.value.length ?? 0);
    return true;
  }
}
