import { type LogIndex, type NodeId, none, RaftError } from "@quorate/core";
import { CallDeadline, type CallOptions } from "@quorate/runtime";
import { isSettled, skipOf } from "../admin/restore.ts";
import { expected, type Group } from "../group/group.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";
import type { CompleteMemberOptions } from "./options.ts";

/** How long to wait before another attempt, unless something happens, in milliseconds. */
const retryMs = 20;
/** The oldest format whose programs understand a bump. */
const bumpFormat = 3;
const awaited = "the restored group to begin: is a majority of it running?";

/**
 * Takes the revision of a restored or recovered group beyond those of the group that was lost. Every member
 * that knows of the restore proposes that, and the first entry counts. See docs/internals/store.md.
 */
export class Bumper {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  /** The restore that is known to need nothing more. */
  #settledIndex: LogIndex = none;
  /** How long a member may take to say what it understands, in milliseconds. It grows if too few do. */
  #answerMs = 500;
  #isWorking = false;
  /** Undefined once it was used. */
  #warn: CompleteMemberOptions["warn"];

  constructor(
    group: Group,
    machine: StoreMachine,
    formats: FormatUpgrader,
    warn: CompleteMemberOptions["warn"],
  ) {
    this.#warn = warn;
    this.#group = group;
    this.#machine = machine;
    this.#formats = formats;
  }

  /** Whether calls must wait. A group that is held at format 1 has no revisions, and gets its bump later. */
  get isDue(): boolean {
    const index = this.#group.restoredIndex;
    if (index === this.#settledIndex) return false;
    if (isSettled(this.#machine.admin, index)) this.#settledIndex = index;
    return index !== this.#settledIndex && this.#formats.refusal()?.code !== "unsupported_version";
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

  get #canWork(): boolean {
    const { end, node } = this.#group;
    return this.isDue && end === undefined && node.leader !== none && this.#machine.format > 1;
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
  }

  async #settle(): Promise<void> {
    const group = this.#group;
    await group.catchUp();
    if (!this.isDue) return;
    const index = group.restoredIndex;
    const known = new Map<NodeId, number>();
    const hear = async ({ id }: { readonly id: NodeId }): Promise<void> => {
      const answer = await group
        .ask(id, { kind: "format", ids: [] }, this.#answerMs)
        .catch(expected);
      if (!(answer instanceof RaftError)) known.set(id, answer[1] ?? 0);
    };
    await Promise.all(group.replica.members.list().members.map(hear));
    if (!this.isDue) return;
    const old = [...known].filter(([, format]) => format < bumpFormat).map(([id]) => id);
    if (old.length > 0) {
      // It would stop at the bump, and has been serving without one.
      this.#warn?.(skipWarning(old));
      this.#warn = undefined;
      await group.propose([{ kind: "administer", change: skipOf(index) }]);
    } else if (group.agreed((id) => known.get(id) ?? 0) >= bumpFormat) {
      const wallMs = Math.max(0, Math.floor(group.clock.wall()));
      await group.propose([{ kind: "bump", index, wallMs }]);
    } else this.#answerMs = Math.max(this.#answerMs, Math.min(2 * this.#answerMs, group.timeoutMs));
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
