import { at, type LogIndex } from "@quorate/core";
import type { Revision } from "../model/keys.ts";
import { PersistentQueue, type QueueView } from "../tree/persistent-queue.ts";
import { type Change, tombstone, Version } from "./version.ts";

/** The part of `History` that changes nothing. */
export interface HistoryView extends QueueView<Change> {
  /** @internal */
  revisionAt(position: number): Revision;
}

/** The deletes of many keys in consecutive revisions, without an object for each. */
export interface BulkDelete {
  /** The last versions of the keys, in the order of their deletes. */
  readonly versions: readonly Version[];
  /** The position of the first delete in the history. */
  readonly position: number;
  /** The revision of the first delete. */
  readonly revision: Revision;
  readonly index: LogIndex;
}

/** The changes that a state keeps, oldest first. A change keeps its position, and views cost nothing. */
export class History implements HistoryView {
  /** A bulk delete stands at the position of each of its deletes, until `expand` replaces it there. */
  #items = new PersistentQueue<Change | BulkDelete>();

  get start(): number {
    return this.#items.start;
  }

  get end(): number {
    return this.#items.end;
  }

  at(position: number): Change {
    const item = this.#items.at(position);
    if (!isBulk(item)) return item;
    const place = position - item.position;
    const before = at(item.versions, place);
    const fields = tombstone(before.key, item.revision + place, item.index);
    return { before, after: new Version(fields, position) };
  }

  /** Returns the revision of the change at `position`. Unlike `at`, this never makes a tombstone. */
  revisionAt(position: number): Revision {
    const item = this.#items.at(position);
    return isBulk(item) ? item.revision + position - item.position : item.after.modRevision;
  }

  /** Returns the bulk delete that stands at `position`, if one does. */
  bulkAt(position: number): BulkDelete | undefined {
    const item = this.#items.at(position);
    return isBulk(item) ? item : undefined;
  }

  /** Turns the delete at `position` into an ordinary change, and returns that. */
  expand(position: number): Change {
    const change = this.at(position);
    this.#items.replace(position, change);
    return change;
  }

  /** Returns the changes as they are now. None of them may be taken back by `pop`. */
  view(): History {
    const view = new History();
    view.#items = this.#items.view();
    return view;
  }

  push(change: Change): void {
    this.#items.push(change);
  }

  /** Adds the deletes of `versions`, at the revisions from `revision` on. */
  pushBulk(versions: readonly Version[], revision: Revision, index: LogIndex): void {
    const bulk = { versions, position: this.end, revision, index };
    for (let count = versions.length; count > 0; count--) this.#items.push(bulk);
  }

  /** Takes back the newest change. */
  pop(): Change {
    const change = this.at(this.end - 1);
    this.#items.pop();
    return change;
  }

  /** Drops the oldest change. */
  shift(): void {
    this.#items.shift();
  }
}

function isBulk(item: Change | BulkDelete): item is BulkDelete {
  return "versions" in item;
}
