import { expected, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { type CallOptions, Scope } from "@quorate/runtime";
import { restoreOf, settledIndexOf, skipOf } from "../admin/restore.ts";
import { BackgroundTaskRunner } from "../group/background-task-runner.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";
import type { CompleteMemberOptions } from "./options.ts";
import { PeerFormats } from "../group/peer-formats.ts";

/**
 * How long to wait before another attempt, in milliseconds. An event in the group ends the wait
 * early.
 */
const retryMs = 20;

/** How long to wait for the first answer about a format, in milliseconds. */
const answerMs = 500;
/** Members that can read this format, or a newer one, understand a bump. */
const bumpFormat = 3;
const awaited = "the group to begin: is a majority of it running?";

/**
 * Proposes the *bump*: an entry that moves the revision of a restored or recovered group beyond all
 * revisions of the group that was lost. See docs/internals/store.md.
 *
 * Every member that knows of the restore proposes a bump, and only the first entry counts. A member
 * that comes from another group does the same for the revisions that it has seen there.
 *
 * While a bump is due, calls to the store wait. Once there is a leader and the format has revisions, each
 * pass proposes a bump, or a note that the bump is skipped.
 *
 * The bump of a member from another group has an index of one more than the note's, so of several only the
 * first counts. Its time is no earlier than the revision that the member has seen, whatever the clock says.
 *
 * A group that is held at format 2 stays in it. Each member takes a snapshot after the bump, from which
 * 0.2.0 can start. A running member of 0.2.0 would stop at the entry, so the bump is then skipped, with a
 * warning.
 */
export class Bumper {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  readonly #runner: BackgroundTaskRunner;
  readonly #onDone: () => void;
  /** The log index of the last restore that is known to need no further bump. */
  #settledIndex: LogIndex = none;
  /**
   * The last revision that this member has seen in another group. It is reset to 0 once a bump is
   * known to have gone beyond it.
   */
  #foreignRevision: Revision = 0;
  readonly #peers: PeerFormats;
  /** The `restoredIndex` of a group that has all writes of this member's former one, and so needs no bump. */
  #losslessIndex: LogIndex | undefined;
  /**
   * The function that receives the warning about a skipped bump. Undefined once the warning was
   * given.
   */
  #warn: CompleteMemberOptions["warn"];

  /** `onDone` is called after a pass that leaves nothing to do, even if no entry was applied. */
  constructor(
    group: Group,
    machine: StoreMachine,
    formats: FormatUpgrader,
    warn: CompleteMemberOptions["warn"],
    onDone: () => void,
  ) {
    this.#onDone = onDone;
    this.#warn = warn;
    this.#group = group;
    this.#peers = new PeerFormats(group, answerMs);
    this.#machine = machine;
    this.#formats = formats;
    this.#runner = new BackgroundTaskRunner(group, {
      name: "raise-revision",
      dueAt: () => (this.#canWork() ? -Infinity : Infinity),
      pass: () => this.#pass(),
      retryMs,
    });
  }

  /**
   * Whether calls must wait, because a bump is outstanding or the member is rejoining. A group that
   * is held at format 1 has no revisions, so it serves calls and gets its bump later.
   */
  get isDue(): boolean {
    if (this.#group.isRejoining) return true;
    return !this.#isSettled() && this.#formats.refusal()?.code !== "unsupported_version";
  }

  /**
   * Call this when the member has joined another group. `revision` is the last that it saw in its
   * former group.
   */
  onOtherOrigin(revision: Revision): void {
    const { life, restoredIndex } = this.#group;
    // A bump that the former group still owed must not be skipped.
    const wasSettled = this.#settledIndex !== none && this.#foreignRevision === 0;
    const isLossless =
      life?.hasLostNothing === true && wasSettled && this.#machine.figures().revision >= revision;
    this.#losslessIndex = isLossless ? restoredIndex : undefined;
    this.#settledIndex = none;
    if (isLossless) return;
    // Every empty store is at revision 1, so that revision needs no bump.
    if (revision > 1) this.#foreignRevision = Math.max(this.#foreignRevision, revision);
  }

  /** Resolves once the bump is no longer due. */
  async wait(options: CallOptions): Promise<void> {
    const scope = Scope.ofCall(this.#group.clock, options, this.#group.timeoutMs);
    while (this.isDue) {
      if (this.#group.end !== undefined) throw this.#group.end;
      await scope.wait(awaited, this.#group.sleep(retryMs)).catch((error: unknown) => {
        throw this.#formats.explained(expected(error));
      });
    }
  }

  /** Call this when the state, the leader, the members or the connections have changed. */
  observe(): void {
    this.#runner.plan();
  }

  #isSettled(): boolean {
    const index = this.#group.restoredIndex;
    if (index === this.#settledIndex && this.#foreignRevision === 0) return true;
    const { admin } = this.#machine;
    this.#settledIndex = settledIndexOf(admin) >= index ? index : none;
    if ((restoreOf(admin)?.revision ?? 0) > this.#foreignRevision) this.#foreignRevision = 0;
    return index === this.#settledIndex && this.#foreignRevision === 0;
  }

  #canWork(): boolean {
    const { end, node, isRejoining } = this.#group;
    if (end !== undefined || isRejoining) return false;
    return this.isDue && node.leader !== none && this.#machine.format > 1;
  }

  async #pass(): Promise<boolean> {
    const failure = await this.#settle().catch(expected);
    if (failure instanceof RaftError && this.#canWork()) throw failure;
    if (this.#canWork()) return false;
    this.#onDone();
    return true;
  }

  async #settle(): Promise<void> {
    const group = this.#group;
    await group.catchUp();
    if (!this.#canWork()) return;
    if (this.#losslessIndex === group.restoredIndex) {
      // If the note is refused, the next pass proposes a bump.
      this.#losslessIndex = undefined;
      return group.propose([{ kind: "administer", change: skipOf(group.restoredIndex) }]);
    }
    const known = await this.#knownFormats();
    if (!this.#canWork()) return;
    // All members that find the same state choose the same index, so that only one bump counts.
    const index = Math.max(group.restoredIndex, settledIndexOf(this.#machine.admin) + 1);
    const old = [...known].filter(([, format]) => format < bumpFormat).map(([id]) => id);
    if (old.length > 0) {
      // A member of an older version would stop at the bump, and has already been serving without
      // one.
      this.#warn?.(skipWarning(old));
      this.#warn = undefined;
      await group.propose([{ kind: "administer", change: skipOf(index) }]);
      this.#foreignRevision = 0;
    } else if (group.agreed((id) => known.get(id) ?? 0) >= bumpFormat) {
      const beyondMs = this.#foreignRevision === 0 ? 0 : this.#foreignRevision / 1000 + 1;
      const wallMs = Math.floor(Math.max(beyondMs, group.clock.wall()));
      await group.propose([{ kind: "bump", index, wallMs }]);
    }
  }

  /**
   * Returns a format that each member can read, for those members that answer. If the group's
   * format already allows a bump, that format is returned for all, and nobody is asked.
   */
  async #knownFormats(): Promise<ReadonlyMap<NodeId, number>> {
    const ids = this.#group.replica.members.list().members.map(({ id }) => id);
    const { format } = this.#machine;
    if (format >= bumpFormat) return new Map(ids.map((id) => [id, format]));
    const known = new Map<NodeId, number>();
    const hear = async (id: NodeId): Promise<void> => {
      const answer = await this.#peers.ask(id);
      if (!(answer instanceof RaftError)) known.set(id, answer.readable);
    };
    await Promise.all(ids.map(hear));
    return known;
  }
}

function skipWarning(old: readonly NodeId[]): RaftError {
  const nodes = old.toSorted((one, other) => one - other).join(" and ");
  return new RaftError(
    "unsupported_version",
    `the restored group began with node ${nodes} at a version before 0.3.0, so the revisions and fences of ` +
      "lost writes are used again: upgrade all nodes and restore again, or restart the programs that watch " +
      "or hold locks, and reset the fences that they have stored",
  );
}
