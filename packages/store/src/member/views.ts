import type { LogIndex, RaftError } from "@quorate/core";
import { CallDeadline, checkCallOptions } from "@quorate/runtime";
import { expected, type Group } from "../group/group.ts";
import { Waiters } from "../group/waiters.ts";
import type { StoreMachine } from "../machine/machine.ts";
import type { Revision } from "../model/keys.ts";
import type { StoreReadOptions } from "../model/raw-store.ts";
import { checkWhole } from "../model/rules.ts";
import type { View } from "../state/view.ts";
import type { FormatUpgrader } from "./format-upgrader.ts";

/** Hands out views of the state that are fresh enough. Reading one holds up nobody, however long it takes. */
export class Views {
  readonly #group: Group;
  readonly #machine: StoreMachine;
  readonly #formats: FormatUpgrader;
  readonly #waiters = new Waiters();

  constructor(group: Group, machine: StoreMachine, formats: FormatUpgrader) {
    this.#group = group;
    this.#machine = machine;
    this.#formats = formats;
  }

  /** A view for a read with `options`, if there is one without waiting. Throws if they are invalid. */
  atHand(options: StoreReadOptions): View | undefined {
    const refusal = checkCallOptions(options);
    if (refusal !== undefined) throw refusal;
    const { atLeast = 0 } = options;
    checkWhole("atLeast", atLeast);
    return isAnyAge(options) ? this.#find(atLeast) : undefined;
  }

  /** A view for a read with `options`. */
  async fresh(options: StoreReadOptions): Promise<View> {
    const view = this.atHand(options);
    if (view !== undefined) return view;
    const deadline = this.deadlineOf(options);
    const { consistency, stalenessMsMax, atLeast = 0 } = options;
    if (!isAnyAge(options)) {
      await this.#group.catchUp({ consistency, stalenessMsMax, ...deadline.left });
    }
    return this.reach(atLeast, deadline);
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
      throw expected(error).code === "unavailable" ? (this.#formats.refusal() ?? error) : error;
    }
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
    this.#waiters.look();
  }

  stop(error: RaftError): void {
    this.#waiters.fail(error);
  }

  #find(revision: Revision): View | undefined {
    const { view } = this.#machine;
    return view !== undefined && view.format > 1 && view.revision >= revision ? view : undefined;
  }
}

function isAnyAge({ consistency, stalenessMsMax }: StoreReadOptions): boolean {
  return consistency === "local" && stalenessMsMax === undefined;
}
