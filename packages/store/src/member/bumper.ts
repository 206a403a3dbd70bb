import { expected, type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { CallDeadline, type CallOptions } from "@quorate/runtime";
import { restoreOf, settledIndexOf, skipOf } from "../admin/restore.ts";
import type { Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";
import type { CompleteMemberOptions } from "./options.ts";

/** How long to wait before another attempt, unless something happens, in milliseconds. */
const retryMs = 20;
/** The oldest format whose programs understand a bump. */
const bumpFormat = 3;
const awaited = "the group to begin: is a majority of it running?";

/**
 * Takes the revision of a restored or recovered group beyond those of the group that was lost. Every member
 * that knows of the restore proposes that, and the first entry counts. A member that comes from another group
 * does the same for the revisions that it has seen there. See docs/internals/store.md.
 */
export class Bumper {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  readonly #onDone: () => void;
  /** The restore that is known to need nothing more. */
  #settledIndex: LogIndex = none;
  /** The last revision that this member has seen in another group, until a bump is known to be beyond it. */
  #foreignRevision: Revision = 0;
  /** How long a member may take to say what it understands, in milliseconds. It grows if too few do. */
  #answerMs = 500;
  #isWorking = false;
  /** Undefined once it was used. */
  #warn: CompleteMemberOptions["warn"];

  /** `onDone` is called when it stops working, which need not be at an entry. */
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
    this.#machine = machine;
    this.#formats = formats;
  }

  /** Whether calls must wait. A group that is held at format 1 has no revisions, and gets its bump later. */
  get isDue(): boolean {
    if (this.#group.isRejoining) return true;
    return !this.#isSettled && this.#formats.refusal()?.code !== "unsupported_version";
  }

  /** This member is in another group than the one in which it has seen `revision`. */
  onOtherOrigin(revision: Revision): void {
    this.#settledIndex = none;
    // Revision 1 is that of every empty store.
    if (revision > 1) this.#foreignRevision = Math.max(this.#foreignRevision, revision);
  }

  /** Resolves once the bump is no longer due. */
  async wait(options: CallOptions): Promise<void> {
    const deadline = new CallDeadline(this.#group.clock, options, this.#group.timeoutMs);
    while (this.isDue) {
      if (this.#group.end !== undefined) throw this.#group.end;
      await deadline.wait(awaited, this.#group.sleep(retryMs)).catch((error: unknown) => {
        throw this.#formats.explained(expected(error));
      });
    }
  }

  /** Call this when the state, the leader, the members or the connections have changed. */
  observe(): void {
    if (!this.#isWorking && this.#canWork) void this.#work();
  }

  get #isSettled(): boolean {
    const index = this.#group.restoredIndex;
    if (index === this.#settledIndex && this.#foreignRevision === 0) return true;
    const { admin } = this.#machine;
    if (settledIndexOf(admin) >= index) this.#settledIndex = index;
    if ((restoreOf(admin)?.revision ?? 0) > this.#foreignRevision) this.#foreignRevision = 0;
    return index === this.#settledIndex && this.#foreignRevision === 0;
  }

  get #canWork(): boolean {
    const { end, node, isRejoining } = this.#group;
    if (end !== undefined || isRejoining) return false;
    return this.isDue && node.leader !== none && this.#machine.format > 1;
  }

  async #work(): Promise<void> {
    this.#isWorking = true;
    // Not from within the state machine, or the event of the replica.
    await Promise.resolve();
    while (this.#canWork) {
      await this.#settle().catch(expected);
      if (this.#canWork) await this.#group.sleep(retryMs);
    }
    this.#isWorking = false;
    this.#onDone();
  }

  async #settle(): Promise<void> {
    const group = this.#group;
    await group.catchUp();
    if (!this.#canWork) return;
    const known = await this.#knownFormats();
    if (!this.#canWork) return;
    // All who find the same state choose the same index, so that only one bump counts.
    const index = Math.max(group.restoredIndex, settledIndexOf(this.#machine.admin) + 1);
    const old = [...known].filter(([, format]) => format < bumpFormat).map(([id]) => id);
    if (old.length > 0) {
      // It would stop at the bump, and has been serving without one.
      this.#warn?.(skipWarning(old));
      this.#warn = undefined;
      await group.propose([{ kind: "administer", change: skipOf(index) }]);
      this.#foreignRevision = 0;
    } else if (group.agreed((id) => known.get(id) ?? 0) >= bumpFormat) {
      const beyondMs = this.#foreignRevision === 0 ? 0 : this.#foreignRevision / 1000 + 1;
      const wallMs = Math.floor(Math.max(beyondMs, group.clock.wall()));
      await group.propose([{ kind: "bump", index, wallMs }]);
    } else this.#answerMs = Math.max(this.#answerMs, Math.min(2 * this.#answerMs, group.timeoutMs));
  }

  /** For the members that answer, a format that they read: the newest, unless the group's is enough. */
  async #knownFormats(): Promise<ReadonlyMap<NodeId, number>> {
    const ids = this.#group.replica.members.list().members.map(({ id }) => id);
    const { format } = this.#machine;
    if (format >= bumpFormat) return new Map(ids.map((id) => [id, format]));
    const known = new Map<NodeId, number>();
    const hear = async (id: NodeId): Promise<void> => {
      const answer = await this.#group
        .ask(id, { kind: "format", ids: [] }, this.#answerMs)
        .catch(expected);
      if (!(answer instanceof RaftError)) known.set(id, answer[1] ?? 0);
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
