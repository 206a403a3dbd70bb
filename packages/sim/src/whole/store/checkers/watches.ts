import type { RawChange, Revision, WatchBatch, WatchRequest } from "@quorate/store";
import { Violation } from "../../../checking/checker.ts";
import { has } from "../model/range.ts";
import type { ReferenceStore } from "../model/reference-store.ts";
import { type Called, textOf } from "./call.ts";

/** I19, for one watch: up to each revision that it names, it has reported exactly the model's changes. */
export class WatchChecker {
  readonly #reference: ReferenceStore;
  readonly #request: WatchRequest;
  /** Everything up to here has been reported. */
  #revision: Revision;

  /** The watch has begun after `revision`. */
  constructor(
    reference: ReferenceStore,
    called: Called,
    request: WatchRequest,
    revision: Revision,
  ) {
    this.#reference = reference;
    this.#request = request;
    this.#revision = request.from === undefined ? revision : request.from - 1;
    if (request.from !== undefined) this.progressed(revision);
    else if (!reference.statesSince(called.place).some((state) => state.revision === revision)) {
      throw this.#defect("begins at a revision that was not current during the call");
    }
  }

  /** The watch says that it has reported everything up to `revision`. */
  progressed(revision: Revision): void {
    if (revision !== this.#revision) this.#advance(revision, []);
  }

  /** It returns a batch. Its node was at `nodeRevision` when it was asked for that. */
  reported({ changes, revision, isCurrent }: WatchBatch, nodeRevision: Revision): void {
    if (isCurrent && revision < nodeRevision) {
      throw this.#defect(`is said to be current at ${revision}, on a node at ${nodeRevision}`);
    }
    if (!isCurrent && changes.length === 0) throw this.#defect("returns a batch that says nothing");
    this.#advance(revision, changes);
  }

  /** It ends, since the history before `compactedRevision` is said to be gone. */
  compacted(compactedRevision: Revision): void {
    const isGone = compactedRevision <= this.#reference.state.compactedRevision;
    if (isGone && compactedRevision > this.#revision + 1) return;
    throw this.#defect(`ends for no reason: the history is said to begin at ${compactedRevision}`);
  }

  #advance(revision: Revision, changes: readonly RawChange[]): void {
    const { state } = this.#reference;
    if (revision < this.#revision) throw this.#defect(`goes back to ${revision}`);
    if (revision > Math.max(this.#revision, state.revision)) {
      throw this.#defect(`goes on to ${revision}, which does not exist yet`);
    }
    const { only, previous } = this.#request;
    const expected = state.moments
      .slice(state.moments.findLastIndex((moment) => moment.revision <= this.#revision) + 1)
      .filter((moment) => moment.revision <= revision)
      .flatMap((moment) => moment.changes)
      .filter(({ kind, entry }) => has(this.#request, entry.key) && kind === (only ?? kind))
      .map((change) => (previous === true ? change : { kind: change.kind, entry: change.entry }));
    if (textOf(changes) !== textOf(expected)) {
      throw this.#defect(
        `reports ${textOf(changes)} up to ${revision}, and not ${textOf(expected)}`,
      );
    }
    this.#revision = revision;
  }

  #defect(what: string): Violation {
    return new Violation("I19", `the watch ${textOf(this.#request)} at ${this.#revision} ${what}`);
  }
}
