import { expected, type LogIndex, RaftError } from "@quorate/core";
import { CallDeadline, checkCallOptions, lifeOf } from "@quorate/runtime";
import { restoreOf } from "../admin/restore.ts";
import type { Group } from "../group/group.ts";
import { Waiters } from "../group/waiters.ts";
import type { Checkpoints } from "../leases/checkpoints.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import type { StoreReadOptions } from "../model/raw-store.ts";
import { checkWhole } from "../model/rules.ts";
import { compactedError, type View } from "../state/view.ts";
import type { Bumper } from "./bumper.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";

/** Hands out views of the state that are fresh enough. Reading one holds up nobody, however long it takes. */
export class Views {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  readonly #bumper: Bumper;
  readonly #checkpoints: Checkpoints;
  readonly #waiters = new Waiters();

  constructor(
    group: Group,
    machine: StoreMachine,
    formats: FormatUpgrader,
    bumper: Bumper,
    checkpoints: Checkpoints,
  ) {
    this.#group = group;
    this.#machine = machine;
    this.#formats = formats;
    this.#bumper = bumper;
    this.#checkpoints = checkpoints;
  }

  /** Whether the group has revisions, and they are not about to be bumped. */
  get isOpen(): boolean {
    return this.#machine.format > 1 && !this.#bumper.isDue;
  }

  /** Whether a command of `format` may be proposed as soon as the store is open. */
  uses(format: number): boolean {
    return format <= 2 || format <= this.#machine.format;
  }

  /** Why not. A member of an older version would stop at such a command. */
  refusalOf(format: number): RaftError | undefined {
    if (this.uses(format)) return undefined;
    return new RaftError(
      "unsupported_version",
      `this write needs format ${format}, and the group still uses ${this.#machine.format}: ` +
        "upgrade all members, and start them without a limit on the format",
    );
  }

  /** Where the store went on after its last restore, if it had one. */
  get restoredRevision(): Revision | undefined {
    return restoreOf(this.#machine.admin)?.revision;
  }

  /** How many groups this member has been in. */
  get originCount(): number {
    return lifeOf(this.#group.replica)?.originCount ?? 1;
  }

  /** A view for a read with `options`, if there is one without waiting. Throws if they are invalid. */
  atHand(options: StoreReadOptions): View | undefined {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    const { atLeast = 0 } = options;
    checkWhole("atLeast", atLeast);
    const view = isAnyAge(options) ? this.#find(atLeast) : undefined;
    return view && checkKept(view, atLeast);
  }

  /** A view for a read with `options`. */
  async fresh(options: StoreReadOptions): Promise<View> {
    const view = this.atHand(options);
    if (view !== undefined) return view;
    const deadline = this.deadlineOf(options);
    const { consistency, stalenessMsMax, atLeast = 0 } = options;
    if (!isAnyAge(options)) {
      await this.#group.catchUp({ consistency, stalenessMsMax, ...deadline.left });
      if (this.#checkpoints.mayBeOverdue) await this.#checkpoints.untilCurrent(deadline);
    }
    return checkKept(await this.reach(atLeast, deadline), atLeast);
  }

  /** A view that has revisions, and at least `revision`. */
  async reach(revision: Revision, deadline: CallDeadline): Promise<View> {
    if (this.#group.end !== undefined) throw this.#group.end;
    const what =
      revision > 1 ? `revision ${revision}` : "the state: is a majority of the group running?";
    try {
      return (
        this.#find(revision) ??
        (await this.#waiters.wait(what, deadline, () => this.#find(revision)))
      );
    } catch (error) {
      throw this.isOpen ? error : this.#formats.explained(expected(error));
    }
  }

  /** Resolves once the state has revisions. A write does not wait for that if it would be refused then. */
  async untilWritable(deadline: CallDeadline): Promise<void> {
    const refusal = this.isOpen ? undefined : this.#group.diskRefusal();
    if (refusal !== undefined) throw refusal;
    await this.reach(0, deadline);
  }

  /** Whether the command at `index` is known to have been applied here. */
  hasApplied(index: LogIndex): boolean {
    return this.#machine.appliedIndex >= index;
  }

  /** Waits until it has been, but gives up at half the time that is left, and without an error. */
  async untilApplied(index: LogIndex, { left }: CallDeadline): Promise<void> {
    const options = { signal: left.signal, timeoutMs: left.timeoutMs / 2, atLeast: index };
    await this.#group.catchUp({ ...options, consistency: "local" }).catch(expected);
  }

  /** The deadline of a call with `options`. */
  deadlineOf(options: StoreReadOptions): CallDeadline {
    return new CallDeadline(this.#group.clock, options, this.#group.timeoutMs);
  }

  onSettled(): void {
    this.#bumper.observe();
    this.#waiters.look();
  }

  stop(error: RaftError): void {
    this.#waiters.fail(error);
  }

  #find(revision: Revision): View | undefined {
    const { view } = this.#machine;
    return view !== undefined && this.isOpen && view.revision >= revision ? view : undefined;
  }
}

/** Returns `view`, unless `revision` is that of a write which a restore has undone. */
function checkKept(view: View, revision: Revision): View {
  const restore = revision === 0 ? undefined : restoreOf(view.admin);
  const isLost = restore && revision > restore.keptRevision && revision < restore.revision;
  if (isLost === true) throw compactedError(view, revision);
  return view;
}

function isAnyAge({ consistency, stalenessMsMax }: StoreReadOptions): boolean {
  return consistency === "local" && stalenessMsMax === undefined;
}
