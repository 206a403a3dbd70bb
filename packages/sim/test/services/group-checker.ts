import type { ConfState, LogIndex, NodeId, Term } from "@quorate/core";
import type { ReplicaStatus } from "@quorate/runtime";
import { Violation } from "../../src/checking/checker.ts";
import { FrameChecker } from "../../src/whole/checkers/frame-checker.ts";
import { GroupShadow } from "../../src/whole/checkers/group-shadow.ts";

/** Checks one group by its frames, and by the statuses of its copies. */
export class GroupChecker {
  readonly frames: FrameChecker = new FrameChecker();
  /** The last known status of each copy that is open, or was. */
  readonly #statuses = new Map<NodeId, ReplicaStatus>();
  /** The highest index that any copy knew to be committed while it was in a term. */
  readonly #commitIndexes = new Map<Term, LogIndex>();
  #shadow: GroupShadow | undefined;
  /** The index of the configuration that the first leader had. */
  #firstConfIndex: LogIndex = 0;
  #former: GroupChecker | undefined;

  /** The latest configuration that a copy has applied; undefined until the group has had a leader. */
  get confState(): ConfState | undefined {
    return this.#shadow?.newest;
  }

  /** This group begins with a part of the log of `former`, whose configurations its copies apply again. */
  replays(former: GroupChecker): void {
    this.#former = former;
  }

  /** A copy has opened. */
  started(status: ReplicaStatus): void {
    this.frames.started(status);
    this.#note(status);
  }

  /** Something has happened to a copy that has `started`. */
  stepped(status: ReplicaStatus): void {
    const before = this.#statuses.get(status.id) ?? status;
    this.frames.stepped(before, status);
    if (status.role === "leader") this.#checkLeader(before, status);
    this.#note(status);
  }

  /** I2 and I4, as far as the end of a log shows them. */
  #checkLeader(before: ReplicaStatus, { id, term, last }: ReplicaStatus): void {
    if (before.role === "leader" && before.term === term && last.index < before.last.index) {
      throw new Violation(
        "I2",
        `node ${id} leads term ${term} and removed entry ${last.index + 1}`,
      );
    }
    for (const [earlier, index] of this.#commitIndexes) {
      if (earlier >= term || index <= last.index) continue;
      const what = `entry ${index} was committed by term ${earlier}`;
      throw new Violation("I4", `${what}, and node ${id} leads term ${term} without it`);
    }
  }

  #note(status: ReplicaStatus): void {
    const { id, term, commitIndex, confIndex, confState } = status;
    this.#statuses.set(id, status);
    this.#commitIndexes.set(term, Math.max(commitIndex, this.#commitIndexes.get(term) ?? 0));
    // Until a group has had a leader, it may be given other founders.
    if (status.role === "leader" && this.#shadow === undefined) {
      this.#shadow = new GroupShadow(confState);
      this.#firstConfIndex = confIndex;
    }
    if (commitIndex > 0) this.#shadowAt(confIndex)?.report(id, confIndex, confState);
  }

  #shadowAt(index: LogIndex): GroupShadow | undefined {
    const former = index < this.#firstConfIndex ? this.#former : undefined;
    return former === undefined ? this.#shadow : former.#shadowAt(index);
  }
}
