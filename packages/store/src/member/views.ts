import { expected, type LogIndex, RaftError } from "@quorate/core";
import { checkCallOptions, Scope, WaitQueue } from "@quorate/runtime";
import { restoreOf } from "../admin/restore.ts";
import type { Group } from "../group/group.ts";
import type { Checkpoints } from "../leases/checkpoints.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import type { StoreReadOptions } from "../model/raw-store.ts";
import { checkWhole } from "../model/rules.ts";
import { compactedError, type View } from "../state/view.ts";
import type { Bumper } from "./bumper.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";

/**
 * The options of linearizable reads that were all made before the first of them reaches the member, as those
 * in one message were. They wait for the same view, with one deadline.
 */
export class SimultaneousReads implements StoreReadOptions {
  readonly consistency = "linearizable";
  view: Promise<View> | undefined;
}

/**
 * Provides views of the state that are fresh enough for a read. Reading a view blocks nobody,
 * however long it takes.
 */
export class Views {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  readonly #bumper: Bumper;
  readonly #checkpoints: Checkpoints;
  readonly #waiters = new WaitQueue();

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

  /** Whether the store serves calls: the group's format has revisions, and no bump is due. */
  get isOpen(): boolean {
    return this.#machine.format > 1 && !this.#bumper.isDue;
  }

  /** Whether a command of `format` may be proposed as soon as the store is open. */
  uses(format: number): boolean {
    return format <= 2 || format <= this.#machine.format;
  }

  /**
   * Returns the error for a command of `format` if the group does not use that format yet. A member
   * of an older version would stop at such a command.
   */
  refusalOf(format: number): RaftError | undefined {
    if (this.uses(format)) return undefined;
    return new RaftError(
      "unsupported_version",
      `this write needs format ${format}, and the group still uses ${this.#machine.format}: ` +
        "upgrade all members, and start them without a limit on the format",
    );
  }

  /** The revision at which the store continued after its last restore, if it had one. */
  get restoredRevision(): Revision | undefined {
    return restoreOf(this.#machine.admin)?.revision;
  }

  /** How many groups this member has been in. */
  get originCount(): number {
    return this.#group.life?.originCount ?? 1;
  }

  /**
   * Returns a view for a read with `options` if one is available without waiting. Throws if the
   * options are invalid.
   */
  atHand(options: StoreReadOptions): View | undefined {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    const { atLeast = 0 } = options;
    checkWhole("atLeast", atLeast);
    const view = isAnyAge(options) ? this.#find(atLeast) : undefined;
    return view && checkKept(view, atLeast);
  }

  /** Resolves with a view that is fresh enough for a read with `options`. */
  fresh(options: StoreReadOptions): Promise<View> {
    if (options instanceof SimultaneousReads) return (options.view ??= this.#fresh(options));
    return this.#fresh(options);
  }

  async #fresh(options: StoreReadOptions): Promise<View> {
    const view = this.atHand(options);
    if (view !== undefined) return view;
    const scope = this.deadlineOf(options);
    const { consistency, stalenessMsMax, atLeast = 0 } = options;
    if (!isAnyAge(options)) {
      const { signal, timeoutMs } = scope.left;
      await this.#group.catchUp({ consistency, stalenessMsMax, signal, timeoutMs });
      if (this.#checkpoints.mayBeOverdue) await this.#checkpoints.untilCurrent(scope);
    }
    return checkKept(await this.reach(atLeast, scope), atLeast);
  }

  /** Waits until the store is open and has reached `revision`, and resolves with a view of it. */
  async reach(revision: Revision, scope: Scope): Promise<View> {
    if (this.#group.end !== undefined) throw this.#group.end;
    const what =
      revision > 1 ? `revision ${revision}` : "the state: is a majority of the group running?";
    try {
      return (
        this.#find(revision) ?? (await scope.until(what, this.#waiters, () => this.#find(revision)))
      );
    } catch (error) {
      throw this.isOpen ? error : this.#formats.explained(expected(error));
    }
  }

  /**
   * Resolves once the store is open. Rejects at once if the store is not open and this member's
   * disk is full, because the write would be refused anyway.
   */
  async untilWritable(scope: Scope): Promise<void> {
    const refusal = this.isOpen ? undefined : this.#group.diskRefusal();
    if (refusal !== undefined) throw refusal;
    await this.reach(0, scope);
  }

  /** Whether the command at `index` is known to have been applied here. */
  hasApplied(index: LogIndex): boolean {
    return this.#machine.appliedIndex >= index;
  }

  /**
   * Waits until this member has applied the entry at `index`. Gives up without an error after half
   * of the remaining time.
   */
  async untilApplied(index: LogIndex, { left }: Scope): Promise<void> {
    const options = { signal: left.signal, timeoutMs: left.timeoutMs / 2, atLeast: index };
    await this.#group.catchUp({ ...options, consistency: "local" }).catch(expected);
  }

  /** Starts the scope of a call with `options`, which holds its deadline. */
  deadlineOf(options: StoreReadOptions): Scope {
    return Scope.ofCall(this.#group.clock, options, this.#group.timeoutMs);
  }

  onSettled(): void {
    this.#bumper.observe();
    this.#waiters.notify();
  }

  stop(error: RaftError): void {
    this.#waiters.fail(error);
  }

  #find(revision: Revision): View | undefined {
    const { view } = this.#machine;
    return view !== undefined && this.isOpen && view.revision >= revision ? view : undefined;
  }
}

/**
 * Returns `view`. Throws a `CompactedError` if `revision` belongs to a write that a restore has
 * undone.
 */
function checkKept(view: View, revision: Revision): View {
  const restore = revision === 0 ? undefined : restoreOf(view.admin);
  const isLost = restore && revision > restore.keptRevision && revision < restore.revision;
  if (isLost === true) throw compactedError(view, revision);
  return view;
}

function isAnyAge({ consistency, stalenessMsMax }: StoreReadOptions): boolean {
  return consistency === "local" && stalenessMsMax === undefined;
}
